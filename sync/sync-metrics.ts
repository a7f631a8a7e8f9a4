// Prometheus metrics of one copy of a sync. All have the label `sync`, so that alerts can tell
// several syncs apart, and notice one whose copies are all gone.

import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import type { SyncCopy } from './sync-copy.ts';

/** `copy` is undefined until the sync has joined. */
export function registerSyncMetrics(metrics: MetricsRegistry, name: string, copy: () => SyncCopy | undefined): void {
  const add = (metric: string, help: string, read: (copy: SyncCopy) => number | boolean | undefined): void =>
    metrics.readsSeries({
      name: metric,
      help,
      type: metric.endsWith('_total') ? 'counter' : 'gauge',
      labels: ['sync'],
      read: () => {
        const running = copy();
        return [[[name], Number((running && read(running)) ?? 0)]];
      },
    });
  add(
    'rollcall_sync_is_leader',
    '1 if this replica of the sync is the elected leader, the only replica that writes.',
    (it) => it.publisher !== undefined,
  );
  add(
    'rollcall_sync_source_failing',
    '1 if this replica of the sync cannot read from Kubernetes or Consul.',
    (it) => it.sourceTrouble !== undefined,
  );
  add(
    'rollcall_sync_instances',
    'Instances that the sync has registered; always 0 on a standby replica.',
    (it) => it.publisher?.instanceCount,
  );
  add(
    'rollcall_sync_problems',
    'Unresolved problems that the sync reports, such as invalid Kubernetes annotations.',
    (it) => it.publisher?.problemCount,
  );
  add(
    'rollcall_sync_writes_total',
    'Writes of the sync: instances put into or deleted from the registry, plus writes to Consul.',
    (it) => it.counters.writes,
  );
  add(
    'rollcall_sync_write_failures_total',
    'Writes of the sync to the registry or to Consul that failed and were retried.',
    (it) => it.counters.failures,
  );
}
