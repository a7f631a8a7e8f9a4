// The one place that answers "which instances does a client get?". It finds the places that a
// question concerns; choice.ts ranks what they have, and resolution.ts says whether that is certain.
// `resolve` is synchronous and writes nothing. A question counts as a use, and a subscription as a
// use that lasts, so the questions decide what a host follows.

import type { Timer } from '../../common/runtime/clock.ts';
import { HostNameSets } from '../catalog/host-names.ts';
import type { RulesTable } from '../catalog/rules-table.ts';
import type { Versioned } from '../catalog/selection.ts';
import type { Need, Source, Topic } from '../catalog/source.ts';
import type { Instance } from '../records/instances/instance.ts';
import { instanceLabel, labelOfService } from '../records/names/dns-label.ts';
import type { Home } from '../records/routing/nearest-tier.ts';
import { unaliased } from '../records/routing/service-alias.ts';
import { policyDefaults } from '../records/routing/service-policy.ts';
import { Choice, stateOf, type TierSource } from './choice.ts';
import type { Placement } from './placement.ts';
import { Placements, type PlacementsOptions } from './placements.ts';
import {
  blockedBy,
  type Known,
  type Listing,
  type Pending,
  type Query,
  type Resolution,
  resolutionOf,
  settled,
  type Unavailable,
} from './resolution.ts';
import { type Selector, spelled, wholeService } from './selector.ts';

const sweepMs = 10_000;
/** A cached answer is no question, so none is valid for longer. Subscriptions linger for longer. */
const cachedMsMax = 5 * 60_000;
/** A name exists for one or two such periods after its last instance has left. */
const departedMs = 10 * 60_000;
/** A placement ends when nobody has asked for a whole period. */
const idleMs = 12 * 3_600_000;

export interface ResolverOptions extends PlacementsOptions {
  /** The services in use, also by the last process. Their fallbacks are followed. */
  readonly usedServices?: () => readonly string[];
  /** The node that this process runs on. */
  readonly node?: string | undefined;
}

/** A subscription to a service in one datacenter, which need not exist yet. */
interface Watch {
  readonly service: string;
  readonly datacenter: string;
  readonly listener: () => void;
  source: Source | undefined;
  ends: readonly (() => void)[];
}

