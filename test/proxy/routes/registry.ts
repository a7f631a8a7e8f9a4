// A catalog whose instances a test sets directly, and a balancer on it.

import type { Clock } from '../../../common/runtime/clock.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { KeyValue } from '../../../common/wire/api/generated/messages.ts';
import { Balancer, type BalancerOptions, type Destination } from '../../../proxy/balance/balancer.ts';
import type { InstanceLoad } from '../../../proxy/balance/instance-load.ts';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import type { NamedPorts } from '../../../registry/records/instances/named-ports.ts';
import { rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';
import { fixedResolver } from '../../harness/fixed-resolver.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

export interface Registered extends NamedPorts {
  readonly address?: string;
  readonly port?: number;
  readonly protocol?: string | undefined;
  readonly since?: number;
  readonly status?: string;
  readonly weight?: number;
  readonly priority?: number;
  readonly tags?: readonly string[];
}

export class Registry {
  readonly clock = new SimulatedClock();
  readonly log = new RecordingLogger();
  isExpired = false;
  readonly hosts = new Map<string, readonly string[]>();
  readonly #layout = rollcallLayout();
  readonly catalog = new Catalog([this.#layout]);
  readonly resolver = fixedResolver(this.catalog, () =>
    this.isExpired ? 'expired' : this.catalog.complete ? 'live' : 'loading',
  );
  readonly balancer: Balancer;
  #revision = 0;
  #instances: KeyValue[] = [];
  #rules: KeyValue[] = [];

  /** `clock` is that of the balancer, if a test uses real sockets. */
  constructor(seed = 1, clock: Clock = this.clock, thawed?: BalancerOptions['thawed']) {
    this.balancer = new Balancer({
      thawed,
      resolver: this.resolver,
      resolve: (host) => this.hosts.get(host),
      clock,
      random: seededRandom(seed),
      log: this.log,
    });
  }

  /** Replaces all instances: `{ 'web/a': { port: 80 } }`. */
  set(instances: Readonly<Record<string, Registered>>): void {
    this.#instances = Object.entries(instances).map(([name, fields], index) =>
      KeyValue.create({
        key: Buffer.from(`/rollcall/services/${name}`),
        value: Buffer.from(JSON.stringify({ address: `10.0.0.${index + 1}`, port: 80, ...fields })),
        modRevision: ++this.#revision,
      }),
    );
    this.#load();
  }

  /** Replaces all traffic rules: `{ web: { balance: 'least' } }`. */
  setRules(rules: Readonly<Record<string, object | string>>): void {
    this.#rules = Object.entries(rules).map(([name, value]) =>
      KeyValue.create({
        key: Buffer.from(`/rollcall/routing/rules/${name}`),
        value: Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)),
        modRevision: ++this.#revision,
      }),
    );
    this.#load();
  }

  #load(): void {
    this.catalog.load(this.#layout, [...this.#rules, ...this.#instances], ++this.#revision);
    this.balancer.review();
  }

  pick(destination: Destination = { service: 'web' }, tried: readonly InstanceLoad[] = []) {
    return this.balancer.pick(destination, { tried });
  }

  /** Picks an instance that refuses the connection, and returns its id. */
  refused(): string {
    const attempt = this.pick()!;
    attempt.failed('unreachable', 'connection refused');
    attempt.closed();
    return attempt.instance.id;
  }

  /** The ids that `count` connections get, each of which stays open if `keep` is set. */
  ids(count: number, { keep = false } = {}): string[] {
    return Array.from({ length: count }, () => {
      const attempt = this.pick();
      attempt?.opened();
      attempt?.succeeded();
      if (!keep) attempt?.closed();
      return attempt?.instance.id ?? 'none';
    });
  }
}

/** How often each value occurs. */
export function countOf(values: readonly string[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const value of values) counts[value] = (counts[value] ?? 0) + 1;
  return counts;
}

/** The rules that have only this split. */
export function splitOf(percents: Readonly<Record<string, number>>) {
  return { split: Object.entries(percents).map(([tag, percent]) => ({ tag, percent })) };
}
