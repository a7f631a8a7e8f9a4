// A host of the join simulator: the real identity, upkeep and rights of a joined host, below a small agent that
// keeps a node record and one instance of each service under a lease.

import type { JoinedHostOptions } from '../../../access/join/host-identity.ts';
import type { FollowedClient } from '../../../access/join/host-upkeep.ts';
import { JoinedHost } from '../../../access/join/joined-host.ts';
import { joinedEndpoints } from '../../../access/trust/join-records.ts';
import { formatToken } from '../../../access/trust/join-token.ts';
import { endpointsOf, endpointUrl, type MachineEnvironment } from '../../../access/trust/machine-files.ts';
import { isDenied } from '../../../common/client/is-denied.ts';
import { mayWrite } from '../../../common/client/may-write.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { clientOptions } from '../../../common/config/client-options.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { productVersion } from '../../../common/version.ts';
import type { Inbound } from '../../../common/wire/api/call.ts';
import { decorated } from '../../../common/wire/api/decorated-service.ts';
import { isApiError } from '../../../common/wire/api/errors.ts';
import * as m from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { instancePrefix } from '../../../registry/records/layouts/instance-slot.ts';
import { nodeKey } from '../../../registry/records/layouts/key-layout.ts';
import { agentHolder, leaseRecordKey, leaseRecords } from '../../../registry/records/leases/lease-record.ts';
import { lost, SimConnection } from './connection.ts';
import { balancer } from './core.ts';
import { keyOf } from './handshake.ts';
import { dataDir, Machine, type MachineProcess, type World } from './machine.ts';
import type { Token } from './site.ts';

/** Readers take the third for `billing`. */
export const services = ['web', 'db', 'billing-', 'billing-eu'] as const;
const ttlSeconds = 15;
const call = () => outgoingCall({ timeoutMs: 12_000 });

export class SimHost extends Machine {
  node: string;
  token: Token | undefined;
  /** It reaches the core nodes only through the balancer. `isToldOfBalancer`: --endpoints names that. */
  readonly isBeyondBalancer: boolean;
  isToldOfBalancer: boolean;
  /** The key that it has got by being a copy of another machine. */
  copiedKey: string | undefined;
  /** It also writes an instance without a lease. */
  isThief = false;
  wasRenamed = false;
  joined: JoinedHost | undefined;
  connection: SimConnection | undefined;
  /** When its agent has last written all that it may, in the time of the world. */
  registeredMs = Number.NEGATIVE_INFINITY;
  #lease = 0n;
  #client: FollowedClient | undefined;

  constructor(world: World, label: string, settings: Pick<SimHost, 'node' | 'token' | 'isBeyondBalancer'>) {
    super(world, label);
    this.node = settings.node;
    this.token = settings.token;
    this.isBeyondBalancer = settings.isBeyondBalancer;
    this.isToldOfBalancer = settings.isBeyondBalancer;
  }

  /** The contents of a file as its process uses them, or else as they are on disk. */
  file(name: string): string | undefined {
    return this.process?.held[`${dataDir}/${name}`] ?? this.files.get(`${dataDir}/${name}`);
  }

  /** The digest of the key of its certificate. */
  get key(): string | undefined {
    const cert = this.file('tls/cert.pem');
    return cert === undefined ? undefined : keyOf(cert);
  }

  override async run(process: MachineProcess, environment: MachineEnvironment): Promise<void> {
    const endpoints = this.isToldOfBalancer ? [`https://${balancer}:2379`] : [clientOptions.endpoints.default];
    const join = this.token === undefined ? '' : formatToken(this.token.text);
    const values = { dataDir, join, joinFile: '', endpoints, user: '', password: '', passwordFile: '' };
    const { node } = this;
    const joined = await JoinedHost.open({ ...environment, node, values } as JoinedHostOptions);
    if (joined === undefined) return this.stop();
    this.joined = joined;
    const errors = new Map<string, string | undefined>(
      endpointsOf(joined.settings.endpoints!).map((endpoint) => [endpoint, undefined]),
    );
    let members: readonly m.Member[] = [];
    const current = (name: string) => this.connection?.service[name];
    const service = decorated({} as Service, {
      unary: (_, name) => async (request, call) => current(name)?.(request, call) ?? Promise.reject(lost()),
      stream: (_, name) => (call, out) => {
        if (current(name) !== undefined) return current(name)(call, out);
        process.after(2_000, () => out.fail(lost()));
        return { message() {}, end() {}, cancel() {} };
      },
    });
    const endpointStatus = () =>
      [...errors].map(([endpoint, error]) => ({
        endpoint: endpointUrl(endpoint),
        isLearned: false,
        state: this.connection?.endpoint === endpoint ? ('ready' as const) : ('failed' as const),
        error,
      }));
    const client = joined.over({ ...service, endpointStatus, listedMembers: () => members });
    this.#client = client;
    for (let round = 0; ; round++) {
      if (this.connection?.isOpen !== true) await this.#connect(process, joined, errors);
      try {
        await this.#register(process, client, node, round % 5 === 0);
        if (round % 5 === 0) ({ members } = await client.memberList(m.MemberListRequest.create(), call()));
        for (const endpoint of joinedEndpoints(members, () => true))
          if (!errors.has(endpoint)) errors.set(endpoint, undefined);
      } catch (error) {
        if (error instanceof TypeError) throw error;
        // The real client leaves a member that has no leader or does not answer.
        if (!isDenied(error)) this.connection?.destroy();
        round = -1;
      }
      await process.sleep(3_000);
    }
  }

