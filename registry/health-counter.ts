// Counts services by their condition, and hosts by their state, for the metrics. That needs the whole
// registry in memory, so only the keeper counts, and only while somebody reads its metrics.

import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import { Task } from '../common/runtime/tasks/task.ts';
import { OnDemandRegistry, type OnDemandRegistryOptions } from './on-demand-registry.ts';
import { type Condition, conditionOfRow, conditions } from './overview/condition.ts';
import { failedHosts, healthVersion, hostFactsOf, knownServices, serviceHealth } from './overview/health.ts';
import { JournalFollower } from './overview/journal-follower.ts';
import { TroubleFollower } from './overview/trouble-follower.ts';
import { VacancyFollower } from './overview/vacancy-follower.ts';
import { UsageCache } from './usage/usage-cache.ts';

const countEveryMs = 1_000;
const restMsMax = 30_000;
/** Longer than any interval at which Prometheus can scrape without gaps. */
const wantedForMs = 600_000;

export interface HealthCounts {
  readonly services: Partial<Record<Condition, number>>;
  readonly hosts: Readonly<Record<'up' | 'failed', number>>;
}

export interface CountedRegistry {
  readonly state: Pick<OnDemandRegistry, 'catalog' | 'freshness'>;
  close(): void;
}

export interface HealthCounterOptions extends OnDemandRegistryOptions {
  readonly isKeeper: () => boolean;
  /** Keeps the whole registry in this process until it is closed. Undefined if the process does not have it anyway. */
  readonly borrowRegistry?: () => CountedRegistry | undefined;
  /** Gets undefined while the counts are not known. */
  readonly onCounts: (counts: HealthCounts | undefined) => void;
}

export class HealthCounter {
  readonly #options: HealthCounterOptions;
  readonly #task: Task;
  #sources: ReturnType<typeof followSources> | undefined;
  /** By label: the services that were well at the last count, with their `healthVersion`. */
  #well = new Map<string, string>();
  #wantedUntilMs = 0;

  constructor(options: HealthCounterOptions) {
    this.#options = options;
    this.#task = new Task(options, { name: 'count the services and hosts', run: async () => this.#run() });
  }

  /** Call this for each scrape. The first one gets no counts. */
  want(): void {
    this.#wantedUntilMs = this.#options.clock.monotonicMs() + wantedForMs;
    this.#task.want(countEveryMs);
  }

  close(): void {
    void this.#task.stop();
    this.#sources?.close();
  }

  #run(): number | undefined {
    const { clock, isKeeper, onCounts } = this.#options;
    const startMs = clock.monotonicMs();
    if (isKeeper() && startMs < this.#wantedUntilMs) this.#sources ??= followSources(this.#options);
    else this.#sources = void this.#sources?.close();
    onCounts(this.#count());
    // A large registry takes at most half a percent of the time.
    this.#task.rest(Math.min(restMsMax, 200 * (clock.monotonicMs() - startMs)));
    return this.#sources && countEveryMs;
  }

  #count(): HealthCounts | undefined {
    const [facts, wasWell] = [this.#sources?.facts(), this.#well];
    this.#well = new Map();
    if (facts === undefined) return undefined;
    const services: HealthCounts['services'] = {};
    for (const service of knownServices(facts)) {
      const version = healthVersion(service, facts);
      const condition =
        wasWell.get(service.label) === version ? 'ok' : conditionOfRow(serviceHealth(service, facts).row);
      if (condition === 'ok') this.#well.set(service.label, version);
      services[condition] = (services[condition] ?? 0) + 1;
    }
    const up = [...facts.catalog.nodes()].filter(({ external }) => external === undefined).length;
    return { services, hosts: { up, failed: failedHosts(hostFactsOf(facts)).size } };
  }
}

function ownRegistry(options: OnDemandRegistryOptions): CountedRegistry {
  const state = new OnDemandRegistry(options);
  state.follow(() => {});
  return { state, close: () => state.close() };
}

function followSources(options: HealthCounterOptions) {
  const [registry, usage] = [options.borrowRegistry?.() ?? ownRegistry(options), new UsageCache(options)];
  const [journal, vacancies] = [new JournalFollower(options), new VacancyFollower(options)];
  const troubles = new TroubleFollower({ ...options, usage });
  for (const follower of [journal, vacancies, troubles]) follower.start(() => {});
  return {
    facts() {
      const [{ catalog, freshness }, { history }, nowMs] = [registry.state, journal, options.clock.wallMs()];
      history.dropOld(nowMs, (label) => catalog.service(label) !== undefined);
      const facts = { catalog, history, nowMs, troubles: troubles.current, vacancies: vacancies.current };
      return freshness === 'live' ? facts : undefined;
    },
    close() {
      registry.close();
      for (const follower of [journal, vacancies, troubles]) follower.stop();
      usage.clear();
    },
  };
}

/** `counts` is called for each scrape. */
export function registerHealthMetrics(metrics: MetricsRegistry, counts: () => HealthCounts | undefined): void {
  const only = 'Only the elected keeper has this metric, from its second scrape on.';
  metrics.readsSeries({
    name: 'rollcall_registry_services',
    help: `Services by the condition that "rollcall status" shows. ${only}`,
    labels: ['condition'],
    read() {
      const services = counts()?.services;
      return services ? conditions.flatMap((it) => (it === 'absent' ? [] : [[[it], services[it] ?? 0] as const])) : [];
    },
  });
  metrics.readsSeries({
    name: 'rollcall_registry_hosts',
    help: `Hosts that are up, and hosts that have failed. ${only}`,
    labels: ['state'],
    read: () => Object.entries(counts()?.hosts ?? {}).map(([state, count]) => [[state], count] as const),
  });
}
