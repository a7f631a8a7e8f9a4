// Outcomes of health checks under etcd's metric names (etcd
// server/etcdserver/api/etcdhttp/health.go).

import type { Counter, Family, Gauge, MetricsRegistry } from './metrics.ts';

const byRegistry = new WeakMap<MetricsRegistry, HealthOutcomes>();

export class HealthOutcomes {
  readonly #successes: Counter;
  readonly #failures: Counter;
  readonly #last: Family<Gauge>;
  readonly #total: Family<Counter>;

  /** The roles of one process share a registry, and so they count together. */
  static of(registry: MetricsRegistry): HealthOutcomes {
    const outcomes = byRegistry.get(registry) ?? new HealthOutcomes(registry);
    byRegistry.set(registry, outcomes);
    return outcomes;
  }

  constructor(registry: MetricsRegistry) {
    // etcd's names for these counters do not end in `_total`.
    const counter = (name: string, help: string): Counter => registry.counter({ name, help, untyped: true }).with();
    this.#successes = counter('etcd_server_health_success', 'Successful checks of /health.');
    this.#failures = counter('etcd_server_health_failures', 'Failed checks of /health.');
    this.#last = registry.gauge({
      name: 'etcd_server_healthcheck',
      help: 'Last result of each check of /livez and /readyz: 1 for ok, 0 for failed.',
      labels: ['type', 'name'],
    });
    this.#total = registry.counter({
      name: 'etcd_server_healthchecks_total',
      help: 'Checks of /livez and /readyz, by result.',
      labels: ['type', 'name', 'status'],
    });
  }

  health(success: boolean): void {
    (success ? this.#successes : this.#failures).increment();
  }

  check(type: string, name: string, success: boolean): void {
    this.#last.with(type, name).set(success ? 1 : 0);
    this.#total.with(type, name, success ? 'success' : 'error').increment();
  }
}
