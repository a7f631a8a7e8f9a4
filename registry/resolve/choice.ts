// The tier that clients get for one kind of question about a service, such as one tag. It has the
// history that going back needs; registry/records/routing/nearest-tier.ts ranks the tiers. Pure.

import { emptySelection, type InstanceEntry, partOf, type Selection } from '../catalog/selection.ts';
import type { ServiceEntry } from '../catalog/service-entry.ts';
import type { Obstacle, ServiceNeed, Source } from '../catalog/source.ts';
import { isInZone } from '../records/instances/locality.ts';
import { gradeOf, rankTiers, type Tier } from '../records/routing/nearest-tier.ts';
import type { ServicePolicy } from '../records/routing/service-policy.ts';
import type { Split } from '../records/routing/split.ts';
import { hasLastResort, type Selector, withSplit, withWarnings } from './selector.ts';
import { bestOf } from './shares.ts';

/** A datacenter, or the client's zone in its own, and what it is asked for. */
export interface TierSource {
  readonly source: Source;
  readonly zone: string | undefined;
  readonly isHome: boolean;
  readonly need: ServiceNeed;
  /** See `Selector.needsNodes`. */
  readonly needsNodes?: boolean | undefined;
}

/** What a place has of the service at the moment. */
export interface PlaceState {
  readonly place: TierSource;
  readonly label: string;
  readonly isRead: boolean;
  readonly entry: ServiceEntry | undefined;
  /** From the rules of the client's own cluster, wherever the place is. */
  readonly split: Split;
}

export function stateOf(place: TierSource, label: string, split: Split): PlaceState {
  const isRead = obstacleAt(place) === undefined;
  return { place, label, split, isRead, entry: isRead ? place.source.catalog.service(label) : undefined };
}

function obstacleAt({ need, needsNodes, source }: TierSource): Obstacle | undefined {
  return source.obstacleTo(need) ?? (needsNodes ? source.obstacleTo('nodes') : undefined);
}

export class SelectedTier implements Tier {
  /** The label of the service. */
  readonly label: string;
  readonly datacenter: string;
  readonly zone: string | undefined;
  readonly isStale: boolean;
  readonly ageMs: number;
  /** How many instances clients may get. */
  readonly passing: number;
  /** Every instance of the service in the datacenter. */
  readonly whole: Selection;
  readonly place: TierSource;
  /** That of the selector. */
  readonly key: string;
  readonly #inDatacenter: Selection;
  /** The best priority of the datacenter. Being near promotes no standby, so a zone has no worse instance. */
  readonly #priority: number;
  #inZone: Selection | undefined;

  constructor({ entry, label, place, split }: PlaceState, selector: Selector, admit: (all: Selection) => Selection) {
    const { isHome, source, zone } = place;
    const meant = entry?.named(selector.name ?? label);
    const selected = meant === undefined ? emptySelection : selector.select(meant, source.catalog, source.name);
    this.label = label;
    this.place = place;
    this.key = selector.key;
    this.datacenter = source.name;
    this.zone = zone;
    // While our own cluster is away, our instances still run.
    this.isStale = !isHome && source.freshness !== 'live';
    this.ageMs = this.isStale ? source.lostForMs : 0;
    this.whole = entry?.whole() ?? emptySelection;
    const admitted = admit(selected);
    const isSplit = split.length > 0 && admitted.size > 0 && selector.follows?.(split);
    this.#inDatacenter = isSplit ? withSplit(admitted, split) : admitted;
    const { serving, traits } = this.#inDatacenter;
    const best = zone !== undefined && traits.isTiered ? bestOf(serving)[0] : undefined;
    this.#priority = best?.instance.priority ?? Number.POSITIVE_INFINITY;
    this.passing =
      zone === undefined ? serving.length : serving.reduce((sum, each) => sum + Number(this.#isNear(each, zone)), 0);
  }

  #isNear({ instance }: InstanceEntry, zone: string): boolean {
    return instance.priority <= this.#priority && isInZone(instance, zone);
  }

  /** Valid until the service changes. The selection of a zone is made when somebody needs it. */
  get selection(): Selection {
    const { zone } = this;
    const all = this.#inDatacenter;
    if (zone === undefined) return all;
    this.#inZone ??= partOf(
      all,
      [...all.members()].filter((member) => this.#isNear(member, zone)),
    );
    return this.#inZone;
  }

  /** Why this may not be all that the place has. Unlike the rest, it is found out at each call. */
  obstacle(): Obstacle | undefined {
    const { need, source } = this.place;
    const { serving, size } = this.#inDatacenter;
    return obstacleAt(this.place) ?? (serving.length > 0 ? undefined : source.doubtAbout(need, size === 0));
  }
}

export class Choice {
  /** The nearest first. */
  tiers: readonly SelectedTier[] = [];
  /** The tiers with an instance that clients may get, the best first. */
  ranked: readonly SelectedTier[] = [];
  /** Whether the best one is as good as a tier can be, so that only a nearer one could be better. */
  isEnough = false;
  /** When the choice may change although the service does not; infinite if it will not. */
  dueMs = Number.POSITIVE_INFINITY;
  readonly selector: Selector;
  readonly #policy: ServicePolicy;
  /** For each tier that has been read: its grade, and from when on that counts as settled. */
  readonly #grades: { readonly grade: number; readonly settledAtMs: number }[] = [];
  /** No instance passes anywhere, so those with a warning are ranked. */
  #isLastResort = false;

