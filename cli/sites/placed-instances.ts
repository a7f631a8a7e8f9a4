// What each tier of a service's policy has, and which one the resolver gives, for operators.

import type { Obstacle } from '../../registry/catalog/source.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import type { TierPlace } from '../../registry/records/routing/nearest-tier.ts';
import type { ServicePolicy } from '../../registry/records/routing/service-policy.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import { byTag, type Selector } from '../../registry/resolve/selector.ts';
import type { Session } from '../session.ts';
import { withResolver } from './command-resolver.ts';

const tagsMax = 100;

export interface ReadTier extends TierPlace {
  readonly instances: readonly Instance[];
  /** How many of them clients may get. */
  readonly passing: number;
  /** Why another datacenter could not be read. */
  readonly problem: string | undefined;
}

export interface PlacedInstances {
  /** Undefined if the service has none. */
  readonly policy: ServicePolicy | undefined;
  /** The nearest first. */
  readonly tiers: readonly ReadTier[];
  /** Undefined if clients get no instance. */
  readonly chosen: ReadTier | undefined;
  /** Why it is not known whether there is one. */
  readonly obstacle: Obstacle | undefined;
  /** Where each tag is answered from. */
  readonly tags: ReadonlyMap<string, TierPlace>;
}

/** Reads the other datacenters of the policy even if this one has enough. */
export function placeInstances(session: Session, service: string, selector?: Selector): Promise<PlacedInstances> {
  return withResolver(session, { service }, async (resolver) => {
    const policy = resolver.status.catalog.routing.policyOf(labelOfService(service));
    const failover = policy?.failover ?? [];
    await Promise.all(failover.map((datacenter) => resolver.settle({ service, datacenter })));
    const resolution = await resolver.settle({ service, selector });
    const tiers = resolution.tiers.map(({ datacenter, passing, place, selection, zone }) => {
      const instances = Array.from(selection.members(), ({ instance }) => instance);
      return { datacenter, zone, instances, passing, problem: place.source.problem };
    });
    const unknown = failover
      .filter((name) => name !== resolver.home.datacenter && !resolver.remotes.has(name))
      .map((datacenter) => ({ datacenter, zone: undefined, instances: [], passing: 0, problem: unknownProblem }));
    return {
      policy,
      tiers: [...tiers, ...unknown],
      chosen: resolution.kind === 'found' ? tiers[resolution.tiers.indexOf(resolution.tier)] : undefined,
      obstacle: resolution.kind === 'unavailable' ? resolution.obstacle : undefined,
      tags: placesOfTags(resolver, service, tiers),
    };
  });
}

const unknownProblem = 'this cluster does not know it';

function placesOfTags(resolver: Resolver, service: string, tiers: readonly ReadTier[]): Map<string, TierPlace> {
  const tags = new Set(tiers.flatMap(({ instances }) => instances.flatMap((instance) => instance.tags)));
  return new Map(
    [...tags].slice(0, tagsMax).flatMap((tag) => {
      const resolution = resolver.resolve({ service, selector: byTag(tag) }, false);
      return resolution.kind === 'found' ? [[tag, resolution.tier] as const] : [];
    }),
  );
}
