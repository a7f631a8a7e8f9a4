// A store in simulated time whose keeper, with all its duties, can be stopped and started. Leases
// expire when the test says so, and every probe succeeds.

import type { ExecutionContext } from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { createKeeper } from '../../../registry/create-keeper.ts';
import type { Keeper } from '../../../registry/keeper/keeper.ts';
import { type LeaseRecord, leaseRecordKey, leaseRecords } from '../../../registry/records/leases/lease-record.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const registry = '/rollcall/registry/';

export class KeptStore {
  readonly clock = new SimulatedClock();
  readonly etcd = new ModelEtcd(this.clock);
  #keeper: Keeper | undefined;
  #lastLease = 0n;

  static async start(t: ExecutionContext): Promise<KeptStore> {
    const store = new KeptStore();
    t.teardown(() => store.stopKeeper());
    await store.startKeeper();
    return store;
  }

  async startKeeper(): Promise<void> {
    const options = { service: this.etcd.service, clock: this.clock, random: seededRandom(1), log: silentLogger };
    const probes = { reach: async () => 'alive' as const, failsCheck: async () => false };
    this.#keeper = createKeeper({ ...options, name: 'test' }, probes);
    this.#keeper.start();
    await this.clock.runFor(2_000);
  }

  async stopKeeper(): Promise<void> {
    await this.clock.outcome(this.#keeper!.close());
  }

  /** Replaces the keeper by one that reads the changes after `revision` again. */
  async replayFrom(revision: number): Promise<void> {
    await this.stopKeeper();
    this.etcd.put(`${registry}progress`, String(revision));
    await this.startKeeper();
  }

  /** Grants a lease to the agent of `node`. */
  lease(node: string, more: Partial<LeaseRecord> = {}): bigint {
    const lease = ++this.#lastLease;
    this.etcd.grant(lease, 1_000_000);
    this.describe(node, lease, more);
    return lease;
  }

  describe(node: string, lease: bigint, more: Partial<LeaseRecord>): void {
    const record = leaseRecords.format({ node, holder: 'agent', ttlSeconds: 15, since: 1, ...more });
    this.etcd.put(leaseRecordKey(node, lease), record, lease);
  }

  /** `name`: `web/a` is an instance of web on node a. Each has an address of its own. */
  register(name: string, lease: bigint, more: Readonly<Record<string, unknown>> = {}): void {
    const value = { address: `${name.replace('/', '.')}.test`, port: 80, node: name.split('/')[1], ...more };
    this.etcd.put(`/rollcall/services/${name}`, JSON.stringify(value), lease);
  }

  deregister(name: string): void {
    this.etcd.delete(`/rollcall/services/${name}`);
  }

  /** Gives the keeper a second to react. */
  async expire(...leases: readonly bigint[]): Promise<void> {
    for (const lease of leases) this.etcd.leases.delete(lease);
    this.etcd.delete('a call lets the model notice it');
    await this.settle();
  }

  settle(): Promise<void> {
    return this.clock.runFor(1_000);
  }

  /** The rest of the keys below `registry/DIRECTORY/`. */
  below(directory: string): string[] {
    const prefix = `${registry}${directory}/`;
    return [...this.etcd.rows.keys()].flatMap((key) => (key.startsWith(prefix) ? key.slice(prefix.length) : []));
  }

  /** The changes below `registry/` after `revision`: `put held/web/a`. */
  writesAfter(revision: number, pattern: RegExp): string[] {
    return this.etcd.history
      .filter(({ kv }) => kv!.modRevision > revision && kv!.key.toString().startsWith(registry))
      .map(({ kv, type }) => `${type === 0 ? 'put' : 'delete'} ${kv!.key.toString().slice(registry.length)}`)
      .filter((write) => pattern.test(write));
  }
}
