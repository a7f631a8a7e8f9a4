// The tier that clients get for one kind of question about a service, such as one tag. It has the
// history that going back needs; nearest-tier.ts decides. Pure.

import type { Catalog } from '../catalog/catalog.ts';
import { emptySelection, partOf, type Selection } from '../catalog/selection.ts';
import type { ServiceEntry } from '../catalog/service-entry.ts';
import { isInZone } from '../model/locality.ts';
import { gradeOf, rankTiers, type Tier, type TierPlace } from '../model/nearest-tier.ts';
import type { ServicePolicy } from '../model/service-policy.ts';

/** The instances that a client asks for. */
export interface Selector {
  /** Equal for selectors that select the same. */
  readonly key: string;
  /** For operators, if it selects by tags. */
  readonly tag?: string;
  select(entry: ServiceEntry): Selection;
}

export const wholeService: Selector = { key: '', select: (entry) => entry.whole() };

/** `name`: as for `ServiceEntry.byTag`. */
export function byTag(name: string): Selector {
  return { key: `tag ${name}`, tag: name, select: (entry) => entry.byTag(name) };
}

/** What a datacenter has of the service at the moment. */
export interface TierSource extends TierPlace {
  readonly catalog: Catalog;
  /** False until the service has been read there. */
  readonly isKnown: boolean;
  readonly isStale: boolean;
  readonly ageMs: number;
  readonly entry: ServiceEntry | undefined;
}

export class SelectedTier implements Tier {
  readonly datacenter: string;
  readonly zone: string | undefined;
  readonly isStale: boolean;
  readonly ageMs: number;
  readonly passing: number;
  readonly catalog: Catalog;
  /** Every instance of the service in the datacenter. */
  readonly whole: Selection;
  readonly #inDatacenter: Selection;
  #inZone: Selection | undefined;

  constructor({ ageMs, catalog, datacenter, entry, isStale, zone }: TierSource, selector: Selector) {
    this.datacenter = datacenter;
    this.zone = zone;
    this.isStale = isStale;
    this.ageMs = ageMs;
    this.catalog = catalog;
    this.whole = entry?.whole() ?? emptySelection;
    this.#inDatacenter = entry === undefined ? emptySelection : selector.select(entry);
    const { serving } = this.#inDatacenter;
    this.passing =
      zone === undefined
        ? serving.length
        : serving.reduce((sum, each) => sum + Number(isInZone(each.instance, zone)), 0);
  }

  /** Valid until the service changes. That of a zone is made when somebody needs it. */
  get selection(): Selection {
    const { zone } = this;
    const all = this.#inDatacenter;
    if (zone === undefined) return all;
    this.#inZone ??= partOf(
      all,
      [...all.members()].filter(({ instance }) => isInZone(instance, zone)),
    );
    return this.#inZone;
  }
}

export class Choice {
  /** The nearest first. */
  tiers: readonly SelectedTier[] = [];
  /** Those with a passing instance, the best first. */
  ranked: readonly SelectedTier[] = [];
  /** When the choice may change although the service does not; infinite if it will not. */
  dueMs = Number.POSITIVE_INFINITY;
  readonly selector: Selector;
  readonly #policy: ServicePolicy;
  /** For each tier that has been read: its grade, and from when on that counts as settled. */
  readonly #grades: { readonly grade: number; readonly settledAtMs: number }[] = [];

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

  /** `sources` are always the same tiers, in the same order. */
  review(sources: readonly TierSource[], nowMs: number): void {
    const policy = this.#policy;
    const at = this.ranked.length === 0 ? -1 : this.tiers.indexOf(this.tier);
    const tiers = sources.map((source) => new SelectedTier(source, this.selector));
    for (const [index, tier] of tiers.entries()) {
      const [known, grade] = [this.#grades[index], gradeOf(tier, policy)];
      if (!sources[index]!.isKnown || known?.grade === grade) continue;
      // The first reading is no recovery.
      this.#grades[index] = { grade, settledAtMs: known === undefined ? nowMs : nowMs + policy.failbackMs };
    }
    const settledAtMs = (tier: SelectedTier): number => this.#grades[tiers.indexOf(tier)]?.settledAtMs ?? nowMs;
    this.tiers = tiers;
    this.ranked = rankTiers(tiers, policy, { current: tiers[at], isSettled: (tier) => settledAtMs(tier) <= nowMs });
    const nearer = this.ranked.filter((tier) => tiers.indexOf(tier) < tiers.indexOf(this.tier));
    this.dueMs = Math.min(...nearer.map(settledAtMs).filter((ms) => ms > nowMs));
  }
}
