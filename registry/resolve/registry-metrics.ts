// What every process that reads the registry reports about it.

import type { MetricsRegistry } from '../../common/metrics/metrics.ts';
import type { Source } from '../catalog/source.ts';

export function registerRegistryMetrics(
  metrics: MetricsRegistry,
  registry: Pick<Source, 'catalog' | 'lostForMs'>,
): void {
  const { silent } = registry.catalog;
  metrics.reads({
    name: 'rollcall_registry_age_seconds',
    help: 'Time since the local copy of the registry was last in sync with the cluster; 0 while it is in sync.',
    read: () => registry.lostForMs / 1000,
  });
  metrics.reads({
    name: 'rollcall_registry_held_instances',
    help: 'Instances that are returned although their leases expired, because they still accept connections.',
    read: () => silent?.heldCount ?? 0,
  });
  metrics.reads({
    name: 'rollcall_registry_has_keeper',
    help: 'Whether there is a keeper to decide which instances are held; always 0 on dns or proxy with --drop-expired.',
    read: () => (silent?.hasKeeper ? 1 : 0),
  });
}
