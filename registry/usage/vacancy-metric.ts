// The metric of the alarms about services without instances. Only the keeper has series of it.

import type { MetricsRegistry } from '../../common/metrics/metrics.ts';

/** `names` has an empty name for each service on a core node, which tells names only to users. */
export function registerVacancyMetric(metrics: MetricsRegistry, names: () => readonly string[]): void {
  metrics.readsSeries({
    name: 'rollcall_service_without_instance',
    help: 'Services that clients ask for, but that have no instance. Only the elected keeper has this metric; on a core node, the label service is empty.',
    labels: ['service'],
    read() {
      const counts = new Map<string, number>();
      for (const name of names()) counts.set(name, (counts.get(name) ?? 0) + 1);
      return Array.from(counts, ([name, count]) => [[name], count] as const);
    },
  });
}
