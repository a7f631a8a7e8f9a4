// Leads one host through the phases of a run, behind a relay and on a member of its own, and
// returns its traffic. A real host gives the recording; the test then leads a light client through
// the same phases. Another real host or the founder is the keeper, and the services in use have 20 instances each.

import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { instanceRecord, type KeyedRecord, nodeRecord } from '../../../agent/state/desired-records.ts';
import { isRead } from '../../../common/client/calls/retry-policy.ts';
import type { ClusterClient } from '../../../common/client/cluster-client.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { PutRequest, RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { decode } from '../../../common/wire/protobuf/codec.ts';
import { keeperRecord } from '../../../registry/records/keeper/keeper-keys.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import type { Cleanup } from '../cleanup.ts';
import { callTimeoutMs } from '../filling.ts';
import type { Product } from '../products.ts';
import { Target } from '../targets.ts';
import { type Access, enableUsers, openCluster } from './access.ts';
import { foundCore } from './core.ts';
import {
  hostAddress,
  type Identity,
  instancesPerHost,
  nodeName,
  separateIdentity,
  serviceName,
  slotName,
} from './layout.ts';
import { RealHost } from './real-host.ts';
import { Relay, type Request, type Traffic } from './relay.ts';

export const recordedIdentity = separateIdentity(90_000);
const keeperIdentity = separateIdentity(91_000);
/** A phase ends after this long without traffic. A host lists the services that it uses after two seconds. */
const quietMs = { start: 2_500, changes: 100, reconnect: 1_200 };
/** A host audits its keys up to this much later than a minute. That must fall into the idle minute. */
const auditJitterMs = 6_000;

export type Phase = 'start' | 'idle' | 'changes' | 'reconnect';
export type Recording = Readonly<Record<Phase, Traffic>> & {
  /** The service that all hosts use begins to fail. */
  readonly errors?: Traffic;
};

/** A real host or a light client. */
export interface Actor {
  /** Resolves when it is registered and reads its services. */
  start(): Promise<void>;
  idle(forMs: number): Promise<void>;
  setHealth(slot: number, isPassing: boolean): Promise<void> | void;
}

export interface RehearsalOptions {
  readonly product: Product;
  readonly hasUsers: boolean;
  readonly isJoined?: boolean;
  /** The port of all instances. */
  readonly port: number;
  readonly idleMs: number;
}

export class Rehearsal {
  /** Leads through the relay. */
  readonly access: Access;
  readonly #options: RehearsalOptions;
  readonly #relay: Relay;
  readonly #client: ClusterClient;
  /** Where a joined host has its data, so that the relay finds its key. */
  #hostDirectory: string | undefined;

  private constructor(options: RehearsalOptions, access: Access, relay: Relay, client: ClusterClient) {
    this.#options = options;
    this.access = access;
    this.#relay = relay;
    this.#client = client;
  }

  static async start(options: RehearsalOptions, cleanup: Cleanup): Promise<Rehearsal> {
    const { product, hasUsers, port } = options;
    const own = await freePort();
    if (options.isJoined) return Rehearsal.#startJoined(options, own, cleanup);
    const relayed = `http://127.0.0.1:${own}`;
    // Hosts do not dial this URL from the member list, so each stays on the way that it was given.
    const { first } = await Target.start(product, 1, cleanup, { advertised: 'http://0.0.0.0:1' });
    const relay = await Relay.start({ own, member: Number(new URL(first.endpoint).port) }, cleanup);
    if (hasUsers) await enableUsers(first.endpoint);
    const direct = { endpoints: [first.endpoint], hasUsers };
    const client = openCluster(direct, cleanup);
    await RealHost.start(keeperIdentity, direct, port, cleanup);
    return new Rehearsal(options, { endpoints: [relayed], hasUsers }, relay, client);
  }

