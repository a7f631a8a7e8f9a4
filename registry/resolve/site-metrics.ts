// What every process that reads the registry reports about other datacenters and failover.

import { type MetricsRegistry, seriesMax } from '../../common/operations/metrics.ts';
import type { Resolver } from './resolver.ts';

export function registerSiteMetrics(metrics: MetricsRegistry, resolver: Resolver): void {
  const gauge = { type: 'gauge' } as const;
  metrics.readsSeries({
    ...gauge,
    name: 'rollcall_datacenter_age_seconds',
    help: 'How long ago another datacenter that this process uses was last in sync; 0 while it is.',
    labels: ['datacenter'],
    read: () => Array.from(resolver.remotes, ([name, { lostForMs }]) => [[name], lostForMs / 1000]),
  });
  metrics.readsSeries({
    ...gauge,
    name: 'rollcall_service_failed_over',
    help: 'Is 1 for a service, or else a tag of it, that is served from another datacenter.',
    labels: ['service', 'tag', 'datacenter'],
    read: () =>
      [...resolver.placements]
        .flatMap(([service, { failedOver }]) =>
          failedOver.map(({ selector, tier }): [string[], number] => [
            [service, selector.tag ?? '', tier.datacenter],
            1,
          ]),
        )
        .slice(0, seriesMax),
  });
  metrics.readsSeries({
    ...gauge,
    name: 'rollcall_service_outside_zone',
    help: 'Is 1 for a service that prefers the zone of this process, and is served from elsewhere.',
    labels: ['service'],
    read: () =>
      [...resolver.placements]
        .filter(([, { whole }]) => whole.ranked.length > 0 && whole.tiers[0]!.zone !== whole.tier.zone)
        .slice(0, seriesMax)
        .map(([service]) => [[service], 1]),
  });
}
