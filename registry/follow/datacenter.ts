// One datacenter as this process has it, its own or another: the catalog, what is wanted of it, how
// old it is, and its saved copy. All of that outlasts the feed, which ends with its connection. This
// file alone says whether the catalog can be trusted for a question.

import { isDenied } from '../../common/client/is-denied.ts';
import type { MirrorState } from '../../common/client/watch/mirror.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { Catalog, type CatalogOptions } from '../catalog/catalog.ts';
import type { RestoredRegistry } from '../catalog/restored-registry.ts';
import type { Freshness, Need, Obstacle, ServiceNeed, Source, Topic } from '../catalog/source.ts';
import type { KeyLayout } from '../records/layouts/key-layout.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import type { ReadPosition } from '../records/reports/reader-record.ts';
import { CatalogAge } from './catalog-age.ts';
import { CopyUse } from './copy-use.ts';
import { Coverage, wholeKey } from './coverage.ts';
import { Feed, type FeedOptions } from './feed.ts';
import { LayoutAge } from './layout-age.ts';
import type { RegistryCopy } from './registry-copy.ts';
import { SlicedLoads } from './sliced-loads.ts';
import { keyOfTopic, Subscriptions } from './subscriptions.ts';
import { Waits } from './waits.ts';

/** How long an answer waits for a read, and for one that it can do without. */
const waitMsMax = 3_000;
const fallbackMsMax = 1_000;
/** After a wait in vain, no answer waits for a fallback or for the first read during this time. */
const slowForMs = 10_000;
/** A satellite link has a round trip of 600 ms, and the first call needs several. */
export const remoteDistanceMsMax = 2_500;
const keeperTickMs = 500;

export interface DatacenterOptions
  extends RoleEnvironment,
    Pick<CatalogOptions, 'translate'>,
    Pick<FeedOptions, 'isCandidate' | 'fullStore' | 'pace'> {
  readonly name: string;
  readonly isRemote?: boolean;
  /** Ours comes first. */
  readonly layouts: readonly KeyLayout[];
  /** Which part of our own layout to read; default: `all`. */
  readonly follow?: FeedOptions['follow'];
  /** How long the last known state may be used while the cluster is unavailable. */
  readonly staleForMs: number;
  /** Saves the registry for the next process, and has what the last one saved. */
  readonly copy?: Promise<RegistryCopy | undefined> | undefined;
  /** A better reason than the feed's for why the cluster cannot be read, if there is one. */
  readonly whyLost?: () => string | undefined;
  /** Called after every change of the catalog, its coverage or its freshness. */
  readonly onChange?: () => void;
}

export class Datacenter implements Source {
  readonly name: string;
  readonly catalog: Catalog;
  readonly coverage = new Coverage();
  readonly subscriptions: Subscriptions;
  freshness: Freshness = 'loading';
  /** How many values could not be read so far. */
  unreadableValues = 0;
  /** Over which time to spread a report (keeper-keys.ts). */
  jitterMs = 0;
  /** Whether the agent of this process has an instance of this service, which has not reached the catalog yet. */
  lacksOwn: (label: string) => boolean = () => false;
  readonly #options: DatacenterOptions;
  readonly #ages: ReadonlyMap<KeyLayout, LayoutAge>;
  readonly #age: CatalogAge;
  readonly #loads: SlicedLoads;
  /** A snapshot can raise a doubt before its watch is open, which will bring the keeper's decision. */
  #watchDueMs = 0;
  readonly #waits: Waits;
  readonly #copyUse: CopyUse;
  #feed: Feed | undefined;
  #rulesVersion = 0;
  #started: Promise<unknown> | undefined;
  #slowUntilMs = Number.NEGATIVE_INFINITY;
  /** Runs while the keeper has yet to decide about something. */
  #keeperTick: Timer | undefined;

