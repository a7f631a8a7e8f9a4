// `--follow used` and `auto`: makes the catalog follow the subscriptions. It takes the place of the
// one mirror of `--follow all`, and changes between a partial mirror and one of the whole as they
// demand. DESIGN.md has the reasons.

import { createMirror, type Mirror, type MirrorOptions } from '../../common/client/watch/mirror.ts';
import { type Backoff, createBackoff } from '../../common/runtime/backoff.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Catalog } from '../catalog/catalog.ts';
import type { FullStore } from '../catalog/may-be-held.ts';
import {
  type AddressNeed,
  type Need,
  type NodeNeed,
  type NodeTopic,
  singleNodesMax,
  type Topic,
} from '../catalog/source.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { type Coverage, wholeKey } from './coverage.ts';
import type { FollowedService } from './followed-service.ts';
import { MirrorSwitch, type Receiver } from './mirror-switch.ts';
import { PartialMirror } from './partial-mirror.ts';
import { countInstances, isSmall, RegistryBytes } from './registry-size.ts';
import type { SlicedLoads } from './sliced-loads.ts';
import { keyOfTopic, type Subscriptions } from './subscriptions.ts';

const sweepMs = 60_000;
const recountMs = 3_600_000;
/** Each costs four watches. A host that uses more follows everything. */
const servicesMax = 200;
/** A load that turns out to be too large ends within one page, and a record may have 64 KiB. */
const measuredPageKeys = 500;

export interface PartialFeedOptions extends Omit<MirrorOptions, keyof Receiver>, Receiver {
  readonly service: Service;
  readonly prefix: string;
  readonly holdsExpired: boolean;
  readonly mode: 'used' | 'auto';
  readonly catalog: Catalog;
  readonly coverage: Coverage;
  /** `onSnapshot` and `onChange` leave their work to these. */
  readonly loads: SlicedLoads;
  readonly subscriptions: Subscriptions;
  readonly isCandidate?: () => boolean;
  readonly fullStore?: () => FullStore | undefined;
  readonly isPrepared: Promise<unknown>;
  /** The coverage has changed, or a name has been looked for. */
  readonly onRead: () => void;
}

/** Whether the catalog has a topic. `lacks`: it does not, and cannot get it at the moment. */
export type Possession = 'has' | 'reads' | 'lacks';

type ServiceNeed = Extract<Need, { readonly service: string }>;

export class PartialFeed {
  readonly #options: PartialFeedOptions;
  readonly #mirrors: MirrorSwitch<Mirror>;
  readonly #backoff: Backoff;
  /** Undefined until `auto` has counted. */
  #isSmall: boolean | undefined;
  #countedAtMs = 0;
  /** The size of the latest mirror of the whole that `auto` has opened. */
  #bytes: RegistryBytes | undefined;
  #phase: 'starting' | 'running' | 'closed' = 'starting';
  #isLost = false;
  #isCoverDue = false;
  #timer: Timer | undefined;

