// Ranks the zone and the datacenters of a service under its policy, for the resolver. Pure.
//
// With --min-instances 2, for these numbers of passing instances:
//
//     zone  dc1  dc2  dc3
//       2    5    4    4    the zone
//       1    5    4    4    dc1
//       0    1    1    4    dc3, the first that has enough
//       0    1    1    0    dc1, the nearest that has any

import type { ServicePolicy } from './service-policy.ts';

/** The instances of a service in the client's zone, or in one datacenter. */
export interface Tier {
  readonly datacenter: string;
  /** Undefined for the whole datacenter. */
  readonly zone: string | undefined;
  readonly passing: number;
  /** Another datacenter that is out of reach: `passing` is from its last known state. */
  readonly isStale: boolean;
  /** How old that state is. */
  readonly ageMs?: number;
}

/** Where the client is. The zone is in lower case, and empty if it has none. */
export interface Home {
  readonly datacenter: string;
  readonly zone: string;
}

export type TierPlace = Pick<Tier, 'datacenter' | 'zone'>;

/**
 * Lower is better. A site that we cannot read is probably one that clients cannot reach, so one
 * instance that is known to run counts for more than many that once did.
 */
export function gradeOf({ passing, isStale }: Tier, { minInstances }: ServicePolicy): number {
  if (passing === 0) return Number.POSITIVE_INFINITY;
  return isStale ? 2 : passing >= minInstances ? 0 : 1;
}

/** What a client that has been running for a while knows. */
export interface TierHistory<T> {
  readonly current: T | undefined;
  /** Whether the tier has had its grade for `failbackMs`. */
  readonly isSettled: (tier: T) => boolean;
}

/**
 * `tiers` come with the nearest first. Returns those that have a passing instance, the best
 * first; clients get the first. They leave a tier at once, but go back only to a settled one.
 * Among stale tiers they stay where they are, or else get the one that was lost last.
 */
export function rankTiers<T extends Tier>(tiers: readonly T[], policy: ServicePolicy, history?: TierHistory<T>): T[] {
  const grade = (tier: T): number => gradeOf(tier, policy);
  const age = ({ isStale, ageMs = 0 }: T): number => (isStale ? ageMs : 0);
  const ranked = tiers.filter(({ passing }) => passing > 0).sort((a, b) => grade(a) - grade(b) || age(a) - age(b));
  const [best] = ranked;
  if (best === undefined || history?.current === undefined || grade(history.current) > grade(best)) return ranked;
  const chosen = ranked.find((tier) => tier === history.current || (!tier.isStale && history.isSettled(tier)))!;
  return [chosen, ...ranked.filter((tier) => tier !== chosen)];
}

/** `zone a`, `dc2` */
export function tierName({ datacenter, zone }: TierPlace): string {
  return zone === undefined ? datacenter : `zone ${zone}`;
}
