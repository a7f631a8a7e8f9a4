// A service that clients of this host use under its policy. It holds a subscription in each
// datacenter to which it may fail over, and chooses again in the turn in which one of them changes,
// so there is no moment without an answer.

import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Versioned } from '../catalog/selection.ts';
import { tierName } from '../records/routing/nearest-tier.ts';
import type { ServicePolicy } from '../records/routing/service-policy.ts';
import type { Split } from '../records/routing/split.ts';
import { Choice, type PlaceState, stateOf, type TierSource } from './choice.ts';
import { type Selector, wholeService } from './selector.ts';

/** Beyond this, the oldest start again without their history. */
const choicesMax = 64;

export interface PlacementOptions {
  readonly label: string;
  readonly policy: ServicePolicy;
  readonly split: () => Split;
  /** The nearest first. */
  readonly places: readonly TierSource[];
  /** Returns a greater number at each call. */
  readonly nextVersion: () => number;
  /** Called after each review; `isTimed` if no catalog has changed. */
  readonly onReview: (isTimed: boolean) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

export class Placement implements Versioned {
  /** Increases with every review. */
  version = 0;
  /** A client has asked since this was cleared. */
  isUsed = true;
  /** Wall-clock ms since which `whole` has had its tier. */
  sinceMs: number;
  readonly options: PlacementOptions;
  /** The choice among all instances. */
  readonly whole: Choice;
  readonly #choices = new Map<string, Choice>();
  readonly #ends: readonly (() => void)[];
  #states: readonly PlaceState[] = [];
  #timer: Timer | undefined;
  #tierName: string | undefined;

  constructor(options: PlacementOptions) {
    const { clock, label, places, policy } = options;
    this.options = options;
    this.sinceMs = clock.wallMs();
    this.whole = new Choice(wholeService, policy);
    this.#ends = places
      .filter(({ zone }) => zone === undefined)
      .flatMap(({ need: { service }, source }) => [
        source.catalog.changes.subscribe(label, () => this.review()),
        source.subscribe({ service }),
      ]);
    this.#decide();
  }

  /** The choices for all instances and for each tag that are answered from another datacenter. */
  get failedOver(): readonly Choice[] {
    // Names above a tag with dots have a selector too, which begins with a dot.
    const tagged = [...this.#choices.values()].filter(({ selector }) => /^[^.]/.test(selector.tag ?? ''));
    const isAway = ({ ranked, tier }: Choice): boolean => ranked.length > 0 && !tier.place.isHome;
    return isAway(this.whole) ? [this.whole] : tagged.filter(isAway);
  }

  choose(selector: Selector): Choice {
    const { clock, nextVersion, policy } = this.options;
    this.isUsed = true;
    const known = selector === wholeService ? this.whole : this.#choices.get(selector.key);
    if (known !== undefined) return known;
    const choice = new Choice(selector, policy).review(this.#states, clock.monotonicMs());
    // Clients may ask for any number of tags that do not exist.
    if (choice.tier.selection.size === 0) return choice;
    if (this.#choices.size >= choicesMax) {
      this.#choices.delete(this.#choices.keys().next().value!);
      this.version = nextVersion();
    }
    this.#choices.set(selector.key, choice);
    return choice;
  }

  /** Whether its choices were made under another split. */
  get hasOldSplit(): boolean {
    return this.#states[0]!.split !== this.options.split();
  }

  review(isTimed = false): void {
    this.#decide();
    this.options.onReview(isTimed);
  }

  close(): void {
    this.version = this.options.nextVersion();
    this.#timer?.cancel();
    for (const end of this.#ends) end();
  }

  #decide(): void {
    const { clock, label, nextVersion, places, split } = this.options;
    const nowMs = clock.monotonicMs();
    const choices = [this.whole, ...this.#choices.values()];
    this.version = nextVersion();
    this.#states = places.map((place) => stateOf(place, label, split()));
    for (const choice of choices) choice.review(this.#states, nowMs);
    const dueMs = Math.min(...choices.map((choice) => choice.dueMs));
    this.#timer?.cancel();
    this.#timer = Number.isFinite(dueMs) ? clock.after(dueMs - nowMs, () => this.review(true)) : undefined;
    this.#report();
  }

  #report(): void {
    const { clock, label, log, policy } = this.options;
    const { ranked, tier, tiers } = this.whole;
    const before = this.#tierName;
    if (ranked.length === 0 || tierName(tier) === before) return;
    // Clients are waiting for our own instances.
    if (!tier.place.isHome && tiers[0]!.obstacle()?.wait !== undefined) return;
    this.#tierName = tierName(tier);
    this.sinceMs = clock.wallMs();
    if (before === undefined && tier === tiers[0]) return;
    const passing = tiers.map((each) => `${tierName(each)}: ${each.passing}${each.isStale ? ' (stale)' : ''}`);
    const fields = { service: label, passing: passing.join(', '), minInstances: policy.minInstances };
    log[tier.place.isHome ? 'info' : 'warn'](`answering from ${tierName(tier)}`, fields);
  }
}
