// What every process that reads the registry reports about other datacenters and failover.

import { type MetricsRegistry, seriesMax } from '../../common/metrics/metrics.ts';
import type { Resolver } from './resolver.ts';

export function registerSiteMetrics(metrics: MetricsRegistry, resolver: Resolver): void {
  const gauge = { type: 'gauge' } as const;
  metrics.readsSeries({
    ...gauge,
    name: 'rollcall_datacenter_age_seconds',
    help: "Seconds since the local copy of another datacenter's registry was last up to date; 0 while the copy is up to date.",
    labels: ['datacenter'],
    read: () => Array.from(resolver.remotes, ([name, { lostForMs }]) => [[name], lostForMs / 1000]),
  });
  metrics.readsSeries({
    ...gauge,
    name: 'rollcall_service_failed_over',
    help: '1 if lookups of a service, or of one tag of the service, have failed over to another datacenter.',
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
    help: '1 if the policy of a service prefers the zone of this process, but lookups return instances outside the zone.',
    labels: ['service'],
    read: () =>
      [...resolver.placements]
        .filter(([, { whole }]) => whole.ranked.length > 0 && whole.tiers[0]!.zone !== whole.tier.zone)
        .slice(0, seriesMax)
        .map(([service]) => [[service], 1]),
  });
}
