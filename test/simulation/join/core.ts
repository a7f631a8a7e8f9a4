// A core node of the join simulator: the real node with the real duties of one that has joined. Only the order
// of its start is written again here, without the ports of server/join/enter-cluster.ts.

import { type CoreState, coreStateSchema } from '../../../access/identity/core-machine.ts';
import { JoinRefused } from '../../../access/trust/join-routes.ts';
import type { JoinToken } from '../../../access/trust/join-token.ts';
import {
  endpointsOf,
  endpointUrl,
  type MachineEnvironment,
  MachineFiles,
} from '../../../access/trust/machine-files.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../common/log.ts';
import { RoleOver } from '../../../common/runtime/role.ts';
import type { Call } from '../../../common/wire/api/call.ts';
import { type CoreDuties, openCoreDuties } from '../../../server/join/core-duties.ts';
import { firstMembersOf, foundingEntry, hadNotStarted, joiningEntry } from '../../../server/join/core-entry.ts';
import { CoreIdentity } from '../../../server/join/core-identity.ts';
import type { GivenAuthority } from '../../../server/join/first-secrets.ts';
import { HostConnections } from '../../../server/join/host-connections.ts';
import { type CoreNode, openCoreNode } from '../../../server/node/core-node.ts';
import type { FirstMembers } from '../../../server/node/durable-state.ts';
import { clientLimitDefaults } from '../../../server/service/client-limits.ts';
import { MemorySpool } from '../../harness/memory-spool.ts';
import { testPasswords } from '../../harness/test-passwords.ts';
import { SimDataDirectory } from '../data-directory.ts';
import { DelayedLogDisk, Device } from '../devices.ts';
import { afterWrites, dataDir, Machine, type MachineProcess } from './machine.ts';
import type { Site } from './site.ts';

export const balancer = 'balancer';
const electionMs = 5_000;

export interface CoreSettings {
  readonly name: string;
  /** --join, or else --init. */
  token?: JoinToken | undefined;
  /** The CA of --init-dir. */
  given?: GivenAuthority | undefined;
}

export function asUser(call: Call, certificateName: string): Call {
  return outgoingCall({ peer: 'simulation', certificateName, metadata: call.metadata });
}

export class SimCore extends Machine {
  readonly site: Site;
  readonly settings: CoreSettings;
  readonly endpoint: string;
  data!: SimDataDirectory;
  hasData = false;
  /** A firewall drops its port for members. */
  isWalled = false;
  node: CoreNode | undefined;
  duties: CoreDuties | undefined;
  identity: CoreIdentity | undefined;
  connections = new HostConnections();
  #lostId: string | undefined;

  constructor(site: Site, address: string, settings: CoreSettings) {
    super(site.world, address);
    this.site = site;
    this.settings = settings;
    this.endpoint = `${address}:2379`;
    this.wipeData();
  }

  get tls(): { cert: string; ca: string } {
    const { held } = this.process!;
    return { cert: held[`${dataDir}/tls/cert.pem`]!, ca: held[`${dataDir}/tls/ca.pem`]! };
  }

  get isServing(): boolean {
    return this.duties !== undefined;
  }

  wipeData(): void {
    this.data = new SimDataDirectory(this.world.random, (task) => {
      const { process } = this;
      queueMicrotask(() => (process === undefined ? task() : process.run(task)));
    });
    this.hasData = false;
  }