  constructor(options: PartialFeedOptions) {
    this.#options = options;
    this.#backoff = createBackoff({ minMs: 100, maxMs: 5_000, random: options.random });
    const receiver: Receiver = {
      onSnapshot: (kvs, revision) => this.#load(kvs, revision),
      onChange: options.onChange,
      onConnection: (state, error) => {
        if (state !== 'loading') this.#isLost = state === 'lost';
        if (state === 'live') this.#cover();
        options.onConnection(state, error);
      },
    };
    this.#mirrors = new MirrorSwitch(receiver, options.clock);
    options.subscriptions.onAdded = (topic) => {
      this.#follow(topic);
      this.#choose();
    };
    void options.isPrepared.then(() => this.#start());
  }

  get currentAtMs(): number {
    return this.#mirrors.current?.currentAtMs ?? Number.NEGATIVE_INFINITY;
  }

  async reach(revision: number): Promise<void> {
    const { current } = this.#mirrors;
    if (current === undefined) throw new Error('the registry is being read again');
    await current.reach(revision);
    if (current !== this.#mirrors.current) await this.reach(revision);
  }

  /** The spellings that are followed for a label; none while the whole registry is. */
  followed(label: string): readonly FollowedService[] {
    return this.#partial?.followed(label) ?? [];
  }

  /** The catalog has the registrations of this service up to here; undefined: ask the catalog. */
  revisionOf(label: string): number | undefined {
    const followed = this.#options.loads.isLoading ? undefined : this.#partial?.followed(label);
    if (followed === undefined) return undefined;
    return followed.length === 0 ? 0 : Math.min(...followed.map(({ isLoaded, revision }) => (isLoaded ? revision : 0)));
  }

  /** Whether instances of this service may have expired just before it was read. Begins to find that out. */
  hasUnseenExpiries(label: string): boolean {
    return this.#partial?.expiries.pollFor(this.#partial.followed(label)) === true;
  }

  /** Counts as a use of the topic, unless it is a service that does not exist. */
  possession(need: Exclude<Need, 'routing'>): Possession {
    if (typeof need === 'string') return this.#ofList(need);
    if ('service' in need) return this.#ofService(need);
    return 'node' in need ? this.#ofNode(need) : this.#ofAddress(need);
  }

  /** By the keeper's lists; undefined until they have been read. */
  mayExist(label: string): boolean | undefined {
    return this.#partial?.directory.hasAll ? this.#partial.directory.mayExist(label) : undefined;
  }

  /** What `possession` has found at an address; undefined if the catalog has it. */
  catalogAt(address: Buffer): Catalog | undefined {
    return this.#options.coverage.isWhole ? undefined : this.#partial?.addresses.found(address);
  }

  close(): void {
    this.#phase = 'closed';
    this.#timer?.cancel();
    this.#mirrors.close();
  }

  get #partial(): PartialMirror | undefined {
    const { current } = this.#mirrors;
    return current instanceof PartialMirror ? current : undefined;
  }

  /** The partial mirror that is in use or is being prepared. */
  get #anyPartial(): PartialMirror | undefined {
    const { next } = this.#mirrors;
    return next instanceof PartialMirror ? next : this.#partial;
  }

