// The registry for clients of the agent's HTTP API. An agent reads it only once somebody asks:
// many hosts only register, and each reader costs the cluster a watch. Without permission to read,
// or without a cluster, clients get the reason, and the agent goes on registering.

import type { Clock } from '../common/runtime/clock.ts';
import type { RegistryView } from '../dashboard/dashboard.ts';
import type { Catalog, Need } from '../registry/catalog/catalog.ts';
import type { CatalogFeed, Freshness } from '../registry/catalog/catalog-feed.ts';
import type { HostRegistry } from '../registry/host-registry.ts';
import type { Sites } from '../registry/sites/sites.ts';
import { Refusal } from './api/refusal.ts';
import type { WrittenChanges } from './sync/written-changes.ts';

/** How long the first requests wait for the registry. */
const loadWaitMs = 3000;
/** How long a request waits for earlier changes of this agent. */
const ownWaitMs = 1000;

export class RegistryReader implements RegistryView {
  readonly #clock: Clock;
  readonly catalog: Catalog;
  readonly sites: Sites;
  readonly #registry: HostRegistry;
  readonly #feed: CatalogFeed;
  /** Requests that wait for the registry to be read, or for the reason why it cannot be. */
  readonly #waiting = new Set<() => void>();
  /** Dashboards that are open. */
  readonly #followers = new Set<() => void>();
  /** The changes of this agent; undefined until it registers. */
  #own: WrittenChanges | undefined;

  constructor(registry: HostRegistry, clock: Clock) {
    this.#clock = clock;
    this.#registry = registry;
    this.catalog = registry.catalog;
    this.sites = registry.sites;
    this.#feed = registry.feed;
    registry.onChange(() => this.#changed());
  }

  /** For how long the cluster has been unavailable; 0 while it is not. */
  get lostForMs(): number {
    return this.#feed.lostForMs;
  }

  get freshness(): Freshness {
    return this.#feed.follower?.isWhole === false ? 'loading' : this.#feed.freshness;
  }

  get problem(): string | undefined {
    return this.#feed.problem;
  }

  follow(onChange: () => void): () => void {
    this.#registry.read();
    this.#followers.add(onChange);
    const release = this.#feed.follower?.holdWhole();
    return () => this.#followers.delete(onChange) && release?.();
  }

  /** Answers will include these changes. */
  include(own: WrittenChanges): void {
    this.#own = own;
  }

  /** Whether the catalog is in sync with the cluster and has the changes of this agent. */
  get isCurrent(): boolean {
    return this.lostForMs === 0 && this.#hasOwn('everything');
  }

  /**
   * Rejects with a Refusal if the registry cannot be read, or not yet. Waits a moment for changes
   * of this agent, so that its clients read their own writes.
   */
  async current(need: Need = 'everything'): Promise<Catalog> {
    this.#registry.read();
    // So that the first read is the right one.
    if (need === 'everything') void this.#feed.need(need);
    if (!this.catalog.complete && this.#feed.problem === undefined) await this.#changes(loadWaitMs);
    const deadlineMs = this.#clock.monotonicMs() + ownWaitMs;
    if (this.#own?.isPending === true) await this.#ownWritten();
    const isMet = this.#feed.follower === undefined || (await this.#read(need));
    if (this.lostForMs === 0 && !this.#hasOwn(need)) await this.#until(() => this.#hasOwn(need, false), deadlineMs);
    if (isMet && this.catalog.complete && this.#feed.freshness !== 'expired') return this.catalog;
    const reason = this.#feed.problem ?? 'it has not arrived yet';
    const advice = /permission denied/.test(reason) ? '; "rollcall auth setup" lets every agent read it' : '';
    throw new Refusal(500, `the agent cannot read the registry: ${reason}${advice}`);
  }

  /** Their names; none if the registry cannot be read. */
  async otherDatacenters(): Promise<readonly string[]> {
    this.#registry.read();
    if (!this.catalog.complete && this.#feed.problem === undefined) await this.#changes(loadWaitMs);
    return this.sites.others;
  }

  /** Resolves when the catalog has this revision of the store, or after `waitMs`. */
  reached(revision: number, waitMs: number): Promise<void> {
    return this.#until(() => this.catalog.revision >= revision, this.#clock.monotonicMs() + waitMs);
  }

  async #until(isDone: () => boolean, deadlineMs: number): Promise<void> {
    while (!isDone() && this.#clock.monotonicMs() < deadlineMs)
      await this.#changes(deadlineMs - this.#clock.monotonicMs());
  }

  /** Instances are shown with their nodes, but can do without. */
  async #read(need: Need): Promise<boolean> {
    if (typeof need === 'string') return this.#feed.need(need);
    const exists = (this.#own?.revisionOf(need.service) ?? 0) > 0;
    const [isMet] = await Promise.all([this.#feed.need({ ...need, exists }), this.#feed.need('nodes')]);
    return isMet;
  }

  #hasOwn(need: Need, countsPending = true): boolean {
    const own = this.#own;
    if (own === undefined) return true;
    if (countsPending && own.isPending) return false;
    const { follower } = this.#feed;
    if (follower?.isWhole !== false) return this.catalog.revision >= own.revision;
    // The revision of a part stands still while other services change.
    if (typeof need === 'string') return need !== 'everything' || this.catalog.revision >= own.revision;
    return (follower.revisionOf(need.service) ?? 0) >= own.revisionOf(need.service);
  }

  async #ownWritten(): Promise<void> {
    const own = this.#own!;
    const { latest } = own;
    await new Promise<void>((resolve) => {
      const look = (): void => {
        if (!own.includes(latest)) return;
        end();
      };
      const end = (): void => {
        timer.cancel();
        forget();
        resolve();
      };
      const timer = this.#clock.after(ownWaitMs, end);
      const forget = own.onPass(look);
      look();
    });
  }

  /** Resolves when the registry has been read or changed, or after `waitMs`. */
  #changes(waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        timer.cancel();
        this.#waiting.delete(done);
        resolve();
      };
      const timer = this.#clock.after(waitMs, done);
      this.#waiting.add(done);
    });
  }

  #changed(): void {
    for (const follower of this.#followers) follower();
    if (this.#waiting.size === 0 || (!this.catalog.complete && this.#feed.problem === undefined)) return;
    for (const done of this.#waiting) done();
  }
}
