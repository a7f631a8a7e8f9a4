// What a page shows about zones, other datacenters and failover. On a host, looking counts as a
// use: it opens the links, and follows the fallbacks of services that need them.

import type { Catalog } from '../registry/catalog/catalog.ts';
import { emptySelection } from '../registry/catalog/selection.ts';
import { isServing } from '../registry/records/instances/instance.ts';
import { tierName } from '../registry/records/routing/nearest-tier.ts';
import { everyService } from '../registry/records/routing/routing-keys.ts';
import { policyText } from '../registry/records/routing/service-policy.ts';
import { isHiddenBy } from '../registry/records/routing/split.ts';
import type { Resolver } from '../registry/resolve/resolver.ts';
import { asAnswered, withSplit } from '../registry/resolve/selector.ts';
import type { DatacenterFacts, MovedService, SiteFacts, ZoneFacts } from './messages.ts';

/** For each list. */
const rowsMax = 100;

/** Undefined if the cluster has neither zones, nor other datacenters, nor policies. */
export function siteFacts(catalog: Catalog, resolver: Resolver | undefined, nowMs: number): SiteFacts | undefined {
  const { datacenters, policies } = catalog.routing;
  const zones = zoneFacts(catalog);
  if (zones.length + datacenters.size + policies.size === 0) return undefined;
  return {
    ...(resolver && { home: resolver.home }),
    zones,
    datacenters: [...datacenters.values()].map(({ name, urls }) => ({
      name,
      urls,
      ...linkFacts(resolver, name, nowMs),
    })),
    policies: [...policies].slice(0, rowsMax).map(([service, policy]) => ({
      service,
      text: policy === undefined ? 'cannot be read' : policyText(policy),
    })),
    moved: resolver === undefined ? [] : movedServices(catalog, resolver),
  };
}

function zoneFacts(catalog: Catalog): ZoneFacts[] {
  const zones = new Map<string, { -readonly [Field in keyof ZoneFacts]: ZoneFacts[Field] }>();
  const of = (zone: string) => {
    const name = zone.toLowerCase();
    return zones.getOrInsertComputed(name, () => ({ name, nodes: 0, failedNodes: 0, answered: 0, total: 0 }));
  };
  for (const { zone } of [...catalog.nodes(), ...catalog.failed.nodes()]) if (zone !== undefined) of(zone).nodes++;
  for (const { zone } of catalog.failed.nodes()) if (zone !== undefined) of(zone).failedNodes++;
  for (const { instance } of catalog.failed.instances()) if (instance.zone !== undefined) of(instance.zone).total++;
  for (const service of catalog.services()) {
    const split = catalog.routing.rules.splitOf(service.label);
    for (const { instance } of asAnswered(service, catalog).members()) {
      if (instance.zone === undefined) continue;
      const counts = of(instance.zone);
      counts.total++;
      if (isServing(instance) && !isHiddenBy(split, instance)) counts.answered++;
    }
  }
  return [...zones.values()].sort((a, b) => (a.name < b.name ? -1 : 1)).slice(0, rowsMax);
}

function linkFacts(
  resolver: Resolver | undefined,
  name: string,
  nowMs: number,
): Omit<DatacenterFacts, 'name' | 'urls'> {
  resolver?.list('routing', name, false);
  const link = resolver?.remotes.get(name);
  if (link === undefined) return {};
  const { freshness, lostForMs, problem } = link;
  if (freshness === 'live') return { freshness };
  // In whole seconds, so that it stays the same.
  return { freshness, lostSince: Math.round((nowMs - lostForMs) / 1000) * 1000, ...(problem && { problem }) };
}

function movedServices(catalog: Catalog, resolver: Resolver): MovedService[] {
  const { routing } = catalog;
  const known = routing.policies.has(everyService) ? Array.from(catalog.services(), ({ label }) => label) : [];
  const isShort = (label: string): boolean => {
    const { serving } = withSplit(catalog.service(label)?.whole() ?? emptySelection, routing.rules.splitOf(label));
    return serving.length < (routing.policyOf(label)?.minInstances ?? 0);
  };
  const short = [...routing.policies.keys(), ...known].filter((label) => label !== everyService && isShort(label));
  for (const label of short.slice(0, rowsMax)) resolver.resolve({ service: label }, false);
  return [...resolver.placements]
    .filter(([, { whole }]) => whole.ranked.length > 0 && whole.tier !== whole.tiers[0])
    .slice(0, rowsMax)
    .map(([label, { sinceMs, whole }]) => ({
      label,
      datacenter: whole.tier.datacenter,
      since: sinceMs,
      passing: whole.tiers
        .map((tier) => `${tierName(tier)}: ${tier.passing}${tier.isStale ? ' (stale)' : ''}`)
        .join(', '),
    }));
}