  override async run(process: MachineProcess, environment: MachineEnvironment): Promise<void> {
    const { endpoint, label: address, settings } = this;
    const files = new MachineFiles<CoreState>(dataDir, 'core', coreStateSchema, environment);
    const saved = await files.state();
    const lostId = this.#lostId;
    this.#lostId = undefined;
    const hasData = this.hasData && lostId === undefined;
    const applicant = { ...environment, files, saved, name: settings.name, ownEndpoints: [endpoint], lostId };
    const peerUrls = [`https://${address}:2380`];
    const entry =
      (hasData || settings.token === undefined ? saved : undefined) ??
      (settings.token === undefined
        ? foundingEntry(settings.given!, { hasData, lifeMs: undefined })
        : await joiningEntry({ ...applicant, peerUrls: hasData ? undefined : peerUrls }, settings.token).catch(
            (error: Error) => {
              if (lostId !== undefined && error.cause instanceof JoinRefused) this.stop();
              throw error;
            },
          ));
    if (lostId !== undefined) this.wipeData();
    const state = { ...entry, kind: 'core', name: settings.name, address } as const;
    const identity = await CoreIdentity.open({
      ...environment,
      files,
      state,
      hosts: [address, balancer],
      endpoint,
      clientAuthorities: [],
    });
    if (entry !== saved) files.demandSaved();
    const node = await this.#open(process, environment, entry.place && firstMembersOf(entry.place));
    if (!process.isAlive) return;
    this.hasData = true;
    this.connections = new HostConnections();
    this.identity = identity;
    this.node = node;
    this.duties = openCoreDuties({
      ...environment,
      node: Object.create(node, { service: { value: afterWrites(node.service, () => this.wrote(process)) } }),
      identity,
      connections: this.connections,
      firstTokens: [],
      logins: { logIn: () => Promise.reject(new Error('nobody logs in')), logOut: async () => ({}) },
      certificateLifeMs: undefined,
      given: { initDir: '', replaceCa: false },
      foreignPrefixes: [],
      learnersMax: 1,
      isConnected: (member) => this.site.peers.since(this, member) !== undefined,
      responds: async (url) => this.world.reach(this, endpointsOf([url])[0]!)?.process?.isPaused === false,
      onSettled: () => this.site.truth.follow(this),
      onRecords: () => {},
      onFailure: (error) => this.world.fail(error),
    });
    this.site.truth.follow(this);
    const reason = await node.failed;
    if (!process.isAlive) return;
    if (!(reason instanceof RoleOver)) throw reason;
    this.world.journal.note(`${address} hears of its removal`);
    this.stop();
    if (!hadNotStarted(node, identity.state)) return;
    this.#lostId = node.identity.memberId.toString(16);
    this.start();
  }

  override ended(isPowerLoss: boolean): void {
    this.data.end(isPowerLoss ? 'powerLoss' : 'kill');
    this.node = undefined;
    this.duties = undefined;
    this.identity = undefined;
  }

  #open(process: MachineProcess, { random }: MachineEnvironment, place: FirstMembers | undefined): Promise<CoreNode> {
    const { data, endpoint, label, settings, site } = this;
    const founder = { id: 1n, name: settings.name, peerUrls: [`https://${label}:2380`], isLearner: false };
    const first = place ?? {
      identity: { memberId: founder.id, clusterId: site.clusterId },
      members: [founder],
      founding: true,
    };
    return openCoreNode({
      store: data.store,
      logDisk: new DelayedLogDisk(data.disk, new Device(this.world.timeline, () => 1), process, () => {}),
      clock: process,
      random,
      log: silentLogger,
      bootstrap: { name: settings.name, clusterToken: site.name, plan: async () => first },
      clientUrls: [endpointUrl(endpoint)],
      heartbeatMs: 1_000,
      electionMs,
      txnOpsMax: 128,
      requestBytesMax: 1_572_864,
      progressNotifyMs: 600_000,
      leaseCheckpointMs: 300_000,
      quotaBytes: undefined,
      autoCompaction: { mode: 'off' },
      corruptCheckMs: 0,
      strictReconfigCheck: true,
      learnersMax: 1,
      clientCertAuth: true,
      authTokenTtlMs: 300_000,
      clientLimits: clientLimitDefaults,
      passwords: testPasswords,
      budgets: { segmentBytes: 16_384 },
      peers: {
        sendMessage: (message) => void (process.isAlive && site.peers.send(this, message.to, message)),
        sendDriver: (to, message) => process.isAlive && site.peers.send(this, to, message),
      },
      transfer: (to, source) => site.peers.transfer(this, to, source),
      connectedSince: (member) => {
        const sinceMs = site.peers.since(this, member);
        return sinceMs === undefined ? undefined : process.monotonicAt(sinceMs);
      },
      openNextStore: () => data.openNextStore(),
      openInterruptedStore: () => data.openInterruptedStore(),
      openSpool: async () => new MemorySpool(),
    });
  }
}
