// The registry for clients of the agent's HTTP API. An agent reads it only once somebody asks:
// many hosts only register, and each reader costs the cluster a watch. Without permission to read,
// or without a cluster, clients get the reason, and the agent goes on registering.

import type { Clock } from '../common/runtime/clock.ts';
import type { RegistryView } from '../dashboard/dashboard.ts';
import type { Catalog } from '../registry/catalog/catalog.ts';
import type { CatalogFeed, Freshness } from '../registry/catalog/catalog-feed.ts';
import type { HostRegistry } from '../registry/host-registry.ts';
import { Refusal } from './api/refusal.ts';
import type { WrittenChanges } from './sync/written-changes.ts';

/** How long the first requests wait for the registry. */
const loadWaitMs = 3000;
/** How long a request waits for earlier changes of this agent. */
const ownWaitMs = 1000;

export class RegistryReader implements RegistryView {
  readonly #clock: Clock;
  readonly catalog: Catalog;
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
    this.#feed = registry.feed;
    registry.onChange(() => this.#changed());
  }

  /** For how long the cluster has been unavailable; 0 while it is not. */
  get lostForMs(): number {
    return this.#feed.lostForMs;
  }

  get freshness(): Freshness {
    return this.#feed.freshness;
  }

  get problem(): string | undefined {
    return this.#feed.problem;
  }

  follow(onChange: () => void): () => void {
    this.#registry.read();
    this.#followers.add(onChange);
    return () => this.#followers.delete(onChange);
  }

  /** Answers will include these changes. */
  include(own: WrittenChanges): void {
    this.#own = own;
  }

  /** Whether the catalog is in sync with the cluster and has the changes of this agent. */
  get isCurrent(): boolean {
    return this.lostForMs === 0 && this.#hasOwn();
  }

  /**
   * Rejects with a Refusal if the registry cannot be read, or not yet. Waits a moment for changes
   * of this agent, so that its clients read their own writes.
   */
  async current(): Promise<Catalog> {
    this.#registry.read();
    if (!this.catalog.complete && this.#feed.problem === undefined) await this.#changes(loadWaitMs);
    if (!this.#hasOwn()) await this.#awaitOwn();
    if (this.catalog.complete && this.#feed.freshness !== 'expired') return this.catalog;
    const reason = this.#feed.problem ?? 'it has not arrived yet';
    const advice = /permission denied/.test(reason) ? '; "rollcall auth setup" lets every agent read it' : '';
    throw new Refusal(500, `the agent cannot read the registry: ${reason}${advice}`);
  }

  /** Resolves when the catalog has this revision of the store, or after `waitMs`. */
  async reached(revision: number, waitMs: number): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + waitMs;
    for (let leftMs = waitMs; this.catalog.revision < revision && leftMs > 0; ) {
      await this.#changes(leftMs);
      leftMs = deadlineMs - this.#clock.monotonicMs();
    }
  }

  #hasOwn(): boolean {
    const own = this.#own;
    return own === undefined || (!own.isPending && this.catalog.revision >= own.revision);
  }

  async #awaitOwn(): Promise<void> {
    const own = this.#own!;
    const { latest } = own;
    const deadlineMs = this.#clock.monotonicMs() + ownWaitMs;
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
    if (this.lostForMs === 0) await this.reached(own.revision, deadlineMs - this.#clock.monotonicMs());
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
