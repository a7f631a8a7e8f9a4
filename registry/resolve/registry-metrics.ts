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
    help: 'Seconds since the local copy of the registry was last up to date; 0 while the copy is up to date.',
    read: () => registry.lostForMs / 1000,
  });
  metrics.reads({
    name: 'rollcall_registry_held_instances',
    help: 'Held instances: their leases have expired, but lookups still return them because they accept connections.',
    read: () => silent?.heldCount ?? 0,
  });
  metrics.reads({
    name: 'rollcall_registry_has_keeper',
    help: '1 if a keeper is elected, the controller that decides which expired instances stay available; always 0 on "rollcall dns" or "rollcall proxy" with --drop-expired.',
    read: () => (silent?.hasKeeper ? 1 : 0),
  });
}
