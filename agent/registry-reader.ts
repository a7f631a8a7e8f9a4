// The registry for clients of the agent's HTTP API. An agent reads it only once somebody asks:
// many hosts only register, and each reader costs the cluster a watch. Without permission to read,
// or without a cluster, clients get the reason, and the agent goes on registering.

import type { Clock } from '../common/runtime/clock.ts';
import { type Changes, waitUntil } from '../common/runtime/wait.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import type { RegistryView } from '../dashboard/dashboard.ts';
import type { Catalog } from '../registry/catalog/catalog.ts';
import type { Freshness, Need, ServiceNeed } from '../registry/catalog/source.ts';
import type { HostRegistry } from '../registry/host-registry.ts';
import type { RecordChanges } from '../registry/publish/desired-record.ts';
import type { WrittenChanges } from '../registry/publish/written-changes.ts';
import { labelOfService } from '../registry/records/names/dns-label.ts';
import { type Listing, settled, type Unavailable } from '../registry/resolve/resolution.ts';
import type { Resolver } from '../registry/resolve/resolver.ts';
import { refusalFor } from './requests/other-datacenters.ts';
import { refuseUnconfirmed } from './requests/read-age.ts';

/** How long a request waits for earlier changes of this agent. */
const ownWaitMs = 1000;
/** For how long the lists of all services wait for the first registration of this agent. */
const startWaitMs = 3000;

/** The names of the services that the agent wants registered; undefined until it has read its sources. */
export type ExpectedServices = () => readonly string[] | undefined;

export class RegistryReader implements RegistryView {
  readonly #clock: Clock;
  readonly catalog: Catalog;
  readonly resolver: Resolver;
  readonly usage: HostRegistry['usage'];
  readonly directClients: HostRegistry['directClients'];
  readonly hostAddresses: HostRegistry['hostAddresses'];
  readonly access: HostRegistry['access'];
  readonly foreignLayouts: HostRegistry['foreignLayouts'];
  readonly #registry: HostRegistry;
  /** The changes of this agent; undefined until it registers. */
  #own: WrittenChanges | undefined;
  #expected: ExpectedServices = () => [];
  #startDeadlineMs: number | undefined;

  constructor(registry: HostRegistry, clock: Clock) {
    this.#clock = clock;
    this.#registry = registry;
    this.resolver = registry.resolver;
    this.usage = registry.usage;
    this.directClients = registry.directClients;
    this.hostAddresses = (lookup) => registry.hostAddresses(lookup);
    this.access = registry.access;
    this.foreignLayouts = registry.foreignLayouts;
    this.catalog = registry.resolver.status.catalog;
  }

  /** For how long the cluster has been unavailable; 0 while it is not. */
  get lostForMs(): number {
    return this.resolver.status.lostForMs;
  }

  /** For the dashboard, which shows everything, or during an outage what this host knows. */
  get freshness(): Freshness {
    const { freshness } = this.resolver.status;
    return this.#registry.isWhole || freshness === 'stale' ? freshness : 'loading';
  }

  get isWhole(): boolean {
    return this.#registry.isWhole;
  }

  get problem(): string | undefined {
    return this.resolver.status.problem;
  }