  /** The possession of a topic that the catalog does not have. */
  get #missing(): Possession {
    return this.#isLost ? 'lacks' : 'reads';
  }

  #ofList(list: Topic & string): Possession {
    const key = keyOfTopic(list);
    this.#options.subscriptions.use(list, key);
    return this.#options.coverage.has(key) ? 'has' : this.#missing;
  }

  #ofService(need: ServiceNeed): Possession {
    const { catalog, coverage, subscriptions } = this.#options;
    const [key, partial] = [keyOfTopic(need), this.#partial];
    const label = need.isFailed === true ? labelOfService(need.service) : key;
    // Otherwise the outage of a fallback would turn every mistyped name into an error.
    if (need.isFallback === true && partial?.isLoaded === true && !this.#isLost) partial.directory.keepHashes();
    const isPresent = catalog.service(label) !== undefined;
    if (isPresent || need.exists === true || this.#isKnown(label)) subscriptions.use(need, key);
    if (!coverage.has(key)) return this.#ofUncovered(need, key, label);
    // Another spelling of the name may be on its way.
    return isPresent || this.#isLost || !this.#partial?.isReading(label) ? 'has' : 'reads';
  }

  /** Whether a service with this label has been used, or has been found in the directory. */
  #isKnown(label: string): boolean {
    return this.#options.subscriptions.wasUsed(label) || (this.#partial?.names.namesOf(label).length ?? 0) > 0;
  }

  /** The catalog has all there is of a service that does not exist, so this finds out whether it does. */
  #ofUncovered({ isFallback = false, service }: ServiceNeed, key: string, label: string): Possession {
    const [{ subscriptions }, partial] = [this.#options, this.#partial];
    if (partial?.isLoaded !== true || subscriptions.wasUsed(key)) return this.#missing;
    const lists = isFallback && partial.directory.hasAll ? partial.directory : undefined;
    if (lists?.namesOf(label)?.length === 0) return 'has';
    if (subscriptions.has(key)) return this.#missing;
    if (this.#isLost) return lists?.mayExist(label) === false ? 'has' : 'lacks';
    return ({ absent: 'has', asked: 'reads', unknown: 'lacks' } as const)[partial.names.lookFor(service, isFallback)];
  }

  #ofNode({ glance, isFailed = false, isTyped, node }: NodeNeed): Possession {
    const { catalog, coverage, subscriptions } = this.#options;
    const key = keyOfTopic({ node, isFailed });
    if (!subscriptions.has(key) && subscriptions.nodeCount >= singleNodesMax) return this.possession('nodes');
    if (glance !== undefined && !subscriptions.has(key)) {
      const once = keyOfTopic({ node, glance });
      if (!subscriptions.has(once)) subscriptions.use({ node, glance }, once);
      // What was read for another question may be outdated.
      if ((subscriptions.topicOf(once) as NodeTopic).glance === glance)
        return coverage.has(once) || coverage.has(keyOfTopic('nodes')) ? 'has' : this.#missing;
    }
    subscriptions.use({ node, isFailed }, key);
    if (!coverage.has(key) && !coverage.has(keyOfTopic('nodes'))) return this.#missing;
    // Only the list of all nodes shows other spellings.
    return isTyped === true && catalog.node(node)?.name !== node ? this.possession('nodes') : 'has';
  }

  #ofAddress({ address }: AddressNeed): Possession {
    const partial = this.#partial;
    if (this.#options.coverage.isWhole) return 'has';
    if (partial?.isLoaded !== true || this.#isLost) return this.#missing;
    const { directory } = partial;
    if (!directory.has('addresses')) return directory.isIndexing ? 'lacks' : this.possession('everything');
    const occupants = partial.addresses.lookFor(address);
    return occupants === 'asked' ? 'reads' : occupants === 'unknown' ? 'lacks' : 'has';
  }

  #load(kvs: readonly KeyValue[], revision: number): void {
    const { catalog, coverage, loads, onRead, onSnapshot } = this.#options;
    const keys = this.#partial?.keysOfSnapshot ?? [wholeKey];
    loads.after(() => coverage.narrow(keys));
    onSnapshot(kvs, revision);
    loads.after(() => {
      coverage.set(keys);
      catalog.wasRead(undefined, revision);
      onRead();
    });
  }

  /** Takes effect when the catalog has all that the partial mirror has delivered so far. */
  #cover(then?: () => void): void {
    const { coverage, loads, onRead } = this.#options;
    if (this.#partial?.isLoaded !== true) return;
    const keys = this.#partial.keysRead();
    loads.after(() => {
      coverage.set(keys);
      then?.();
      onRead();
    });
  }

  /** One read brings all nodes of an answer, and `#cover` looks at every topic. */
  #coverSoon(): void {
    if (this.#isCoverDue) return;
    this.#isCoverDue = true;
    queueMicrotask(() => {
      this.#isCoverDue = false;
      this.#cover();
    });
  }

  async #start(): Promise<void> {
    const { clock, mode, onConnection } = this.#options;
    const error = mode === 'auto' && this.#phase !== 'closed' ? await this.#count() : undefined;
    if (this.#phase === 'closed') return;
    if (error === undefined) {
      this.#phase = 'running';
      this.#timer = clock.every(sweepMs, () => this.#sweep());
      this.#choose();
      return;
    }
    const wasLost = this.#isLost;
    this.#isLost = true;
    if (!wasLost) onConnection('lost', error);
    this.#timer = clock.after(this.#backoff.nextMs(), () => void this.#start());
  }

  async #count(): Promise<Error | undefined> {
    const count = await countInstances(this.#options).catch((error: Error) => error);
    if (count instanceof Error) return count;
    this.#isSmall = isSmall(count, this.#isSmall);
    this.#countedAtMs = this.#options.clock.monotonicMs();
    return undefined;
  }

  #follow(topic: Topic): void {
    if (topic === 'everything' || (isOfService(topic) && this.#options.subscriptions.serviceCount > servicesMax))
      return;
    this.#anyPartial?.follow(topic);
  }

  /** Forgets what is no longer used, but not during an outage: it could not be read again. */
  #sweep(): void {
    const { catalog, clock, coverage, mode, subscriptions } = this.#options;
    const ended = this.#isLost ? [] : subscriptions.sweep();
    if (ended.length > 0)
      this.#anyPartial?.drop(ended, (service) => topicsOf(service).some((it) => subscriptions.has(keyOfTopic(it))));
    if (!this.#isLost) this.#partial?.directory.sweep();
    // Those that found no room before.
    for (const topic of ended.length > 0 ? subscriptions.topics() : []) this.#follow(topic);
    if (mode === 'auto' && coverage.isWhole) {
      let instances = 0;
      for (const { size } of catalog.services()) instances += size;
      const fits = this.#bytes?.isLarge === false;
      if (this.#mirrors.current?.state === 'live') this.#isSmall = fits && isSmall(instances, this.#isSmall);
    } else if (mode === 'auto' && clock.monotonicMs() > this.#countedAtMs + recountMs) {
      void this.#count();
    }
    this.#choose();
  }

  /** Prepares the other kind of mirror if the current one is not the right one. */
  #choose(): void {
    if (this.#phase !== 'running') return;
    const { log, subscriptions } = this.#options;
    const used = subscriptions.serviceCount;
    const wantsWhole = this.#isSmall === true || this.#needsWhole;
    const { current, next } = this.#mirrors;
    const isRight = (mirror: Mirror | undefined): boolean =>
      mirror !== undefined && mirror instanceof PartialMirror !== wantsWhole;
    if (isRight(current)) this.#mirrors.cancel();
    if (isRight(current) || isRight(next)) return;
    if (wantsWhole)
      log.info('following the whole registry', {
        reason: this.#isSmall ? 'it is small' : 'a request needs all services',
      });
    else log.info('following the services in use', { used });
    this.#mirrors.prepare((receiver) => (wantsWhole ? this.#openWhole(receiver) : this.#openPartial(receiver)));
  }

  get #needsWhole(): boolean {
    const { subscriptions } = this.#options;
    return subscriptions.has(wholeKey) || subscriptions.serviceCount > servicesMax;
  }

  #openWhole(receiver: Receiver): Mirror {
    const { log, mode, onPage, service } = this.#options;
    if (mode !== 'auto') return createMirror(service, { ...this.#options, ...receiver });
    const bytes = new RegistryBytes();
    this.#bytes = bytes;
    let hasDelivered = false;
    /** Returns whether the mirror is still in use. */
    const judge = (): boolean => {
      if (!bytes.isLarge || this.#isSmall !== true) return true;
      log.info('the registry has too many bytes to follow all of it');
      this.#isSmall = false;
      // Without an answer to keep up, there is no reason to read the rest.
      if (mirror === this.#mirrors.current && !hasDelivered && !this.#needsWhole) this.#mirrors.close();
      this.#choose();
      return mirror === this.#mirrors.current || mirror === this.#mirrors.next;
    };
    const mirror: Mirror = createMirror(service, {
      ...this.#options,
      ...receiver,
      ...(this.#isSmall === true && { pageKeys: measuredPageKeys }),
      onPage: (kvs) => {
        bytes.page(kvs);
        if (judge()) onPage?.(kvs);
      },
      onSnapshot: (kvs, revision) => {
        bytes.snapshot(kvs);
        if (!judge()) return;
        hasDelivered = true;
        receiver.onSnapshot(kvs, revision);
      },
      onChange: (events, revision) => {
        bytes.change(events);
        if (judge()) receiver.onChange(events, revision);
      },
    });
    return mirror;
  }

  #openPartial(receiver: Receiver): PartialMirror {
    const { catalog, loads, onConnection, onRead, subscriptions } = this.#options;
    const partial: PartialMirror = new PartialMirror({
      ...this.#options,
      ...receiver,
      onDirectory: () => {
        for (const topic of subscriptions.topics()) this.#follow(topic);
      },
      onNames: (label) => {
        const keys = topicsOf(label).map(keyOfTopic);
        for (const key of keys) if (subscriptions.has(key)) this.#follow(subscriptions.topicOf(key));
      },
      onFound: (service, isAsked) => {
        if (isAsked) subscriptions.use({ service });
        for (const topic of topicsOf(service)) if (subscriptions.has(keyOfTopic(topic))) this.#follow(topic);
      },
      onLookedFor: () => loads.after(onRead),
      onCoverage: (label, revision) => {
        if (partial !== this.#partial) return;
        this.#cover(label === undefined ? undefined : () => catalog.wasRead(label, revision));
      },
      onCopied: () => partial === this.#partial && this.#coverSoon(),
      onRestart: () => {
        if (partial === this.#partial) {
          this.#mirrors.close();
          onConnection('loading');
        }
        this.#mirrors.cancel();
        this.#choose();
      },
    });
    return partial;
  }
}

function topicsOf(service: string): readonly Topic[] {
  return [{ service }, { service, isFailed: true }];
}

function isOfService(topic: Topic): boolean {
  return typeof topic !== 'string' && 'service' in topic;
}
