// A cluster in simulated time with agents that can fall silent, a reader's catalog, and candidates
// for the keeper whose probes find what the test says.

import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { Datacenter } from '../../../registry/follow/datacenter.ts';
import { HoldInstances } from '../../../registry/keeper/hold-instances.ts';
import { Keeper } from '../../../registry/keeper/keeper.ts';
import type { TermContext } from '../../../registry/keeper/keeper-calls.ts';
import { YieldTags } from '../../../registry/keeper/yield-tags.ts';
import type { HoldCheck } from '../../../registry/records/instances/hold-terms.ts';
import { rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';
import { leaseRecordKey, leaseRecords } from '../../../registry/records/leases/lease-record.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const ttlSeconds = 15;

export class SilentWorld {
  readonly clock = new SimulatedClock();
  readonly etcd = new ModelEtcd(this.clock);
  /** Ports that accept no connections. */
  readonly deadPorts = new Set<number>();
  /** Ports whose checks fail. */
  readonly failingPorts = new Set<number>();
  readonly #feed: Datacenter;
  readonly #keepers: Keeper[] = [];
  readonly #silent = new Set<bigint>();
  /** The numbers of answers for `web`, whenever they changed. */
  readonly answers: number[] = [];

  constructor() {
    let hadKeeper: boolean | undefined;
    this.#feed = new Datacenter({
      name: 'dc1',
      layouts: [rollcallLayout()],
      staleForMs: 60_000,
      onChange: () => {
        const { hasKeeper } = this.catalog.silent!;
        if (hasKeeper !== hadKeeper) this.#keepers[0]?.see(hasKeeper);
        hadKeeper = hasKeeper;
        const count = this.web().length;
        if (count !== this.answers.at(-1)) this.answers.push(count);
      },
      clock: this.clock,
      random: seededRandom(1),
      log: silentLogger,
    });
    this.#feed.connect(this.etcd.service);
    // Real agents renew at different moments; the model also needs calls to notice the time.
    this.clock.every(500, () => {
      for (const [id, lease] of this.etcd.leases) {
        const isDue = lease.expiresMs - this.clock.monotonicMs() <= (ttlSeconds * 2000) / 3;
        if (id < 100n && isDue && !this.#silent.has(id)) {
          lease.expiresMs = this.clock.monotonicMs() + ttlSeconds * 1000;
        }
      }
      this.etcd.delete('tick');
    });
  }

  get catalog() {
    return this.#feed.catalog;
  }

  candidate(): Keeper {
    const { clock } = this;
    const random = seededRandom(this.#keepers.length + 2);
    const options = { service: this.etcd.service, clock, random, log: silentLogger, prefix: '/rollcall/' };
    const reach = async (_: string, port: number) => (this.deadPorts.has(port) ? 'dead' : 'alive') as 'dead' | 'alive';
    const failsCheck = async (_: string, { port }: HoldCheck) => this.failingPorts.has(port);
    const duties = (context: TermContext) => [
      new HoldInstances({ ...context, reach, failsCheck }),
      new YieldTags(context),
    ];
    const keeper = new Keeper({ ...options, name: 'test', duties });
    this.#keepers.push(keeper);
    keeper.start();
    return keeper;
  }

  /** The ports of all instances of `web` that are returned. */
  web(): number[] {
    const members = this.catalog.service('web')?.whole().serving ?? [];
    return members.map(({ instance }) => instance.port).toSorted((a, b) => a - b);
  }

  /** An agent with an instance of `web`, or of another service, on port `host`. */
  agent(host: number, more: Readonly<Record<string, unknown>> = {}, service = 'web'): void {
    const lease = BigInt(host);
    const node = `host-${host}`;
    this.#silent.delete(lease);
    this.etcd.grant(lease, ttlSeconds);
    const record = leaseRecords.format({ node, holder: 'agent', ttlSeconds, since: 1 });
    this.etcd.put(leaseRecordKey(node, lease), record, lease);
    this.write(host, more, service);
  }

  /** The agent writes its instance. */
  write(host: number, more: Readonly<Record<string, unknown>> = {}, service = 'web'): void {
    const value = { address: '10.0.0.1', port: host, ...more };
    this.etcd.put(this.keyOf(host, service), JSON.stringify(value), BigInt(host));
  }

  keyOf(host: number, service = 'web'): string {
    return `/rollcall/services/${service}/host-${host}~web~1`;
  }

  /** The agents no longer renew their leases. */
  silence(...hosts: readonly number[]): void {
    for (const host of hosts) this.#silent.add(BigInt(host));
  }

  get heldKeys(): string[] {
    return Object.keys(this.etcd.values).filter((key) => key.startsWith('/rollcall/registry/held/'));
  }

  async close(): Promise<void> {
    this.#feed.close();
    await Promise.all(this.#keepers.map((keeper) => this.clock.outcome(keeper.close())));
  }
}
