// Keeps a catalog in sync with the cluster, and reports how current it is: loading, live, stale
// while the cluster is unavailable, and expired if that lasts too long. One mirror per key layout
// reads the data. If the cluster is unavailable from the start, the copy that an earlier process
// saved is the last known state. DNS, proxy and agent use it; each decides what it answers in which
// state.

import type { Service } from '../../common/api/generated/service.ts';
import { createMirror, type Mirror, type MirrorOptions, type MirrorState } from '../../common/client/mirror.ts';
import { Pace } from '../../common/client/pace.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { Follower } from '../follow/follower.ts';
import type { Keeper } from '../keeper/keeper.ts';
import { formatKey, formatRefusal } from '../model/key-format.ts';
import type { KeyLayout } from '../model/key-layout.ts';
import type { Catalog, Need } from './catalog.ts';
import type { HostAddresses } from './host-addresses.ts';
import type { ReaderPresence } from './reader-presence.ts';
import type { RegistryCopy } from './registry-copy.ts';
import { decisionMaxMs } from './silent-instances.ts';
import { SlicedLoads } from './sliced-loads.ts';

/**
 * How current the catalog is. `loading`: not complete yet. `live`: in sync with the cluster.
 * `stale`: the cluster is unavailable, and this is the last known state. `expired`: it has been
 * unavailable for too long.
 */
export type Freshness = 'loading' | 'live' | 'stale' | 'expired';

export interface CatalogFeedOptions {
  readonly service: Service;
  readonly catalog: Catalog;
  /** Which part of our own layout to read; default: `all`. */
  readonly follow?: 'all' | 'used' | 'auto' | undefined;
  /** Resolves the host names in the catalog; left out if nobody needs their addresses. */
  readonly hosts?: HostAddresses;
  /** How long the last known state may be used while the cluster is unavailable. */
  readonly staleForMs: number;
  /** Saves the registry for the next process, and has what the last one saved. */
  readonly copy?: Pick<RegistryCopy, 'read' | 'keep' | 'usedLabels'> | undefined;
  /** This process's candidacy for the keeper of the registry. */
  readonly keeper?: Pick<Keeper, 'see'>;
  /** Confirms that drained instances are no longer returned. */
  readonly presence?: Pick<ReaderPresence, 'changed'>;
  /** Called after every change of the catalog or its freshness. */
  readonly onChange?: () => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** How long a starting process waits for the cluster before it uses the saved copy. */
const loadMsMax = 1_000;
const noSilentInstances = { hasKeeper: true, undecidedCount: 0 };

export class CatalogFeed {
  readonly #options: CatalogFeedOptions;
  readonly #loads: SlicedLoads;
  readonly #mirrors: Pick<Mirror, 'close'>[] = [];
  /** Undefined if the catalog always has everything. */
  follower: Follower | undefined;
  readonly #states = new Map<KeyLayout, MirrorState>();
  #freshness: Freshness = 'loading';
  #expiry: Timer | undefined;
  #problem: string | undefined;
  #lostAtMs: number | undefined;
  /** Runs until the registry has been read, or its copy. */
  #patience: Timer | undefined;
  #isReadingCopy = false;
  #isClosed = false;
  /** Undefined until the registry has been read. */
  #hasKeeper: boolean | undefined;
  /** The version of the marks of drained instances that was confirmed. */
  #drains = 0;
  /** Runs while there are instances about which the keeper has not decided yet. */
  #decision: Timer | undefined;

  constructor(options: CatalogFeedOptions) {
    this.#options = options;
    this.#loads = new SlicedLoads(options.clock);
  }

  get catalog(): Catalog {
    return this.#options.catalog;
  }

  /** The catalog is taking in a large snapshot. */
  get isLoading(): boolean {
    return this.#loads.isLoading;
  }

  get freshness(): Freshness {
    return this.#freshness;
  }

  /**
   * Why the registry cannot be read at the moment; undefined while it can, or while its copy is
   * read.
   */
  get problem(): string | undefined {
    return this.#isReadingCopy ? undefined : this.#problem;
  }

  /** For how long the catalog has not been in sync with the cluster; 0 while it is. */
  get lostForMs(): number {
    return this.#lostAtMs === undefined ? 0 : this.#options.clock.monotonicMs() - this.#lostAtMs;
  }

  /**
   * Whether the catalog has what an answer needs, or a promise of that while it is being read. That
   * says nothing about its freshness.
   */
  need(need: Need): boolean | Promise<boolean> {
    return this.follower?.need(need) ?? true;
  }

