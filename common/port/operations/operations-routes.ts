// The routes for operators and load balancers: /health, /livez, /readyz, /version, /metrics, with
// etcd's paths, parameters and bodies (etcd server/etcdserver/api/etcdhttp/health.go). The role
// reports whether it is healthy.

import type { Context } from 'koa';
import type { Counter, Family, Gauge, MetricsRegistry } from '../../metrics/metrics.ts';
import { withDeadline } from '../../runtime/at-most.ts';
import type { Clock } from '../../runtime/clock.ts';
import { messageOf } from '../../runtime/error-text.ts';
import type { MaybePromise } from '../../wire/api/call.ts';
import { deadlineExceeded } from '../../wire/api/errors.ts';
import type { Routes } from '../routes/routes.ts';
import { MetricsPage } from './metrics-page.ts';

/** The facts that determine health. */
export interface HealthChecks {
  /** Brings `alarms` and `hasLeader` up to date, if they are not always. Never rejects. */
  refresh?(): Promise<void>;
  /** Names of the active alarms: `NOSPACE`, `CORRUPT`. */
  alarms(): readonly string[];
  /** Whether this member knows a leader. */
  hasLeader(): boolean;
  /** Whether this member does not vote (yet). */
  isLearner(): boolean;
  /**
   * Reads one key, locally if `serializable`, otherwise with a quorum. Throws if the read fails.
   */
  read(serializable: boolean): MaybePromise<void>;
}

export interface Versions {
  readonly etcdserver: string;
  readonly etcdcluster: string;
  readonly storage: string;
  /** Our own version. */
  readonly rollcall: string;
}

export interface OperationsOptions {
  readonly health: HealthChecks;
  readonly versions: () => Versions;
  /** Served at /metrics. Also counts the results of health checks, and the calls of a client port. */
  readonly metrics: MetricsRegistry;
  readonly clock: Clock;
}

/** A health check fails if it takes longer than this. */
const checkTimeoutMs = 5_000;

/** Serves the same state on any number of ports: there is one of these per role. */
export class Operations {
  readonly options: OperationsOptions;
  readonly outcomes: HealthOutcomes;
  readonly metricsPage: MetricsPage;

  constructor(options: OperationsOptions) {
    this.options = options;
    this.metricsPage = new MetricsPage(options.clock, () => options.metrics.text());
    this.outcomes = HealthOutcomes.of(options.metrics);
  }
}

/**
 * Adds health, version and metrics. `addMetricsRoutes` adds what etcd serves on
 * `--listen-metrics-urls`.
 */
export function addOperationsRoutes(router: Routes, operations: Operations): void {
  addMetricsRoutes(router, operations);
  router.all('/version', 'public', (context) => {
    getOnly(context, () => {
      context.set('Content-Type', 'application/json');
      context.body = JSON.stringify(operations.options.versions());
    });
  });
}

export function addMetricsRoutes(router: Routes, operations: Operations): void {
  addHealthRoutes(router, operations);
  router.all('/metrics', 'public', (context) => {
    return getOnly(context, async () => {
      context.set('Content-Type', 'text/plain; version=0.0.4; charset=utf-8');
      context.body = await operations.metricsPage.textFor(operations.options.metrics.audience(context.req));
    });
  });
}

export function addHealthRoutes(router: Routes, operations: Operations): void {
  const { options } = operations;
  router.all('/health', 'public', (context) => getOnly(context, () => health(context, operations)));
  addCheckRoutes(router, operations, 'livez', livezChecks(options));
  addCheckRoutes(router, operations, 'readyz', readyzChecks(options));
}

function getOnly<T>(context: Context, serve: () => T): T | undefined {
  if (context.method === 'GET' || context.method === 'HEAD') return serve();
  context.status = 405;
  context.set('Allow', 'GET');
  context.body = 'Method Not Allowed\n';
  return undefined;
}

// ---- /health

async function health(context: Context, { options, outcomes }: Operations): Promise<void> {
  const serializable = valuesOf(context, 'serializable')[0] === 'true';
  const reason = await unhealthy(options, serializable, valuesOf(context, 'exclude'));
  outcomes.health(reason === '');
  context.status = reason === '' ? 200 : 503;
  context.set('Content-Type', 'application/json');
  context.body = JSON.stringify({ health: reason === '' ? 'true' : 'false', reason });
}