  static async #startJoined(options: RehearsalOptions, own: number, cleanup: Cleanup): Promise<Rehearsal> {
    const advertised = `https://127.0.0.1:${own}`;
    const { access } = await foundCore({ product: options.product, size: 1, advertised }, cleanup);
    const directory = temporaryDirectory(cleanup);
    const files = { member: access.joined!.files, host: join(directory, 'data', 'tls') };
    const relay = await Relay.start({ own, member: Number(new URL(access.endpoints[0]!).port) }, cleanup, files);
    const rehearsal = new Rehearsal(
      options,
      { ...access, endpoints: [advertised] },
      relay,
      openCluster(access, cleanup),
    );
    rehearsal.#hostDirectory = directory;
    return rehearsal;
  }

  /** The host runs until `cleanup`. */
  async record(cleanup: Cleanup, { withErrors = false } = {}): Promise<Recording> {
    let host: RealHost;
    const recording = await this.lead(recordedIdentity, {
      start: async () => {
        host = await RealHost.start(recordedIdentity, this.access, this.#options.port, cleanup, this.#hostDirectory);
        await eventually('complete answers of the recorded host', async () => (await host.use()) === undefined);
        // A host watches the nodes of an answer only for a program that asks again.
        await host.use();
      },
      idle: (forMs) => pause(forMs),
      setHealth: (slot, isPassing) => host.setHealth(slot, isPassing),
    });
    if (!withErrors) return recording;
    const errors = await this.#relay.during(async () => {
      const load = setInterval(() => host.send(recordedIdentity.used[0]!).catch(() => {}), 200);
      await this.#relay
        .next('a complaint', ({ answer, body }) => body.includes('"complaints"') && !!answer)
        .finally(() => clearInterval(load));
    });
    return { ...recording, errors };
  }

  async lead(identity: Identity, actor: Actor): Promise<Recording> {
    const relay = this.#relay;
    const keeper = RangeRequest.create({ key: Buffer.from(keeperRecord.key()) });
    await eventually('a keeper', async () => (await this.#client.range(keeper, call())).count === 1);
    await this.#provide(identity);
    const start = await relay.during(async () => {
      await actor.start();
      await relay.quiet(quietMs.start);
    });
    await pause(auditJitterMs);
    // The other phases begin just after a renewal, so that none lies on the border of a phase.
    await relay.next('a renewal', ({ path }) => path === methods.leaseKeepAlive.path);
    await relay.quiet(quietMs.start);
    const idle = await relay.during(() => actor.idle(this.#options.idleMs));
    const changes = await relay.during(() => this.#change(identity, actor));
    const reconnect = await relay.during(async () => {
      const resumed = relay.next('a resumed watch', ({ path }) => path === methods.watch.path);
      relay.cut();
      await resumed;
      await relay.quiet(quietMs.reconnect);
    });
    return { start, idle, changes, reconnect };
  }

  /** Each of its instances fails and recovers, and an instance of each service that it uses fails. */
  async #change({ used, peers }: Identity, actor: Actor): Promise<void> {
    for (const isPassing of [false, true])
      for (let slot = 0; slot < instancesPerHost; slot++) {
        const name = slotName(slot);
        const written = this.#relay.next(
          `a change of ${name}`,
          (request) => isPutOf(name, request) && !!request.answer,
        );
        await Promise.all([written, actor.setHealth(slot, isPassing)]);
      }
    for (const [slot, service] of used.entries())
      await this.#put(this.#instance({ host: peers[0]!, slot, service }, 'critical'));
    await this.#relay.quiet(quietMs.changes);
  }

  /** Writes the nodes and instances that the host will read. */
  async #provide({ used, peers }: Identity): Promise<void> {
    for (const host of peers) {
      const instances = used.map((service, slot) => this.#instance({ host, slot, service }, 'passing'));
      await Promise.all([nodeRecord(nodeName(host), hostAddress(host)), ...instances].map((r) => this.#put(r)));
    }
    // The keeper writes what it derives from them.
    await pause(1_000);
  }

  #instance(
    { host, slot, service }: Readonly<Record<'host' | 'slot' | 'service', number>>,
    status: 'passing' | 'critical',
  ): KeyedRecord {
    const since = Date.now();
    return instanceRecord({
      definition: {
        service: serviceName(service),
        id: `${nodeName(host)}-${slotName(slot)}`,
        address: '',
        port: this.#options.port,
        protocol: 'tcp',
        tags: ['production'],
        meta: {},
        weight: 1,
        warningWeight: 1,
        priority: 1,
        checks: [],
      },
      address: hostAddress(host),
      checks: [{ id: 'ttl', name: 'health', type: 'ttl', status, since, summary: status }],
      node: nodeName(host),
      since,
    });
  }

  async #put({ key, record }: KeyedRecord): Promise<void> {
    await this.#client.put(PutRequest.create({ key: Buffer.from(key), value: Buffer.from(record.value) }), call());
  }
}

function call(): ReturnType<typeof outgoingCall> {
  return outgoingCall({ timeoutMs: callTimeoutMs });
}

/** An audit names every slot too, but only reads. */
export function isPutOf(slot: string, { body, path }: Pick<Request, 'body' | 'path'>): boolean {
  return path === methods.txn.path && body.includes(slot) && !isRead('txn', decode(methods.txn.request, body));
}