  /** Starts reading and returns at once. */
  start(): void {
    const { service, catalog, copy, follow = 'all', onChange, presence, clock, random, log } = this.#options;
    const loads = this.#loads;
    const pace = new Pace({ service, clock, random });
    for (const layout of catalog.layouts) this.#states.set(layout, 'loading');
    for (const layout of catalog.layouts) {
      const marker = Buffer.from(formatKey(layout.prefix));
      const options = {
        clock,
        random,
        log,
        pace,
        prefix: layout.prefix,
        range: layout.range,
        refusalOf: (kv) => (kv.key.equals(marker) ? formatRefusal(kv) : undefined),
        onPage: (kvs) => catalog.prepare(layout, kvs),
        onSnapshot: (kvs, revision) => {
          loads.load(catalog.loadInSteps(layout, kvs, revision));
          loads.after(() => this.#changed());
        },
        onChange: (events, revision) =>
          loads.after(() => {
            catalog.apply(layout, events, revision);
            this.#changed();
          }),
        onConnection: (state, error) =>
          loads.after(() => {
            this.#onConnection(layout, state, error);
            onChange?.();
          }),
      } satisfies MirrorOptions;
      const { holdsExpired } = layout;
      if (follow === 'all' || holdsExpired === undefined) {
        this.#mirrors.push(createMirror(service, options));
        continue;
      }
      const earlier = copy?.usedLabels() ?? Promise.resolve([]);
      const onFollowed = (): void => presence?.changed();
      this.follower = new Follower({
        ...options,
        service,
        catalog,
        holdsExpired,
        mode: follow,
        earlier,
        loads,
        onFollowed,
      });
      this.#mirrors.push(this.follower);
    }
    this.#mirrors.push(pace);
    if (copy !== undefined) this.#patience = clock.after(loadMsMax, () => void this.#useCopy());
  }

  close(): void {
    this.#isClosed = true;
    this.#loads.close();
    this.#patience?.cancel();
    for (const mirror of this.#mirrors) mirror.close();
    this.#expiry?.cancel();
    this.#decision?.cancel();
  }

  #changed(): void {
    const { catalog, clock, hosts, keeper, onChange, presence } = this.#options;
    hosts?.follow(catalog.hostNames);
    const { hasKeeper, undecidedCount } = catalog.silent ?? noSilentInstances;
    if (hasKeeper !== this.#hasKeeper) keeper?.see(hasKeeper);
    this.#hasKeeper = hasKeeper;
    if (undecidedCount === 0) {
      this.#decision?.cancel();
      this.#decision = undefined;
    } else {
      this.#decision ??= clock.after(decisionMaxMs, () => this.#loads.after(() => this.#stopWaiting()));
    }
    onChange?.();
    const drains = catalog.drains?.version ?? 0;
    if (drains !== this.#drains) presence?.changed();
    this.#drains = drains;
  }

  /**
   * There is no keeper, and nobody can become one. Without the cluster, that is unknown, and the
   * last known state counts.
   */
  #stopWaiting(): void {
    this.#decision = undefined;
    const { catalog, log } = this.#options;
    if (this.#freshness === 'live') {
      log.warn('nobody decided whether to hold instances whose leases expired: dropping them', {
        count: catalog.silent?.undecidedCount,
      });
      catalog.dropUndecided();
    }
    this.#changed();
  }

  #onConnection(layout: KeyLayout, state: MirrorState, error: Error | undefined): void {
    this.#states.set(layout, state);
    const { catalog, clock, log, staleForMs } = this.#options;
    const before = this.#freshness;
    if (state === 'lost') {
      const place = layout.holdsExpired === undefined ? ` (reading ${layout.prefix})` : '';
      this.#problem = (error?.message ?? 'the connection to the cluster was lost') + place;
      this.#lostAtMs ??= clock.monotonicMs();
    }
    if ([...this.#states.values()].every((each) => each === 'live')) {
      this.#expiry?.cancel();
      this.#expiry = undefined;
      this.#problem = undefined;
      this.#lostAtMs = undefined;
      this.#freshness = 'live';
      this.#patience?.cancel();
      this.#options.copy?.keep(this);
      if (before !== 'live') log.info('the registry is up to date', { revision: catalog.revision, was: before });
      return;
    }
    if (!catalog.complete) {
      if (state !== 'lost') return;
      log.warn('cannot read the registry yet', fieldsOf(layout, error));
      void this.#useCopy();
      return;
    }
    if (before !== 'live' && !(before === 'loading' && state === 'lost')) return;
    this.#options.copy?.keep(this);
    this.#freshness = 'stale';
    this.#expiry = clock.after(staleForMs, () => this.#expire());
    log.warn('the cluster is unavailable: using the last known state of the registry', fieldsOf(layout, error));
  }

  /** Once only: a copy that cannot be used does not get better. */
  async #useCopy(): Promise<void> {
    const patience = this.#patience;
    if (patience === undefined) return;
    this.#patience = undefined;
    patience.cancel();
    const { catalog, clock, copy, hosts, log, onChange, staleForMs } = this.#options;
    this.#isReadingCopy = true;
    const { follower } = this;
    const saved = await copy!.read(
      catalog.layouts.map(({ prefix }) => prefix),
      follower !== undefined,
    );
    while (this.#loads.isLoading) await new Promise<void>((resolve) => this.#loads.after(resolve));
    this.#isReadingCopy = false;
    if (this.#isClosed) return;
    if (saved !== undefined && !catalog.complete) {
      const { entries, revision, ageMs } = saved;
      catalog.routing.restore(saved.routing, revision);
      catalog.restore(entries, revision);
      follower?.restored(saved);
      hosts?.follow(catalog.hostNames);
      this.#freshness = 'stale';
      this.#lostAtMs = clock.monotonicMs() - ageMs;
      this.#expiry = clock.after(staleForMs - ageMs, () => this.#expire());
      copy!.keep(this);
      const ageSeconds = Math.round(ageMs / 1000);
      log.warn('the registry cannot be read yet: using its saved copy', { revision, ageSeconds });
    }
    onChange?.();
  }

  #expire(): void {
    const { log, staleForMs, onChange } = this.#options;
    this.#freshness = 'expired';
    onChange?.();
    log.error('the cluster has been unavailable for too long: no longer using the last known state', { staleForMs });
  }
}

function fieldsOf(layout: KeyLayout, error: Error | undefined): { prefix: string; error: string | undefined } {
  return { prefix: layout.prefix, error: error?.message };
}