export class Resolver implements Versioned {
  /** Increases when any answer may have changed: with a policy, a rule, a datacenter, or its freshness. */
  version = 0;
  readonly home: Home;
  /** Empty if it is not known. */
  readonly node: string;
  /** The host names in the catalogs of all datacenters. */
  readonly hostNames = new HostNameSets(() => this.#all().map(({ catalog }) => catalog.hostNames));
  readonly #options: ResolverOptions;
  readonly #own: Source;
  readonly #placements: Placements;
  readonly #watches = new Set<Watch>();
  #timers: readonly Timer[] = [];
  /** The revisions of our cluster and of the others when one of our aliases or shares of zero last changed. */
  #answersChange = { own: 0, remote: new Map<string, number>() };
  #routingVersion = 0;
  #states = '';
  #isClosed = false;

  constructor(options: ResolverOptions) {
    this.#options = options;
    this.#own = options.sources.home;
    this.home = { datacenter: this.#own.name, zone: options.zone };
    this.node = options.node ?? '';
    this.#placements = new Placements(options);
  }

  /** The state of our own datacenter, for operators. Answers do not follow from it. */
  get status(): Pick<Source, 'name' | 'catalog' | 'freshness' | 'lostForMs' | 'problem' | 'ageMs' | 'confirm'> {
    return this.#own;
  }

  /** The traffic rules of our own cluster, which also apply to the instances of others. */
  get rules(): Pick<RulesTable, 'of' | 'own' | 'splitOf'> {
    return this.#own.catalog.routing.rules;
  }

  /** The names of the other datacenters, in order. */
  get others(): readonly string[] {
    return [...this.#own.catalog.routing.datacenters.keys()].filter((name) => this.isOther(name)).sort();
  }

  /** The other datacenters that are in use. */
  get remotes(): ReadonlyMap<string, Resolver['status']> {
    return this.#options.sources.remotes;
  }

  get placements(): ReadonlyMap<string, Placement> {
    return this.#placements.byLabel;
  }

  /** Whether this is the name of another datacenter. */
  isOther(name: string): boolean {
    return name !== this.home.datacenter && this.#own.catalog.routing.datacenters.has(name);
  }

  /** The service that a name leads to. The aliases of our own cluster apply in all datacenters. */
  serviceOf(name: string): string {
    return unaliased(this.#own.catalog.routing.aliases, name);
  }

  /** The instance as it is now; undefined if it is no longer registered. This does not count as a use. */
  present(instance: Instance): Instance | undefined {
    const source = instance.datacenter === undefined ? this.#own : this.remotes.get(instance.datacenter);
    const entry = source?.catalog.service(labelOfService(instance.service));
    for (const { instance: now } of entry?.byId(instanceLabel(instance)).members() ?? []) {
      if (now.slot === instance.slot) return now;
    }
    return undefined;
  }

  /** Without `mayWait`, the answer is never pending. */
  resolve(query: Query, mayWait: false): Known | Unavailable;
  resolve(query: Query, mayWait?: boolean): Resolution;
  resolve(query: Query, mayWait = true): Resolution {
    const service = this.serviceOf(query.service);
    const label = labelOfService(service);
    const name = service === query.service ? (query.givenName ?? service) : service;
    const selector = spelled(query.selector ?? wholeService, name, label);
    const datacenter = this.#pinnedTo(query);
    if (datacenter !== undefined && query.failover !== undefined) {
      return this.#resolveInOrder({ service, selector }, [datacenter, ...query.failover], mayWait);
    }
    const placement = datacenter === undefined ? this.#placements.of(service, label) : undefined;
    if (placement !== undefined) return resolutionOf(placement.choose(selector), mayWait, placement);
    const policy = this.#placements.policyOf(label);
    let places: readonly TierSource[];
    if (datacenter === undefined) {
      places = this.#placements.placesOf(service, label, policy);
    } else {
      const source = this.#sourceOf(datacenter);
      if (source === undefined) return this.#withoutSource(datacenter, mayWait);
      places = [{ source, zone: undefined, isHome: source === this.#own, need: { service } }];
    }
    const states = places.map((place) => stateOf(place, label, this.rules.splitOf(label)));
    return resolutionOf(new Choice(selector, policy).review(states, 0), mayWait);
  }

  /** Like `resolve`, but waits while the answer is pending. */
  settle(query: Query): Promise<Known | Unavailable> {
    return settled((mayWait) => this.resolve(query, mayWait));
  }

  /** The catalog of a datacenter, if it has what is needed. */
  list(need: Need, datacenter: string | undefined, mayWait: false): Listing | Unavailable;
  list(need: Need, datacenter?: string, mayWait?: boolean): Listing | Pending | Unavailable;
  list(need: Need, datacenter = this.home.datacenter, mayWait = true): Listing | Pending | Unavailable {
    const source = this.#sourceOf(datacenter);
    if (source === undefined) return this.#withoutSource(datacenter, mayWait);
    const obstacle = source.obstacleTo(need);
    if (obstacle !== undefined) return blockedBy([obstacle], mayWait);
    return { kind: 'found', catalog: source.catalogFor?.(need) ?? source.catalog, source };
  }

  /**
   * A number that grows whenever the answer changes. For a named datacenter it follows the revisions of that
   * cluster. The revisions of several clusters have no order, so otherwise it is this process's own.
   */
  indexOf(query: Query): number {
    const datacenter = this.#pinnedTo(query);
    const indexOf = (service: string): number => {
      const label = labelOfService(service);
      if (datacenter === undefined)
        return this.#placements.of(service, label, true)?.version ?? this.#placements.absentVersion;
      return this.indexIn(datacenter, this.#sourceOf(datacenter)?.catalog.serviceRevision(label) ?? 0);
    };
    return Math.max(...this.namesOf(query).map(indexOf));
  }

  /**
   * The index for the revision of a service in a datacenter. Our aliases and splits apply there too, but change
   * none of its revisions. So each change of one counts as a change of all its services, and raises all later indexes.
   */
  indexIn(datacenter: string, revision: number): number {
    const source = this.#sourceOf(datacenter);
    if (source === undefined || source === this.#own) return revision;
    const { own, remote } = this.#answersChange;
    // A cluster that was restored has smaller revisions again.
    return own + Math.max(revision, Math.min(remote.get(datacenter) ?? 0, source.catalog.revision));
  }

  /** The names whose changes concern a question: its own, and for an alias also that of the service. */
  namesOf({ service }: Query): readonly string[] {
    const target = this.serviceOf(service);
    return target === service ? [service] : [service, target];
  }

  /**
   * Has the service followed wherever the answer may come from, and calls `listener` when the index
   * may have grown, until the result is called. Throws a `SubscriberLimitError`.
   */
  subscribe(query: Query, listener: () => void): () => void {
    const ends: (() => void)[] = [];
    const endAll = (): void => {
      for (const end of ends.splice(0)) end();
    };
    try {
      for (const service of this.namesOf(query)) ends.push(this.#subscribe(service, this.#pinnedTo(query), listener));
    } catch (error) {
      endAll();
      throw error;
    }
    return endAll;
  }

  #subscribe(service: string, datacenter: string | undefined, listener: () => void): () => void {
    if (datacenter === undefined) return this.#placements.subscribe(service, listener);
    const watch: Watch = { service, datacenter, listener, source: undefined, ends: [] };
    this.#attach(watch, this.#sourceOf(datacenter));
    this.#watches.add(watch);
    return () => {
      if (this.#watches.delete(watch)) this.#attach(watch, undefined);
    };
  }

  /** Has a part of our own datacenter followed until the result is called. */
  follow(topic: Topic): () => void {
    return this.#own.subscribe(topic);
  }

  /** For a process that runs for long. */
  start(): void {
    const { clock } = this.#options;
    this.#timers = [
      clock.every(sweepMs, () => this.#placements.sweep(false)),
      clock.every(cachedMsMax, () => this.outdate()),
      clock.every(departedMs, () => {
        for (const { catalog } of this.#all()) catalog.departures.endPeriod();
      }),
      clock.every(idleMs, () => this.#placements.sweep(true)),
    ];
  }

  /** No cached answer may be used any more. */
  outdate(): void {
    this.version++;
    this.#options.onChange();
  }

  /** Call this after each change of a datacenter. */
  update(): void {
    if (this.#isClosed) return;
    const { routing } = this.#own.catalog;
    if (routing.version !== this.#routingVersion) {
      this.#routingVersion = routing.version;
      this.version++;
      this.#followRouting();
    }
    let states = '';
    for (const { catalog, freshness, name } of this.#all()) states += `${name} ${freshness} ${catalog.complete},`;
    if (states === this.#states) return;
    this.#states = states;
    this.version++;
    for (const placement of [...this.placements.values()]) placement.review();
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers) timer.cancel();
    this.#placements.close();
  }

  /** It has no history, so it goes back at once. */
  #resolveInOrder(
    { selector, service }: { readonly service: string; readonly selector: Selector },
    datacenters: readonly string[],
    mayWait: boolean,
  ): Resolution {
    const [label, { needsNodes }] = [labelOfService(service), selector];
    const [first, ...others] = datacenters.map((name) => this.#sourceOf(name));
    if (first === undefined) return this.#withoutSource(datacenters[0]!, mayWait);
    const sources = [first, ...others.filter((source) => source !== undefined)];
    const fallback = { service, exists: first.catalog.service(label) !== undefined, isFallback: true };
    const states = sources.map((source) => {
      const need = source === first ? { service } : fallback;
      const place = { source, zone: undefined, isHome: source === this.#own, need, needsNodes };
      return stateOf(place, label, this.rules.splitOf(label));
    });
    const choice = new Choice(selector, policyDefaults).review(states, 0);
    const isOwnMatter = choice.tier === choice.tiers[0] && choice.isEnough && !needsNodes;
    const catalogs = {
      get version(): number {
        return sources.reduce((sum, { catalog }) => sum + catalog.version, 0);
      },
    };
    return resolutionOf(choice, mayWait, isOwnMatter ? undefined : catalogs);
  }

  #all(): readonly Source[] {
    return [this.#own, ...this.#options.sources.remotes.values()];
  }

  /** Undefined if the policy chooses the datacenter. */
  #pinnedTo({ datacenter, selector }: Query): string | undefined {
    return datacenter ?? (selector?.isPinned ? this.home.datacenter : undefined);
  }

  #sourceOf(datacenter: string): Source | undefined {
    return datacenter === this.home.datacenter ? this.#own : this.#options.sources.remote(datacenter);
  }

  /** Only our own registry says which datacenters there are. */
  #withoutSource(datacenter: string, mayWait: boolean): Pending | Unavailable {
    return blockedBy([this.#own.obstacleTo('routing') ?? { cause: 'unknown', datacenter }], mayWait);
  }

  #followRouting(): void {
    const { answersRevision } = this.#own.catalog.routing;
    const hasNewAnswers = answersRevision !== this.#answersChange.own;
    if (hasNewAnswers) {
      const remote = new Map(this.#all().map(({ catalog, name }) => [name, catalog.revision]));
      this.#answersChange = { own: answersRevision, remote };
    }
    this.#placements.reconsider();
    const hasPolicies = this.#own.catalog.routing.policies.size > 0;
    for (const service of (hasPolicies && this.#options.usedServices?.()) || []) {
      this.#placements.of(service, labelOfService(service));
    }
    for (const watch of [...this.#watches]) {
      if (!this.#watches.has(watch)) continue;
      const source = this.#sourceOf(watch.datacenter);
      if (source !== watch.source) this.#attach(watch, source);
      else if (!hasNewAnswers) continue;
      watch.listener();
    }
  }

  #attach(watch: Watch, source: Source | undefined): void {
    const { listener, service } = watch;
    for (const end of watch.ends) end();
    watch.source = source;
    watch.ends =
      source === undefined
        ? []
        : [source.catalog.changes.subscribe(labelOfService(service), listener), source.subscribe({ service })];
  }
}
