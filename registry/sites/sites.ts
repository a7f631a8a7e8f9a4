// Zones and other datacenters as one process has them: a link to each datacenter that a policy or a
// client names, and a placement for each used service with a policy. DESIGN.md has the reasons.

import type { Timer } from '../../common/runtime/clock.ts';
import type { Catalog, Need } from '../catalog/catalog.ts';
import type { CatalogFeed } from '../catalog/catalog-feed.ts';
import { HostNameSets } from '../catalog/host-names.ts';
import type { Versioned } from '../catalog/selection.ts';
import { Subscribers } from '../catalog/subscribers.ts';
import { labelOfService } from '../follow/name-directory.ts';
import type { Home } from '../model/nearest-tier.ts';
import { formatPolicy, type ServicePolicy } from '../model/service-policy.ts';
import { Link, type LinkOptions } from './link.ts';
import { Placement } from './placement.ts';

/** How often the files of links are read again, and placements without instances are dropped. */
const tickMs = 10_000;
/** A placement ends when nobody has asked for a whole period. */
const idleMs = 12 * 3_600_000;
/** Beyond this, the oldest is made again at its next use. */
const placementsMax = 50_000;

export interface SitesOptions extends Omit<LinkOptions, 'layout'> {
  readonly home: Home;
  readonly catalog: Catalog;
  readonly need: CatalogFeed['need'];
  /** Of the services in use, also by the last process. Their fallbacks are followed. */
  readonly usedLabels: () => readonly string[];
}