  /** As on SIGINT. */
  async leave(): Promise<void> {
    const { joined, process } = this;
    const [client, id] = [this.#client, this.#lease];
    if (joined === undefined || client === undefined) return this.stop();
    this.#client = undefined;
    await client.leaseRevoke(m.LeaseRevokeRequest.create({ id }), call()).catch(() => {});
    await joined.leave();
    if (this.process === process) this.stop({ reboots: true });
  }

  /** Whether it may write this key now. */
  async mayWrite(key: string): Promise<boolean> {
    return mayWrite(this.connection!.service, key, call());
  }

  override ended(): void {
    this.connection?.destroy();
    this.connection = undefined;
    this.joined = undefined;
    this.#client = undefined;
    this.#lease = 0n;
  }

  async #connect(process: MachineProcess, joined: JoinedHost, errors: Map<string, string | undefined>): Promise<void> {
    this.connection = undefined;
    const all = [...errors.keys()];
    const first = this.world.random.below(all.length);
    for (const endpoint of [...all.slice(first), ...all.slice(0, first)]) {
      try {
        const reason = joined.clientOptions.whyNotConnect!();
        if (reason !== undefined) throw new Error(reason);
        this.connection = await SimConnection.open(process, endpoint, {
          cert: this.file('tls/cert.pem')!,
          ca: this.file('tls/ca.pem')!,
        });
        errors.set(endpoint, undefined);
        return;
      } catch (error) {
        errors.set(endpoint, messageOf(error));
      }
    }
    for (const endpoint of endpointsOf(await joined.clientOptions.discovery.find()))
      if (!errors.has(endpoint)) errors.set(endpoint, undefined);
  }

  async #register(process: MachineProcess, client: Service, node: string, checksAll: boolean): Promise<void> {
    if (this.#client === undefined) return;
    const isAlive = this.#lease !== 0n && (await this.#renew(process, client));
    if (isAlive && !checksAll) return;
    if (!isAlive) this.#lease = (await client.leaseGrant(m.LeaseGrantRequest.create({ ttl: ttlSeconds }), call())).id;
    const ensure = async (key: string, lease = this.#lease, value = this.label): Promise<void> => {
      const { kvs } = await client.range(m.RangeRequest.create({ key: Buffer.from(key), serializable: true }), call());
      if (kvs[0]?.lease === lease || this.#client === undefined) return;
      await client.put(m.PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value), lease }), call());
    };
    const unlessDenied = (error: unknown) =>
      isApiError(error, 'permissionDenied') ? undefined : Promise.reject(error);
    const record = leaseRecords.format({
      node,
      holder: agentHolder,
      ttlSeconds,
      since: 0,
      home: this.home,
      release: productVersion,
    });
    await ensure(leaseRecordKey(node, this.#lease), this.#lease, record);
    await ensure(nodeKey(node));
    for (const service of services) await ensure(`${instancePrefix(service, node)}${this.label}`).catch(unlessDenied);
    if (this.isThief) await ensure(`${instancePrefix('web', node)}false`, 0n).catch(unlessDenied);
    this.registeredMs = this.world.timeline.nowMs;
  }

  /** False if the lease has ended. */
  async #renew(process: MachineProcess, client: Service): Promise<boolean> {
    let stream: Inbound<m.LeaseKeepAliveRequest>;
    const answer = new Promise<boolean>((resolve, reject) => {
      const fail = (error: Error) => (isDenied(error) ? resolve(false) : reject(error));
      const send = ({ ttl }: m.LeaseKeepAliveResponse): boolean => resolve(ttl > 0) ?? true;
      stream = client.leaseKeepAlive(call(), { writable: true, onDrain() {}, end() {}, fail, send });
      stream.message(m.LeaseKeepAliveRequest.create({ id: this.#lease }));
    });
    return process.receive(answer, 5_000, lost).finally(() => stream.cancel());
  }
}