  /** Nothing is read until `connect`. */
  constructor(options: DatacenterOptions) {
    const { clock, copy, follow = 'all', layouts, log, staleForMs, translate } = options;
    this.#options = options;
    this.name = options.name;
    this.catalog = new Catalog(layouts, {
      translate,
      onUnreadable: ({ key, problem, modRevision }) => {
        this.unreadableValues++;
        log.warn('cannot read a registry value; omitting it from answers', { key, problem, modRevision });
      },
    });
    this.subscriptions = new Subscriptions(clock);
    this.#loads = new SlicedLoads(clock);
    this.#waits = new Waits(clock);
    const onRead = (saved: RestoredRegistry | undefined): void => this.recall(saved);
    this.#copyUse = new CopyUse({ clock, copy, prefix: layouts[0]!.prefix, takesPart: follow !== 'all', onRead });
    const ageOf = (layout: KeyLayout): LayoutAge =>
      new LayoutAge({ clock, staleForMs, onExpired: () => this.#loads.after(() => this.#expired(layout)) });
    this.#ages = new Map(layouts.map((layout) => [layout, ageOf(layout)]));
    this.#age = new CatalogAge({ clock, source: this, ages: this.#ages, loads: this.#loads, waits: this.#waits });
  }

  /** The catalog is taking in a large snapshot. */
  get isLoading(): boolean {
    return this.#loads.isLoading;
  }

  get problem(): string | undefined {
    if (this.#copyUse.isReading) return undefined;
    const found = [...this.#ages.values()].find(({ problem }) => problem !== undefined)?.problem;
    return found && (this.#options.whyLost?.() ?? found);
  }

  /** A layout of another system without a state does not count: nothing of it is answered. */
  get lostForMs(): number {
    if (this.freshness === 'live') return 0;
    const counted = [...this.#ages.values()].filter((age, at) => at === 0 || age.hasState);
    return Math.max(...counted.map(({ lostForMs }) => lostForMs));
  }

  ageMs(service?: string): number {
    return this.#age.ageMs(service);
  }

  confirm(service?: string): Promise<void> {
    return this.#age.confirm(service);
  }

  /** Which marks of drained instances the answers contain. */
  get position(): ReadPosition {
    const { catalog, coverage, subscriptions } = this;
    if (coverage.isWhole || this.#feed?.partial === undefined) return { revision: catalog.revision };
    const newest = catalog.drains.newestByService();
    const names = subscriptions.services().flatMap(({ service }) => {
      const label = labelOfService(service);
      return [catalog.service(label)?.name ?? service, ...this.#feed!.partial!.followed(label).map(({ name }) => name)];
    });
    return { revision: catalog.revision, follows: Object.fromEntries(names.map((it) => [it, newest.get(it) ?? 0])) };
  }

  /** Increases when a drain may be waiting for a newer `position`. */
  get positionVersion(): number {
    return this.catalog.drains.version + (this.#feed?.partial === undefined ? 0 : this.coverage.version);
  }

  /** The catalog has the registrations of this service up to this revision. */
  revisionOf(service: string): number {
    const ofPart = this.coverage.isWhole ? undefined : this.#feed?.partial?.revisionOf(labelOfService(service));
    return ofPart ?? this.catalog.revision;
  }

  /** Starts reading from this cluster, in the place of an earlier connection, and returns at once. */
  connect(service: Service): void {
    const { follow = 'all', isRemote } = this.#options;
    this.#started ??= this.#start();
    this.#hangUp('loading');
    this.#feed = new Feed({
      ...this.#options,
      service,
      follow,
      catalog: this.catalog,
      coverage: this.coverage,
      loads: this.#loads,
      subscriptions: this.subscriptions,
      isPrepared: this.#started,
      distanceMsMax: isRemote === true ? remoteDistanceMsMax : 0,
      onChange: () => this.#changed(),
      onSnapshot: () => (this.#watchDueMs = this.#options.clock.monotonicMs() + waitMsMax),
      onJitter: (jitterMs) => (this.jitterMs = jitterMs),
      onConnection: (layout, state, error) => this.#onConnection(layout, state, error),
    });
    this.#age.follow({ feed: this.#feed, service });
  }

  /** Takes an earlier state for the layouts that have not been read. */
  recall(saved: RestoredRegistry | undefined): void {
    this.#loads.after(() => {
      if (saved !== undefined) this.#restore(saved);
      this.#changed();
    });
  }

  /** Stops reading for this reason. The last known state stays, and grows old. */
  disconnect(reason: Error): void {
    this.#started ??= this.#start();
    this.#hangUp('lost', reason);
  }

  obstacleTo(need: Need): Obstacle | undefined {
    const possession = this.#possession(need);
    const { freshness } = this;
    if (freshness === 'expired') return this.#obstacle('expired');
    if (freshness === 'loading') {
      const mayCome = this.#started !== undefined && this.problem === undefined && !this.#isSlow;
      return this.#obstacle('unread', mayCome ? need : undefined);
    }
    if (possession === 'has' && (need !== 'everything' || this.catalog.complete)) return undefined;
    return this.#obstacle('unread', possession === 'reads' ? need : undefined);
  }

  catalogFor(need: Need): Catalog | undefined {
    return typeof need !== 'string' && 'address' in need ? this.#feed?.partial?.catalogAt(need.address) : undefined;
  }

  doubtAbout(need: ServiceNeed, isEmpty: boolean): Obstacle | undefined {
    const { complete, silent } = this.catalog;
    const label = labelOfService(need.service);
    const mayLackSome =
      silent !== undefined &&
      this.catalog.service(label) !== undefined &&
      (silent.hasUnseenExpiries || this.#feed?.partial?.hasUnseenExpiries(label) === true);
    if (mayLackSome || (silent?.isWaiting === true && silent.names.has(label))) {
      const mayHear = this.#hearsKeeper || this.#options.clock.monotonicMs() < this.#watchDueMs;
      return this.#obstacle('undecided', mayHear ? need : undefined);
    }
    if (this.lacksOwn(label))
      return this.#obstacle('unregistered', this.#hearsKeeper && !this.#isSlow ? need : undefined);
    return isEmpty && !complete ? this.#obstacle('unread') : undefined;
  }

  /** Whether a service that the catalog lacks may exist. Undefined until that is known. It does not count as a use. */
  mayHave(label: string): boolean | undefined {
    if (this.coverage.isWhole) return this.catalog.complete ? false : undefined;
    return this.#feed?.partial?.mayExist(label);
  }

  isUnwatched(node: string): boolean {
    const { coverage } = this;
    return !coverage.has(keyOfTopic({ node })) && !coverage.has(keyOfTopic('nodes'));
  }

  subscribe(topic: Topic): () => void {
    // Nothing would ever sweep them.
    return (this.#options.follow ?? 'all') === 'all' ? () => {} : this.subscriptions.hold(topic);
  }

  /** Saves the registry once more, and no longer after that. */
  async saveLast(): Promise<void> {
    await (await this.#options.copy)?.close();
  }

  /** The datacenter was removed. */
  async discardCopy(): Promise<void> {
    await (await this.#options.copy)?.discard();
  }

  /** Stops reading because nobody asks. After the next `connect`, it is loading again. */
  pause(): void {
    this.#age.follow(undefined);
    this.#feed?.close();
    this.#feed = undefined;
    this.#waits.close();
    this.#keeperTick?.cancel();
    this.#keeperTick = undefined;
    this.#copyUse.cancel();
    for (const age of this.#ages.values()) age.reset();
    this.freshness = 'loading';
  }

  close(): void {
    this.#loads.close();
    this.pause();
  }

  get #isSlow(): boolean {
    return this.#options.clock.monotonicMs() < this.#slowUntilMs;
  }

  /** Without the cluster, it is unknown whether the keeper has decided. */
  get #hearsKeeper(): boolean {
    return this.#ages.get(this.catalog.layouts[0]!)!.freshness === 'live';
  }

  #hangUp(state: MirrorState, error?: Error): void {
    if (this.#feed === undefined && error === undefined) return;
    this.#age.follow(undefined);
    this.#feed?.close();
    this.#feed = undefined;
    // Later, because the caller may be in the middle of an answer.
    queueMicrotask(() => {
      for (const layout of this.#ages.keys()) this.#loads.after(() => this.#onConnection(layout, state, error));
    });
  }

  #possession(need: Need): 'has' | 'reads' | 'lacks' {
    if (need === 'routing') return 'has';
    const partial = this.#feed?.partial;
    if (partial !== undefined) return partial.possession(need);
    return this.coverage.isWhole || this.coverage.has(keyOfNeed(need)) ? 'has' : 'lacks';
  }

  /** `awaited`: given if the obstacle may soon be gone. */
  #obstacle(cause: Obstacle['cause'], awaited?: Need): Obstacle {
    const datacenter = this.#options.isRemote === true ? this.name : undefined;
    const waits = awaited !== undefined && !(isFallback(awaited) && this.#isSlow);
    return { cause, datacenter, problem: this.problem, wait: waits ? () => this.#wait(cause, awaited) : undefined };
  }

  #wait(cause: Obstacle['cause'], need: Need): Promise<boolean> {
    const maxMs = isFallback(need) ? fallbackMsMax : waitMsMax;
    const key = `${cause} ${maxMs} ${keyOfNeed(need)}`;
    const obstacle = (): Obstacle | undefined =>
      cause === 'unread' ? this.obstacleTo(need) : this.doubtAbout(need as ServiceNeed, false);
    return this.#waits
      .until(key, maxMs, () => obstacle()?.wait === undefined)
      .then((wasInTime) => {
        if (!wasInTime) this.#slowUntilMs = this.#options.clock.monotonicMs() + slowForMs;
        return wasInTime;
      });
  }

  /** Resolves when the services that the last process used have their subscriptions. */
  async #start(): Promise<void> {
    const { routing = [], used = [] } = (await this.#copyUse.start()) ?? {};
    for (const service of used) this.subscriptions.use({ service });
    this.#loads.after(() => {
      const { catalog } = this;
      if (catalog.routing.recallRules(routing, catalog.hasLoaded(catalog.layouts[0]!))) this.#changed();
    });
  }

  #onConnection(layout: KeyLayout, state: MirrorState, error: Error | undefined): void {
    const { log } = this.#options;
    const age = this.#ages.get(layout)!;
    const fields = { prefix: layout.prefix, error: error?.message };
    const place = layout.holdsExpired === undefined ? ` (reading ${layout.prefix})` : '';
    if (layout === this.catalog.layouts[0]) this.#watchDueMs = 0;
    if (state === 'lost') age.failed((error?.message ?? 'the connection to the cluster was lost') + place);
    const isUnread = age.freshness === 'loading' && state === 'lost';
    if (state === 'live') {
      age.live();
    } else if (age.freshness === 'live' || (isUnread && this.catalog.hasLoaded(layout))) {
      const cause = isDenied(error) ? 'its user is denied' : 'the cluster is unavailable';
      if (this.freshness !== 'stale') log.warn(`${cause}: using the last known state of the registry`, fields);
      age.stale(0);
    } else if (isUnread) {
      log.warn('cannot read the registry yet', fields);
      void this.#copyUse.read();
    }
    this.#changed();
  }

  #restore({ ageMs, empty, entries, isWhole, prefixes, revision, routing }: RestoredRegistry): void {
    const { catalog, coverage } = this;
    const unread = catalog.layouts.filter((layout) => !catalog.hasLoaded(layout) && prefixes.includes(layout.prefix));
    if (unread.length === 0) return;
    const hasOwn = unread[0] === catalog.layouts[0];
    if (hasOwn) catalog.routing.restore(routing);
    for (const layout of unread) {
      catalog.restore(layout, entries, Math.max(revision, catalog.revision));
      this.#ages.get(layout)!.stale(ageMs);
      this.#age.restored(layout, ageMs);
    }
    if (hasOwn) coverage.set(isWhole ? [wholeKey] : [...empty, ...ownLabels(entries, unread[0]!)]);
    const ageSeconds = Math.round(ageMs / 1000);
    this.#options.log.warn('the registry cannot be read yet: using its saved copy', { revision, ageSeconds });
  }

  #expired(layout: KeyLayout): void {
    const { log, staleForMs } = this.#options;
    const isOwn = layout === this.catalog.layouts[0];
    // The other layouts go on without it.
    if (!isOwn && this.#ages.get(layout)!.freshness === 'expired') this.catalog.unload(layout);
    if (this.freshness !== 'expired') {
      const fields = { prefix: layout.prefix, staleForMs };
      log.error('the cluster has been unavailable for too long: no longer using the last known state', fields);
    }
    this.#changed();
  }

  #changed(): void {
    const { clock, copy, log, onChange } = this.#options;
    const before = this.freshness;
    this.freshness = freshnessOf([...this.#ages.values()]);
    if (this.freshness !== before && this.freshness === 'live') {
      log.info('the registry is up to date', { revision: this.catalog.revision, was: before });
    }
    if (this.freshness !== before && this.freshness !== 'expired') void copy?.then((opened) => opened?.keep(this));
    const { version } = this.catalog.routing.rules;
    if (before === 'live' && version !== this.#rulesVersion) void copy?.then((opened) => opened?.rulesChanged());
    this.#rulesVersion = version;
    if (this.catalog.complete) this.#copyUse.cancel();
    if (this.#hearsKeeper && this.catalog.silent?.isWaiting === true) {
      this.#keeperTick ??= clock.every(keeperTickMs, () => this.#loads.after(() => this.#waitedForKeeper()));
    } else {
      this.#keeperTick?.cancel();
      this.#keeperTick = undefined;
    }
    onChange?.();
    this.#waits.wake();
  }

  #waitedForKeeper(): void {
    const { version } = this.catalog;
    const { fullStore, isCandidate } = this.#options;
    const count = this.catalog.waitedForKeeper(keeperTickMs, isCandidate?.() ?? false, fullStore?.());
    if (count > 0) {
      this.#options.log.warn('nobody decided whether to hold instances whose leases expired: dropping them', { count });
    }
    if (this.catalog.version !== version) this.#changed();
  }
}

/** Our own layout decides. Those of other systems only delay the start, or make the whole stale. */
function freshnessOf(ages: readonly LayoutAge[]): Freshness {
  const isStarting = ({ freshness, problem }: LayoutAge): boolean => freshness === 'loading' && problem === undefined;
  const { freshness } = ages[0]!;
  if (freshness !== 'live') return freshness;
  return ages.some(isStarting) ? 'loading' : ages.some((age) => age.freshness === 'stale') ? 'stale' : 'live';
}

function isFallback(need: Need): boolean {
  return typeof need !== 'string' && 'service' in need && need.isFallback === true;
}

function keyOfNeed(need: Need): string {
  if (need === 'routing') return '';
  if (typeof need === 'string' || 'service' in need) return keyOfTopic(need);
  return 'address' in need
    ? `:address:${need.address.toString('hex')}`
    : `${need.isTyped ? ':typed' : ''}${keyOfTopic(need)}`;
}

function ownLabels(entries: RestoredRegistry['entries'], { prefix }: KeyLayout): readonly string[] {
  const octets = Buffer.from(prefix).toString('latin1');
  return entries.flatMap(({ key, reading }) =>
    reading.kind === 'instance' && key.startsWith(octets) ? labelOfService(reading.instance.service) : [],
  );
}