/** Why this member is not healthy, in etcd's words; empty if it is healthy. */
async function unhealthy(
  options: OperationsOptions,
  serializable: boolean,
  exclude: readonly string[],
): Promise<string> {
  await options.health.refresh?.();
  const alarm = options.health.alarms().find((name) => !exclude.includes(name));
  if (alarm !== undefined) return `ALARM ${alarm}`;
  if (!serializable && !options.health.hasLeader()) return 'RAFT NO LEADER';
  try {
    await read(options, serializable);
    return '';
  } catch (error) {
    return `RANGE ERROR:${messageOf(error)}`;
  }
}

// ---- /livez and /readyz

/** Throws the reason if the check fails. */
type Check = () => MaybePromise<void>;

function livezChecks(options: OperationsOptions): ReadonlyMap<string, Check> {
  return new Map([['serializable_read', () => read(options, true)]]);
}

function readyzChecks(options: OperationsOptions): ReadonlyMap<string, Check> {
  return new Map<string, Check>([
    [
      'data_corruption',
      async () => {
        await options.health.refresh?.();
        if (options.health.alarms().includes('CORRUPT')) throw new Error('alarm activated: CORRUPT');
      },
    ],
    ['serializable_read', () => read(options, true)],
    ['linearizable_read', () => read(options, false)],
    [
      'non_learner',
      () => {
        if (options.health.isLearner()) throw new Error('not supported for learner');
      },
    ],
  ]);
}

type CheckType = 'livez' | 'readyz';

function addCheckRoutes(
  router: Routes,
  { outcomes }: Operations,
  type: CheckType,
  checks: ReadonlyMap<string, Check>,
): void {
  const report = (name: string, success: boolean): void => outcomes.check(type, name, success);
  router.all(`/${type}`, 'public', (context) =>
    getOnly(context, () => {
      // Unknown names are ignored, as in etcd, because probes may be written for other versions.
      const exclude = valuesOf(context, 'exclude');
      return runChecks(
        context,
        [...checks].filter(([name]) => !exclude.includes(name)),
        report,
      );
    }),
  );
  for (const check of checks) {
    router.all(`/${type}/${check[0]}`, 'public', (context) =>
      getOnly(context, () => runChecks(context, [check], report)),
    );
  }
}

async function runChecks(
  context: Context,
  checks: readonly (readonly [string, Check])[],
  report: (name: string, success: boolean) => void,
): Promise<void> {
  let lines = '';
  let failed = false;
  for (const [name, check] of checks) {
    try {
      await check();
      report(name, true);
      lines += `[+]${name} ok\n`;
    } catch (error) {
      failed = true;
      report(name, false);
      lines += `[-]${name} failed: ${messageOf(error)}\n`;
    }
  }
  context.type = 'text/plain; charset=utf-8';
  context.set('X-Content-Type-Options', 'nosniff');
  context.status = failed ? 503 : 200;
  const verbose = context.query.verbose !== undefined;
  context.body = failed ? `${lines}\n` : `${verbose ? lines : ''}ok\n`;
}

function read({ health, clock }: OperationsOptions, serializable: boolean): Promise<void> {
  const answer = Promise.resolve().then(() => health.read(serializable));
  return withDeadline(clock, checkTimeoutMs, answer, () => {
    throw deadlineExceeded();
  });
}

function valuesOf(context: Context, name: string): readonly string[] {
  const value = context.query[name];
  if (value === undefined) return [];
  return Array.isArray(value) ? value : [value];
}

const byRegistry = new WeakMap<MetricsRegistry, HealthOutcomes>();

/** Outcomes of health checks under etcd's metric names (etcd server/etcdserver/api/etcdhttp/health.go). */
class HealthOutcomes {
  readonly #successes: Counter;
  readonly #failures: Counter;
  readonly #last: Family<Gauge>;
  readonly #total: Family<Counter>;

  /** The roles of one process share a registry, and so they count together. */
  static of(registry: MetricsRegistry): HealthOutcomes {
    return byRegistry.getOrInsertComputed(registry, () => new HealthOutcomes(registry));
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