  constructor(selector: Selector, policy: ServicePolicy) {
    this.selector = selector;
    this.#policy = policy;
  }

  /** What clients get. If no instance passes, the nearest datacenter that has one at all. */
  get tier(): SelectedTier {
    if (this.ranked.length > 0) return this.ranked[0]!;
    const datacenters = this.tiers.filter(({ zone }) => zone === undefined);
    return datacenters.find(({ selection }) => selection.size > 0) ?? datacenters[0]!;
  }

  /** `states` are always those of the same places, in the same order. */
  review(states: readonly PlaceState[], nowMs: number): this {
    const policy = this.#policy;
    const at = this.#isLastResort ? -1 : this.tiers.indexOf(this.ranked[0]!);
    const tiersOf = (isLastResort: boolean): SelectedTier[] =>
      states.map((state) => new SelectedTier(state, this.selector, (all) => withWarnings(all, policy, isLastResort)));
    const tiers = tiersOf(false);
    this.tiers = tiers;
    this.ranked =
      tiers.length === 1 ? tiers.filter(({ passing }) => passing > 0) : this.#rank(states, tiers[at], nowMs);
    this.isEnough = this.ranked.length > 0 && gradeOf(this.ranked[0]!, policy) === 0;
    const hasWarnings = tiers.some(({ whole }) => whole.traits.warnings > 0);
    this.#isLastResort = this.ranked.length === 0 && hasWarnings && hasLastResort(policy);
    if (this.#isLastResort) {
      this.tiers = tiersOf(true);
      this.ranked = rankTiers(this.tiers, policy);
    }
    return this;
  }

  #rank(states: readonly PlaceState[], current: SelectedTier | undefined, nowMs: number): readonly SelectedTier[] {
    const [policy, { tiers }] = [this.#policy, this];
    for (const [index, tier] of tiers.entries()) {
      const [known, grade] = [this.#grades[index], gradeOf(tier, policy)];
      if (!states[index]!.isRead || known?.grade === grade) continue;
      if (tier.passing === 0 && tier.obstacle() !== undefined) continue;
      // The first reading is no recovery.
      this.#grades[index] = { grade, settledAtMs: known === undefined ? nowMs : nowMs + policy.failbackMs };
    }
    const settledAtMs = (tier: SelectedTier): number => this.#grades[tiers.indexOf(tier)]?.settledAtMs ?? nowMs;
    const ranked = rankTiers(tiers, policy, { current, isSettled: (tier) => settledAtMs(tier) <= nowMs });
    const nearer = ranked.filter((tier) => tiers.indexOf(tier) < tiers.indexOf(ranked[0]!));
    this.dueMs = Math.min(...nearer.map(settledAtMs).filter((ms) => ms > nowMs));
    return ranked;
  }
}
