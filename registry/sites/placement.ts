// A service with a policy that clients of this host use. It follows the service in the datacenters
// to which it may fail over, and chooses again in the turn in which one of them changes, so there
// is no moment without an answer.

import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Catalog, Need } from '../catalog/catalog.ts';
import type { CatalogFeed } from '../catalog/catalog-feed.ts';
import type { Versioned } from '../catalog/selection.ts';
import { type Home, tierName, tierPlaces } from '../model/nearest-tier.ts';
import type { ServicePolicy } from '../model/service-policy.ts';
import { Choice, type Selector, type TierSource, wholeService } from './choice.ts';
import type { Link } from './link.ts';

/** Beyond this, the oldest start again without their history. */
const choicesMax = 64;

export interface PlacementOptions {
  readonly label: string;
  readonly policy: ServicePolicy;
  readonly home: Home;
  readonly catalog: Catalog;
  /** `CatalogFeed.need` of our own datacenter. */
  readonly need: CatalogFeed['need'];
  /** Those of the policy that exist. */
  readonly links: readonly Link[];
  /** Called after each review; `isTimed` if no catalog has changed. */
  readonly onReview: (isTimed: boolean) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

export class Placement implements Versioned {
  /** Increases with every review. It is the wall clock in ms or more, so it does over a restart. */
  version = 0;
  /** A client has asked since this was cleared. */
  isUsed = true;
  /** Wall-clock ms since which `whole` has had its tier. */
  sinceMs: number;
  readonly options: PlacementOptions;
  /** For all instances. */
  readonly whole: Choice;
  readonly #choices = new Map<string, Choice>();
  readonly #subscriptions: readonly (() => void)[];
  #sources: readonly TierSource[] = [];
  #timer: Timer | undefined;
  #tierName: string | undefined;
  /** Until our own instances have been read, none of them is missing. */
  #isReadHere = false;

  constructor(options: PlacementOptions) {
    const { catalog, clock, label, links, policy } = options;
    this.options = options;
    this.sinceMs = clock.wallMs();
    this.whole = new Choice(wholeService, policy);
    const catalogs = [catalog, ...links.map((link) => link.catalog)];
    this.#subscriptions = catalogs.map(({ changes }) => changes.subscribe(label, () => this.review()));
    this.#decide();
  }

  /** What other datacenters must have. Names that nobody knows here must not cost a watch there. */
  get need(): Need {
    const { catalog, label } = this.options;
    const entry = catalog.service(label);
    const exists = entry !== undefined || catalog.routing.policies.has(label);
    return { service: entry?.name ?? label, exists, isGuess: !exists };
  }

  /** The choices for all instances and for each tag that are answered from another datacenter. */
  get failedOver(): readonly Choice[] {
    // Names above a tag with dots have a selector too, which begins with a dot.
    const tagged = [...this.#choices.values()].filter(({ selector }) => /^[^.]/.test(selector.tag ?? ''));
    const { datacenter } = this.options.home;
    const isAway = ({ ranked, tier }: Choice): boolean => ranked.length > 0 && tier.datacenter !== datacenter;
    return isAway(this.whole) ? [this.whole] : tagged.filter(isAway);
  }

  choose(selector: Selector): Choice {
    this.isUsed = true;
    if (!this.#isReadHere && this.#readHere()) this.#decide();
    const known = selector === wholeService ? this.whole : this.#choices.get(selector.key);
    if (known !== undefined) return known;
    const choice = new Choice(selector, this.options.policy);
    choice.review(this.#sources, this.options.clock.monotonicMs());
    // Clients may ask for any number of tags that do not exist.
    if (choice.tier.selection.size === 0) return choice;
    if (this.#choices.size >= choicesMax) {
      this.#choices.delete(this.#choices.keys().next().value!);
      this.version++;
    }
    this.#choices.set(selector.key, choice);
    return choice;
  }

  review(isTimed = false): void {
    this.#decide();
    this.options.onReview(isTimed);
  }

  close(): void {
    this.version++;
    this.#timer?.cancel();
    for (const unsubscribe of this.#subscriptions) unsubscribe();
  }

  #decide(): void {
    const { clock } = this.options;
    const nowMs = clock.monotonicMs();
    const choices = [this.whole, ...this.#choices.values()];
    this.version = Math.max(this.version + 1, Math.floor(clock.wallMs()));
    this.#sources = this.#readSources();
    for (const choice of choices) choice.review(this.#sources, nowMs);
    const dueMs = Math.min(...choices.map((choice) => choice.dueMs));
    this.#timer?.cancel();
    this.#timer = Number.isFinite(dueMs) ? clock.after(dueMs - nowMs, () => this.review(true)) : undefined;
    this.#report();
  }

  #readHere(): boolean {
    const { catalog, need } = this.options;
    this.#isReadHere ||= catalog.complete && need(this.need) === true;
    return this.#isReadHere;
  }

  #readSources(): readonly TierSource[] {
    const { catalog, home, label, links, policy } = this.options;
    const { need } = this;
    const isRead = this.#readHere();
    return tierPlaces({ ...policy, failover: links.map(({ name }) => name) }, home).map((place) => {
      const link = links.find(({ name }) => name === place.datacenter);
      // While our own cluster is away, our instances still run.
      if (link === undefined)
        return { ...place, catalog, isKnown: isRead, isStale: false, ageMs: 0, entry: catalog.service(label) };
      const isKnown = link.need(need) === true && isRead;
      const entry = link.hasState && isRead ? link.catalog.service(label) : undefined;
      return {
        ...place,
        catalog: link.catalog,
        isKnown,
        isStale: link.freshness !== 'live',
        ageMs: link.lostForMs,
        entry,
      };
    });
  }

  #report(): void {
    const { clock, home, label, log, policy } = this.options;
    const { ranked, tier, tiers } = this.whole;
    const before = this.#tierName;
    if (ranked.length === 0 || tierName(tier) === before) return;
    this.#tierName = tierName(tier);
    this.sinceMs = clock.wallMs();
    if (before === undefined && tier === tiers[0]) return;
    const passing = tiers.map((each) => `${tierName(each)}: ${each.passing}${each.isStale ? ' (stale)' : ''}`);
    const fields = { service: label, passing: passing.join(', '), minInstances: policy.minInstances };
    log[tier.datacenter === home.datacenter ? 'info' : 'warn'](`answering from ${tierName(tier)}`, fields);
  }
}
