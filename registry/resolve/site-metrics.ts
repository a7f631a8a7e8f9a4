// What every process that reads the registry reports about other datacenters and failover.

import { type MetricsRegistry, seriesMax } from '../../common/metrics/metrics.ts';
import type { Resolver } from './resolver.ts';

export function registerSiteMetrics(metrics: MetricsRegistry, resolver: Resolver): void {
  const gauge = { type: 'gauge' } as const;
  metrics.readsSeries({
    ...gauge,
    name: 'rollcall_datacenter_age_seconds',
    help: 'Time since this process was last in sync with another datacenter that it uses; 0 while it is in sync.',
    labels: ['datacenter'],
    read: () => Array.from(resolver.remotes, ([name, { lostForMs }]) => [[name], lostForMs / 1000]),
  });
  metrics.readsSeries({
    ...gauge,
    name: 'rollcall_service_failed_over',
    help: '1 if a service, or only one of its tags, is served from another datacenter.',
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
    help: '1 if a service prefers the zone of this process, but is served from elsewhere.',
    labels: ['service'],
    read: () =>
      [...resolver.placements]
        .filter(([, { whole }]) => whole.ranked.length > 0 && whole.tiers[0]!.zone !== whole.tier.zone)
        .slice(0, seriesMax)
        .map(([service]) => [[service], 1]),
  });
}