  follow(onChange: () => void): () => void {
    this.#registry.read();
    const ends = [this.resolver.follow('everything'), this.#registry.onChange(() => onChange())];
    return () => {
      // A page that is reloaded must not read everything again.
      this.resolver.list('everything', undefined, false);
      for (const end of ends) end();
    };
  }

  /** Reports each change of an answer or of its freshness, until the result is called. */
  onChange(listener: () => void): () => void {
    return this.#registry.onChange(listener);
  }

  /** Answers will include these changes, and deny no service that is on its way into the registry. */
  include(own: WrittenChanges, expected: ExpectedServices): void {
    this.#own = own;
    this.#expected = expected;
    this.#registry.doubtWhile(
      (label) =>
        !(own.hasBegun && this.#hasOwn({ service: label })) &&
        (expected()?.some((name) => labelOfService(name) === label) ?? true) &&
        !this.#hasOwnInstance(label),
    );
  }

  /** Whether the agent is starting, and the catalog lacks its node or one of its services. It must be whole. */
  get lacksOwn(): boolean {
    if (this.#own === undefined || this.#own.hasBegun) return false;
    const isListed = this.catalog.node(this.resolver.node) !== undefined;
    return this.#expected()?.some((name) => !isListed || !this.#hasOwnInstance(labelOfService(name))) ?? true;
  }

  /** The agent wants these records in the cluster. Without it, answers go by their health. */
  setOwn(records: RecordChanges): void {
    this.#registry.setOwn(records);
  }

  /** Whether the catalog is in sync with the cluster and has the changes of this agent. */
  get isCurrent(): boolean {
    return this.lostForMs === 0 && this.#own?.isPending !== true && this.#hasOwn('everything');
  }

  /** Starts reading, and waits a moment for changes of this agent, so that its clients read their own writes. */
  async ownChanges(need: Need): Promise<void> {
    this.#registry.read();
    // So that the first read is the right one.
    if (need === 'everything') this.resolver.list(need, undefined, false);
    if (need === 'routing') return;
    if (this.resolver.status.freshness === 'loading') await this.#listed('routing');
    if (need === 'everything' && this.#own?.hasBegun === false) await this.#firstRegistration();
    const deadlineMs = this.#clock.monotonicMs() + ownWaitMs;
    if (this.#own?.isPending === true) await this.#written(this.#own);
    if (this.lostForMs > 0 || this.#hasOwn(need)) return;
    // The keeper's lists may not have a service that was just registered.
    await this.#listed(isService(need) ? { ...need, exists: true } : need);
    await this.when(() => this.#hasOwn(need), deadlineMs - this.#clock.monotonicMs());
  }

  /** Rejects with a Refusal if the registry cannot be read, or not yet. */
  async current(need: Need = 'everything'): Promise<Catalog> {
    await this.ownChanges(need);
    const listing = await this.#listed(need);
    if (listing.kind === 'unavailable') throw refusalFor(listing.obstacle, this.resolver);
    return listing.catalog;
  }

  /** Like `current`, with every change that has been acknowledged. */
  async confirmed(need: Need): Promise<Catalog> {
    await this.current(need);
    await this.resolver.status.confirm().catch(refuseUnconfirmed);
    return this.current(need);
  }

  /** Their names; none if the registry cannot be read. */
  async otherDatacenters(): Promise<readonly string[]> {
    this.#registry.read();
    await this.#listed('routing');
    return this.resolver.others;
  }

  /** The cluster of another datacenter. Rejects with a Refusal. */
  async remote(datacenter: string): Promise<Service> {
    const { datacenters } = this.#registry;
    await this.otherDatacenters();
    const client = datacenters.remote(datacenter) && datacenters.links.get(datacenter)?.client;
    if (typeof client === 'object') return client;
    throw refusalFor(
      { cause: client === undefined ? 'unknown' : 'unread', datacenter, problem: client },
      this.resolver,
    );
  }

  /** Resolves when the catalog has this revision of the store, or after `waitMs`. */
  reached(revision: number, waitMs: number): Promise<void> {
    return this.when(() => this.catalog.revision >= revision, waitMs);
  }

  /** Resolves when a change of the registry has made `isDone` true, or after `waitMs`. */
  async when(isDone: () => boolean, waitMs: number): Promise<void> {
    // It looks when the registry has applied the whole change.
    const changes: Changes = (look) => this.#registry.onChange(() => queueMicrotask(look));
    if (waitMs > 0) await waitUntil(this.#clock, { isMet: isDone, changes, timeoutMs: waitMs });
  }

  #listed(need: Need): Promise<Listing | Unavailable> {
    return settled((mayWait) => this.resolver.list(need, undefined, mayWait));
  }

  /** All requests share one deadline, because the cluster may never take the registration. */
  async #firstRegistration(): Promise<void> {
    await this.#listed('everything');
    if (this.lostForMs > 0) return;
    this.#startDeadlineMs ??= this.#clock.monotonicMs() + startWaitMs;
    await this.when(() => !this.lacksOwn, this.#startDeadlineMs - this.#clock.monotonicMs());
  }

  #hasOwnInstance(label: string): boolean {
    const members = this.catalog.service(label)?.whole().members() ?? [];
    return Iterator.from(members).some(({ instance }) => instance.node === this.resolver.node);
  }

  #hasOwn(need: Need): boolean {
    const own = this.#own;
    if (own === undefined) return true;
    if (this.#registry.isWhole || need === 'everything') return this.catalog.revision >= own.revision;
    // The revision of a part stands still while other services change.
    return !isService(need) || this.#registry.revisionOf(need.service) >= own.revisionOf(need.service);
  }

  async #written(own: WrittenChanges): Promise<void> {
    const { latest } = own;
    await waitUntil(this.#clock, { isMet: () => own.includes(latest), changes: own.onPass, timeoutMs: ownWaitMs });
  }
}

function isService(need: Need): need is ServiceNeed {
  return typeof need !== 'string' && 'service' in need;
}
