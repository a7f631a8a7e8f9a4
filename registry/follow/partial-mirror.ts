// A mirror of a part of the registry. To its receiver it looks like the mirror of the whole: one
// snapshot, then changes. It always follows the keeper's key, the format, drained nodes, and
// datacenters and policies; services and nodes are added on demand.

import { prefixRange } from '../../common/client/prefix-range.ts';
import { createMirror, type Mirror, type MirrorOptions, type MirrorState } from '../../common/client/watch/mirror.ts';
import { MirrorReads } from '../../common/client/watch/mirror-reads.ts';
import { WatchStream } from '../../common/client/watch/watch-stream.ts';
import { silentLogger } from '../../common/log.ts';
import { TokenBucket } from '../../common/runtime/limits/token-bucket.ts';
import { type Event, KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { FullStore, KeeperState } from '../catalog/may-be-held.ts';
import { deletion } from '../catalog/silent-instances.ts';
import type { NodeTopic, ServiceTopic, Topic } from '../catalog/source.ts';
import { nodeDrainRecords } from '../records/drains/drained-instances.ts';
import { formatRecord } from '../records/format-guard.ts';
import { indexRecords, keeperRecord } from '../records/keeper/keeper-keys.ts';
import { serviceNameRecords } from '../records/keeper/service-labels.ts';
import { nodeKey } from '../records/layouts/key-layout.ts';
import { failedPrefix } from '../records/leases/failed-records.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { failedNodeRecords, nodeRecords } from '../records/nodes/node.ts';
import { routingPrefix } from '../records/routing/routing-keys.ts';
import { syncRecords } from '../records/sync/sync-records.ts';
import { AddressFinder } from './address-finder.ts';
import { CopiedKeys, oneKey, putEvent } from './copied-keys.ts';
import { FollowedService, type OpenMirror } from './followed-service.ts';
import { NameFinder, type NameFinderOptions } from './name-finder.ts';
import { ServiceDirectory } from './service-directory.ts';
import { keyOfTopic } from './subscriptions.ts';
import { UnseenExpiries } from './unseen-expiries.ts';

/** The reads that settle doubts about instances, for all services together. */
const doubtReads = { burst: 100, perSecond: 10 } as const;
/** In the place of the key of a topic: what is always followed. */
const always = '';

export interface PartialMirrorOptions extends MirrorOptions, Pick<NameFinderOptions, 'onFound' | 'onLookedFor'> {
  readonly service: Service;
  readonly prefix: string;
  readonly holdsExpired: boolean;
  readonly isCandidate?: () => boolean;
  readonly fullStore?: () => FullStore | undefined;
  /** The directory has been read: the receiver now says what belongs to the snapshot. */
  readonly onDirectory: () => void;
  /** The names of a label have been read, or have changed. */
  readonly onNames: (label: string) => void;
  /** After the snapshot: `keysRead` has changed. `label`: the service that was read, if it is one. */
  readonly onCoverage: (label: string | undefined, revision: number) => void;
  /** After the snapshot: `keysRead` may have gained a topic that is no service. */
  readonly onCopied: () => void;
  /** The store counts its revisions from a lower one. The receiver must replace this mirror. */
  readonly onRestart: () => void;
}

export class PartialMirror implements Mirror {
  state: MirrorState = 'loading';
  revision = 0;
  /** The snapshot has been delivered. */
  isLoaded = false;
  /** The keys of the topics that the snapshot had. */
  keysOfSnapshot: readonly string[] = [];
  readonly directory: ServiceDirectory;
  readonly names: NameFinder;
  readonly addresses: AddressFinder;
  readonly expiries: UnseenExpiries;
  readonly #options: PartialMirrorOptions;
  readonly #stream: WatchStream;
  readonly #mirrors = new Set<Mirror>();
  /** Those that are not live. Each change of a state looks only at them, because a lost member changes all. */
  readonly #unsettled = new Set<Mirror>();
  /** By label, then by name. */
  readonly #services = new Map<string, Map<string, FollowedService>>();
  readonly #copies: CopiedKeys;
  readonly #reads: TokenBucket;
  readonly #firstReads: MirrorReads;
  /** The earliest `currentAtMs` of the mirrors that have delivered something and are not live, once it was asked for. */
  #laggingAtMs: number | undefined;
  #isClosed = false;

  constructor(options: PartialMirrorOptions) {
    const { clock, log, onDirectory, onLookedFor, prefix } = options;
    this.#options = options;
    this.#stream = new WatchStream(options.service, { ...options, asksProgress: true });
    this.#reads = new TokenBucket(doubtReads, clock.monotonicMs());
    this.#firstReads = new MirrorReads(options.service, clock);
    const open: OpenMirror = (mirrored) => this.#open(mirrored);
    this.directory = new ServiceDirectory({
      prefix,
      clock,
      open,
      onReady: onDirectory,
      onNames: (label, removed) => this.#namesChanged(label, removed),
      onRecord: (label, record) => {
        for (const followed of this.followed(label)) followed.labelChanged(record);
      },
      onHashes: onLookedFor,
    });
    const onFound: NameFinderOptions['onFound'] = (...found) => this.#isClosed || options.onFound(...found);
    this.names = new NameFinder({ ...options, directory: this.directory, reads: this.#firstReads, onFound });
    this.addresses = new AddressFinder(options);
    this.expiries = new UnseenExpiries({
      ...options,
      onSettled: ({ name }) => options.onCoverage(labelOfService(name), this.revision),
    });
    const ofKeeper = {
      key: Buffer.from(indexRecords.under(prefix).prefix),
      rangeEnd: oneKey(keeperRecord.under(prefix).key()).rangeEnd,
    };
    this.#copies = new CopiedKeys({
      // A host has many mirrors, so only this one logs.
      open: (mirrored) => this.#open(mirrored, mirrored.range === ofKeeper ? log : silentLogger),
      onChange: (events, range) => {
        if (range === ofKeeper) this.directory.see(events);
        this.#pass(events);
      },
      onSnapshot: () => this.isLoaded && options.onCopied(),
    });
    const others = [
      oneKey(formatRecord.under(prefix).key()),
      ...[routingPrefix(prefix), nodeDrainRecords.under(prefix).prefix].map(prefixRange),
    ];
    for (const range of [ofKeeper, ...others]) this.#copies.add(always, range);
  }

  get currentAtMs(): number {
    this.#laggingAtMs ??= Math.min(
      ...[...this.#unsettled].filter(({ revision }) => revision > 0).map(({ currentAtMs }) => currentAtMs),
    );
    return this.isLoaded ? Math.min(this.#stream.currentAtMs, this.#laggingAtMs) : Number.NEGATIVE_INFINITY;
  }

  /** What a mirror brings may open others, which then read a later state. */
  async reach(revision: number): Promise<void> {
    await Promise.all(Array.from(this.#mirrors, (mirror) => mirror.reach(revision)));
  }

  /** The names that are followed for a label, with their progress. */
  followed(label: string): readonly FollowedService[] {
    return [...(this.#services.get(label)?.values() ?? [])];
  }

  /** Whether a name with this label is being looked for or read. */
  isReading(label: string): boolean {
    return this.names.isLookingFor(label) || this.followed(label).some(({ isLoaded }) => !isLoaded);
  }

  /** The keys of the topics that have been delivered. */
  keysRead(): readonly string[] {
    const labels = [...this.#services.keys()].filter((label) => this.followed(label).some(({ isLoaded }) => isLoaded));
    return [...labels, ...this.#copies.topicsRead().filter((key) => key !== always)];
  }

  /** Does nothing before the directory is ready. Follows all spellings of a service's name. */
  follow(topic: 'nodes' | ServiceTopic | NodeTopic): void {
    const { prefix } = this.#options;
    if (!this.directory.isReady) return;
    const key = keyOfTopic(topic);
    if (topic === 'nodes') {
      const prefixes = [nodeRecords.under(prefix).prefix, failedNodeRecords.under(prefix).prefix, syncRecords.prefix];
      for (const each of prefixes) this.#copies.add(key, prefixRange(each));
    } else if ('node' in topic) {
      const record =
        topic.isFailed === true ? failedNodeRecords.under(prefix).key(topic.node) : nodeKey(topic.node, prefix);
      const isOnce = topic.glance !== undefined;
      const covering = [keyOfTopic('nodes'), ...(isOnce ? [key, keyOfTopic({ node: topic.node })] : [])];
      if (!covering.some((other) => this.#copies.has(other))) this.#copies.add(key, oneKey(record), isOnce);
    } else {
      this.#followNames(topic, key);
    }
  }

  /** `isUsed`: whether a topic with this label remains. */
  drop(topics: readonly Topic[], isUsed: (label: string) => boolean): void {
    const events = topics.flatMap((topic) => {
      const key = keyOfTopic(topic);
      const services = this.followed(key).flatMap((followed) => followed.close());
      this.#services.delete(key);
      const label = typeof topic !== 'string' && 'service' in topic ? labelOfService(topic.service) : undefined;
      if (label !== undefined && !isUsed(label)) this.directory.unfollow(label);
      return [...services, ...this.#copies.drop(key)];
    });
    this.#options.onCoverage(undefined, this.revision);
    this.#pass(events);
    this.#review();
  }

  close(): void {
    this.#isClosed = true;
    this.expiries.close();
    for (const label of this.#services.keys()) for (const followed of this.followed(label)) followed.close();
    for (const mirror of this.#mirrors) mirror.close();
  }

  #keeperState(): KeeperState {
    const { keeper } = this.directory;
    if (keeper === 'current') return keeper;
    if (keeper !== 'catching up' && this.#options.fullStore?.() !== undefined) return 'no room';
    return keeper === 'catching up' || this.#options.isCandidate?.() === true ? 'expected' : 'none';
  }

  /** The directory calls back when it has read the names. */
  #followNames(topic: ServiceTopic, key: string): void {
    const { directory, names } = this;
    const label = labelOfService(topic.service);
    directory.follow(label);
    if (directory.namesOf(label) === undefined) return;
    const listed = names.namesOf(label);
    if (listed.length === 0 && directory.isUnkept && !this.#services.has(label)) names.lookFor(topic.service);
    for (const name of listed.length > 0 ? listed : [topic.service]) {
      if (topic.isFailed === true) this.#copies.add(key, prefixRange(failedPrefix(name, this.#options.prefix)));
      else this.#followService(label, name);
    }
  }

  #namesChanged(label: string, removed: readonly string[]): void {
    this.#options.onNames(label);
    const prefix = serviceNameRecords.under(this.#options.prefix).prefix;
    if (this.#services.has(label))
      this.#pass(removed.map((name) => deletion(Buffer.from(prefix + name), this.revision)));
  }

  #followService(label: string, name: string): void {
    const byName = this.#services.get(label) ?? new Map<string, FollowedService>();
    if (byName.has(name)) return;
    const followed: FollowedService = new FollowedService({
      ...this.#options,
      name,
      keeperState: () => this.#keeperState(),
      hasLabel: () => this.directory.has('labels'),
      label: () => this.directory.recordOf(label),
      listings: () => this.#listings(label).map(putEvent),
      mayRead: () => this.#reads.take(this.#options.clock.monotonicMs()),
      open: (options) => this.#open(options),
      onChange: (events, isFirst) => {
        if (isFirst) this.expiries.wasRead(followed);
        this.#pass(isFirst ? [...events, ...this.#listings(label).map(putEvent)] : events);
        if (isFirst && this.isLoaded) this.#options.onCoverage(label, this.revision);
        if (isFirst) this.#review();
      },
    });
    this.#services.set(label, byName.set(name, followed));
  }

  /** The keys that the directory has for a label. The catalog needs them: undecided-names.ts. */
  #listings(label: string): readonly KeyValue[] {
    const prefix = serviceNameRecords.under(this.#options.prefix).prefix;
    return (this.directory.namesOf(label) ?? []).map((name) => KeyValue.create({ key: Buffer.from(prefix + name) }));
  }

  #open(options: Parameters<OpenMirror>[0], log = silentLogger): Mirror {
    const { clock, pace, random, refusalOf, service, taskName, tasks } = this.#options;
    let reached = 0;
    const mirror = createMirror(service, {
      ...options,
      clock,
      random,
      log,
      pace,
      taskName,
      tasks,
      // The first reads have waited for room already, and later a client waits.
      isAwaited: this.directory.isReady,
      stream: this.#stream,
      reads: this.#firstReads,
      ...(refusalOf && { refusalOf }),
      onSnapshot: (kvs, revision) => {
        if (revision < reached) return this.#options.onRestart();
        reached = revision;
        this.revision = Math.max(this.revision, revision);
        options.onSnapshot(kvs, revision);
        this.#review();
      },
      onChange: (events, revision) => {
        reached = revision;
        this.revision = Math.max(this.revision, revision);
        options.onChange(events, revision);
      },
      onConnection: (state, error) => {
        if (state === 'live') this.#unsettled.delete(mirror);
        else if (this.#mirrors.has(mirror)) this.#unsettled.add(mirror);
        this.#review(error);
      },
    });
    // A lookup may end after this mirror.
    if (this.#isClosed) mirror.close();
    else for (const mirrors of [this.#mirrors, this.#unsettled]) mirrors.add(mirror);
    return {
      get state() {
        return mirror.state;
      },
      get revision() {
        return mirror.revision;
      },
      get currentAtMs() {
        return mirror.currentAtMs;
      },
      reach: (revision) => mirror.reach(revision),
      close: () => {
        mirror.close();
        this.#mirrors.delete(mirror);
        this.#unsettled.delete(mirror);
        // It may have been the last one that the others waited for. Its owner is not done yet.
        if (mirror.state !== 'live') queueMicrotask(() => this.#review());
      },
    };
  }

  #pass(events: readonly Event[]): void {
    if (this.isLoaded && events.length > 0) this.#options.onChange(events, this.revision);
  }

  /** Delivers the snapshot when everything has been read, and reports the worst state of a watch. */
  #review(error?: Error): void {
    if (this.#isClosed) return;
    this.#laggingAtMs = undefined;
    const mirrors = [...this.#unsettled];
    if (!this.isLoaded && mirrors.every(({ revision }) => revision > 0)) this.#deliver();
    const isLost = mirrors.some(({ state }) => state === 'lost');
    // A service that is only being added does not make the others less current.
    const isLive = this.isLoaded && (this.state === 'live' || mirrors.every(({ state }) => state === 'live'));
    const state = isLost ? 'lost' : isLive ? 'live' : 'loading';
    if (state === this.state || this.#isClosed) return;
    this.state = state;
    this.#options.onConnection?.(state, error);
  }

  #deliver(): void {
    const services = [...this.#services.keys()].flatMap((label) => this.followed(label));
    if (!services.every(({ isLoaded }) => isLoaded)) return;
    this.isLoaded = true;
    this.keysOfSnapshot = this.keysRead();
    const kvs = [
      ...this.#copies.contents(),
      ...services.flatMap((followed) => followed.contents()),
      ...['', ...this.#services.keys()].flatMap((label) => this.#listings(label)),
    ];
    this.#options.onSnapshot(kvs, this.revision);
  }
}