export class Sites implements Versioned {
  /** Increases when any answer may have changed: with a policy, a datacenter, or its freshness. */
  version = 0;
  readonly home: Home;
  /** Those of all catalogs. */
  readonly hostNames = new HostNameSets(() => this.#catalogs().map(({ hostNames }) => hostNames));
  readonly #options: SitesOptions;
  readonly #links = new Map<string, Link>();
  readonly #placements = new Map<string, Placement>();
  readonly #subscribers = new Subscribers();
  /** The services that are followed for good, by datacenter. */
  readonly #kept = new Map<string, Set<string>>();
  #timers: readonly Timer[] | undefined;
  #routingVersion = 0;
  #linkStates = '';
  #isClosed = false;

  constructor(options: SitesOptions) {
    this.#options = options;
    this.home = options.home;
  }

  /** The names of the other datacenters, in order. */
  get others(): readonly string[] {
    return [...this.#options.catalog.routing.datacenters.keys()].filter((name) => this.has(name)).sort();
  }

  get hasPolicies(): boolean {
    return this.#options.catalog.routing.policies.size > 0;
  }

  /** Those that are in use. */
  get links(): ReadonlyMap<string, Link> {
    return this.#links;
  }

  get placements(): ReadonlyMap<string, Placement> {
    return this.#placements;
  }

  /** Whether this is the name of another datacenter. */
  has(name: string): boolean {
    return name !== this.home.datacenter && this.#options.catalog.routing.datacenters.has(name);
  }

  /** Connects at the first call. Undefined unless this is the name of another datacenter. */
  link(name: string): Link | undefined {
    const { catalog } = this.#options;
    const known = this.#links.get(name);
    if (known !== undefined || !this.has(name) || this.#isClosed) return known;
    const onChange = (): void => this.#linkChanged();
    const link = new Link(catalog.routing.datacenters.get(name)!, {
      ...this.#options,
      layout: catalog.layouts[0]!,
      onChange,
    });
    this.#links.set(name, link);
    this.#startTimers();
    return link;
  }

  /** Undefined if the service has no policy, or is known in none of its datacenters. */
  placement(label: string): Placement | undefined {
    const known = this.#placements.get(label);
    if (known !== undefined || this.#isClosed) return known;
    const policy = this.#options.catalog.routing.policyOf(label);
    return policy !== undefined && this.#isWanted(label, policy) ? this.#open(label, policy) : undefined;
  }

  /**
   * For a client that would get nothing: resolves within a second, when the fallbacks of the service
   * have been read. Undefined if there is nothing to wait for.
   */
  awaitFallbacks(label: string): Promise<true> | undefined {
    const { links, need } = this.#fallbacksOf(label);
    const waits = links.flatMap((link) => link.awaitFallback(need) ?? []);
    return waits.length === 0 ? undefined : Promise.all(waits).then(() => true);
  }

  /** Whether it is known what all fallbacks of the service have, if only from a stale state. */
  knowsFallbacks(label: string): boolean {
    const { links, need } = this.#fallbacksOf(label);
    return links.every((link) => link.need(need) === true);
  }

  /** Calls `listener` when the policy of the service has changed, or what it gives. */
  subscribe(label: string, listener: () => void): () => void {
    const unsubscribe = this.#subscribers.add(label, listener);
    this.placement(label);
    return unsubscribe;
  }

  /** Call this after each change of the catalog. */
  update(): void {
    const { routing } = this.#options.catalog;
    if (routing.version === this.#routingVersion || this.#isClosed) return;
    this.#routingVersion = routing.version;
    this.version++;
    this.#followRecords();
    // Connecting takes several round trips, which no client should wait for.
    for (const policy of routing.policies.values()) if (policy !== undefined) this.#linksOf(policy);
    for (const [label, placement] of [...this.#placements]) {
      const policy = routing.policyOf(label);
      if (policy !== undefined && this.#isCurrent(placement, policy)) continue;
      this.#drop(label, placement);
      if (policy !== undefined) this.#open(label, policy);
    }
    this.#linkChanged();
    for (const label of this.hasPolicies ? this.#options.usedLabels() : []) this.placement(label);
    this.#prepareKept();
    this.#subscribers.touchAll();
    this.#subscribers.callTouched();
  }

  /** See `HostRegistry.keep`. */
  keep(service: string, datacenter: string): void {
    this.#kept.set(datacenter, (this.#kept.get(datacenter) ?? new Set<string>()).add(service));
    this.#prepare(service, datacenter);
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers ?? []) timer.cancel();
    for (const [label, placement] of this.#placements) this.#drop(label, placement);
    for (const link of this.#links.values()) link.close();
  }

  #prepare(service: string, datacenter: string): void {
    const label = labelOfService(service);
    const isHere = datacenter === this.home.datacenter;
    const names = isHere ? (this.#options.catalog.routing.policyOf(label)?.failover ?? []) : [datacenter];
    for (const name of names) void this.link(name)?.need({ service, exists: true });
    if (isHere) this.placement(label);
  }

  #prepareKept(): void {
    for (const [datacenter, services] of this.#kept) for (const service of services) this.#prepare(service, datacenter);
  }

  #catalogs(): readonly Catalog[] {
    return [this.#options.catalog, ...Array.from(this.#links.values(), ({ catalog }) => catalog)];
  }

  #fallbacksOf(label: string): { readonly links: readonly Link[]; readonly need: Need } {
    const policy = this.#options.catalog.routing.policyOf(label);
    const need = this.#placements.get(label)?.need ?? { service: label, isGuess: true };
    return { links: policy === undefined ? [] : this.#linksOf(policy), need };
  }

  #linksOf({ failover }: ServicePolicy): readonly Link[] {
    return failover.flatMap((name) => this.link(name) ?? []);
  }

  /** With a policy for all services, every random name has one, and must cost no memory. */
  #isWanted(label: string, policy: ServicePolicy): boolean {
    const { catalog } = this.#options;
    if (catalog.service(label) !== undefined || catalog.routing.policies.has(label)) return true;
    if (this.#subscribers.has(label)) return true;
    return this.#linksOf(policy).some((link) => link.hasState && link.catalog.service(label) !== undefined);
  }

  #isCurrent({ options }: Placement, policy: ServicePolicy): boolean {
    const links = this.#linksOf(policy);
    const hasSameLinks = links.length === options.links.length && links.every((link, at) => link === options.links[at]);
    return hasSameLinks && formatPolicy(policy) === formatPolicy(options.policy);
  }

  #open(label: string, policy: ServicePolicy): Placement {
    if (this.#placements.size >= placementsMax) this.#drop(...this.#placements.entries().next().value!);
    const onReview = (isTimed: boolean): void => {
      this.#subscribers.touch(label);
      this.#subscribers.callTouched();
      if (isTimed) this.#options.onChange();
    };
    const placement = new Placement({ ...this.#options, label, policy, links: this.#linksOf(policy), onReview });
    this.#placements.set(label, placement);
    this.#startTimers();
    return placement;
  }

  #drop(label: string, placement: Placement): void {
    placement.close();
    this.#placements.delete(label);
  }

  #followRecords(): void {
    for (const [name, link] of this.#links) {
      const record = this.#options.catalog.routing.datacenters.get(name);
      if (record === undefined) {
        link.close();
        this.#links.delete(name);
      } else {
        link.follow(record);
      }
    }
  }

  #linkChanged(): void {
    const states = Array.from(this.#links.values(), ({ name, freshness }) => `${name} ${freshness}`).join();
    if (states !== this.#linkStates) {
      this.#linkStates = states;
      this.version++;
      for (const placement of this.#placements.values()) placement.review();
    }
    this.#options.onChange();
  }

  #startTimers(): void {
    const { clock } = this.#options;
    this.#timers ??= [clock.every(tickMs, () => this.#tick()), clock.every(idleMs, () => this.#dropIdle())];
  }

  #tick(): void {
    this.#followRecords();
    for (const [label, placement] of this.#placements) {
      if (!this.#isWanted(label, placement.options.policy)) this.#drop(label, placement);
    }
    this.#prepareKept();
    this.#linkChanged();
  }

  /** Cached answers do not count as a use, so the new version has them made again. */
  #dropIdle(): void {
    for (const [label, placement] of this.#placements) {
      if (!placement.isUsed && !this.#subscribers.has(label)) this.#drop(label, placement);
      placement.isUsed = false;
    }
    this.version++;
    this.#options.onChange();
  }
}
