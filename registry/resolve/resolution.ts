// The four answers to a question about a service, and the rule that picks one (../DESIGN.md). DNS,
// the proxy, the agent's API and the commands only format them. Pure.

import type { Catalog } from '../catalog/catalog.ts';
import type { Versioned } from '../catalog/selection.ts';
import type { Obstacle, Source } from '../catalog/source.ts';
import type { Choice, SelectedTier } from './choice.ts';
import type { Selector } from './selector.ts';

export interface Query {
  /** The name of a service or an alias, or its DNS label. */
  readonly service: string;
  /** The name with its slashes, which `service` has as hyphens. */
  readonly givenName?: string | undefined;
  /** Default: all instances. */
  readonly selector?: Selector | undefined;
  /** Only this datacenter, and all its zones, whatever the policy says. In lower case. */
  readonly datacenter?: string | undefined;
  /** With `datacenter`: the first of these that has an instance answers if that one has none. No policy applies. */
  readonly failover?: readonly string[] | undefined;
}

export interface Known {
  /** `found`: `tier` has instances that clients may get. `absent`: no tier has, and that is certain. */
  readonly kind: 'found' | 'absent';
  /** If absent, the nearest datacenter in which any instance is registered, or else the first. */
  readonly tier: SelectedTier;
  /** `tier`, and the others that have instances, for when its instances fail. */
  readonly ranked: readonly SelectedTier[];
  /** All that were considered, the nearest first. */
  readonly tiers: readonly SelectedTier[];
  /** The answer is the same while this and the resolver keep their versions. */
  readonly dependsOn: Versioned;
}

/** What the answer needs is being read or decided. */
export interface Pending {
  readonly kind: 'pending';
  /** Ask again when this resolves; with false, ask for an answer without waiting. */
  readonly until: Promise<boolean>;
}

export interface Unavailable {
  readonly kind: 'unavailable';
  readonly obstacle: Obstacle;
  readonly tiers: readonly SelectedTier[];
}

export type Resolution = Known | Pending | Unavailable;

/** The catalog of one datacenter, for a question that is not about the instances of one service. */
export interface Listing {
  readonly kind: 'found';
  readonly catalog: Catalog;
  readonly source: Source;
}

/** `placement`: given if the choice has a history, on which the answer then depends. */
export function resolutionOf(choice: Choice, mayWait: boolean, placement?: Versioned): Resolution {
  const { isEnough, ranked, tier, tiers } = choice;
  const isFound = ranked.length > 0;
  if (!isEnough || tier !== tiers[0]) {
    const mayBeBetter = isEnough ? tiers.slice(0, tiers.indexOf(tier)) : tiers;
    const obstacles = mayBeBetter.flatMap((each) => each.obstacle() ?? []);
    const blocked = obstacles.length === 0 ? undefined : blockedBy(obstacles, mayWait);
    if (blocked?.kind === 'pending') return blocked;
    if (blocked !== undefined && !isFound) return { ...blocked, tiers };
  }
  return { kind: isFound ? 'found' : 'absent', tier, ranked, tiers, dependsOn: placement ?? tier.selection };
}

/** `obstacles`: at least one, the nearest first. */
export function blockedBy(obstacles: readonly Obstacle[], mayWait: boolean): Pending | Unavailable {
  const waits = mayWait ? obstacles.flatMap(({ wait }) => wait?.() ?? []) : [];
  if (waits.length === 0) return { kind: 'unavailable', obstacle: obstacles[0]!, tiers: [] };
  return { kind: 'pending', until: Promise.all(waits).then((all) => all.every(Boolean)) };
}

/** How many reads one answer may wait for: the registry, a name, its service, and a fallback. */
export const waitsMax = 4;

/** Asks until the answer is no longer pending. Every wait has a limit. */
export async function settled<T extends { readonly kind: string }>(
  ask: (mayWait: boolean) => T | Pending,
): Promise<Exclude<T, Pending>> {
  let answer = ask(true);
  for (let waits = 1; answer.kind === 'pending'; waits++) {
    const wasInTime = await (answer as Pending).until;
    answer = ask(wasInTime && waits < waitsMax);
  }
  return answer as Exclude<T, Pending>;
}

/** Why we cannot know, for people: `the datacenter dc2 cannot be read: connection refused`. */
export function obstacleText({ cause, datacenter, problem }: Obstacle): string {
  const why = problem === undefined ? '' : `: ${problem}`;
  if (cause === 'unknown') return `there is no datacenter ${datacenter}`;
  if (cause === 'unresolved') return `the host name ${problem} cannot be looked up`;
  if (cause === 'unregistered') return `this host has not registered its own services yet${why}`;
  if (cause === 'undecided') {
    const keeper = datacenter === undefined ? 'the keeper' : `the keeper of ${datacenter}`;
    return `${keeper} has not decided yet whether to hold instances whose leases expired`;
  }
  if (datacenter !== undefined) return `the datacenter ${datacenter} cannot be read${why}`;
  if (cause === 'expired') return `the cluster has been unavailable for too long (--stale-for)${why}`;
  return `the registry has not been read yet${why}`;
}
