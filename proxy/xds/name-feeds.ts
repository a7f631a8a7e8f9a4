// The names that xDS clients subscribe to. A feed follows one name for all streams with the same permissions, and
// makes one snapshot for each change. ads-stream.ts decides when a client gets them.

import type { Rules } from '../../access/acl/rights.ts';
import { seenWith } from '../../access/acl/sight.ts';
import { cached } from '../../common/runtime/cached.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { type DirectQuery, queryOfName } from '../../registry/direct/direct-name.ts';
import { Snapshot, type SnapshotOptions } from './snapshot.ts';

/** Each may cost the cluster a watch. */
const namesMax = 5_000;

export interface FeedOptions extends SnapshotOptions {
  readonly clock: Pick<Clock, 'atTurnEnd'>;
}

export interface FeedReader {
  /** One of its feeds may have other resources. */
  update(): void;
}

export class NameFeed {
  readonly query: DirectQuery;
  /** With the number of resources for which each reads it. */
  readonly readers = new Map<FeedReader, number>();
  readonly #name: string;
  readonly #options: FeedOptions;
  readonly #onChange: () => void;
  #subscription: { readonly service: string; readonly end: () => void } | undefined;
  #snapshot: Snapshot | undefined;
  #isStale = true;

  constructor(name: string, limits: Rules | undefined, options: FeedOptions & { onChange(feed: NameFeed): void }) {
    const query = queryOfName(name);
    this.query = limits === undefined ? query : { ...query, selector: seenWith(query.selector, limits) };
    this.#name = name;
    this.#options = options;
    this.#onChange = () => options.onChange(this);
  }

  /** Undefined while the answer cannot be known. Clients then keep their last one. */
  get snapshot(): Snapshot | undefined {
    if (this.#isStale) this.#snapshot = this.#look();
    this.#isStale = false;
    return this.#snapshot;
  }

  outdate(): void {
    this.#isStale = true;
    this.#onChange();
  }

  close(): void {
    this.#subscription?.end();
  }

  #look(): Snapshot | undefined {
    const { hosts, resolver } = this.#options;
    // An alias may lead elsewhere by now.
    const service = resolver.serviceOf(this.query.service);
    if (this.#subscription?.service !== service) {
      this.#subscription?.end();
      this.#subscription = { service, end: resolver.subscribe(this.query, () => this.outdate()) };
    }
    const resolution = resolver.resolve(this.query);
    if (resolution.kind === 'pending') void resolution.until.then(() => this.outdate());
    if (resolution.kind === 'pending' || resolution.kind === 'unavailable') return undefined;
    const { serving } = resolution.tier.selection;
    const isUnresolved = serving.every((it) => it.family === 0 && !hosts.addresses(it.instance.address.toLowerCase()));
    if (serving.length > 0 && isUnresolved) return undefined;
    return new Snapshot(this.#name, { resolution, tag: this.query.tag }, this.#options);
  }
}

export class NameFeeds {
  readonly limit = new FairShare({ name: 'xDS names', max: namesMax });
  readonly #options: FeedOptions;
  /** By the permissions and the name. */
  readonly #feeds = new Map<string, OpenFeed>();
  readonly #due = new Set<FeedReader>();

  constructor(options: FeedOptions) {
    this.#options = options;
  }

  /** Follows a name for a reader, until `close` is called. Throws an ApiError if there are too many names. */
  open(name: string, reader: FeedReader, { holder, limits }: { holder: Holder; limits: Rules | undefined }): OpenFeed {
    const key = `${limits?.digest ?? ''} ${name}`;
    const shared = cached(this.#feeds, key, () => {
      const release = this.limit.take(holder);
      if (release === undefined)
        throw new ApiError(Status.RESOURCE_EXHAUSTED, `this host follows ${namesMax} names already`);
      const feed = new NameFeed(name, limits, { ...this.#options, onChange: (it) => this.#tell(it) });
      const close = (leaving: FeedReader): void => {
        const left = feed.readers.get(leaving)! - 1;
        if (left > 0) feed.readers.set(leaving, left);
        else feed.readers.delete(leaving);
        if (feed.readers.size > 0) return;
        this.#feeds.delete(key);
        feed.close();
        release();
      };
      return { feed, close };
    });
    const { readers } = shared.feed;
    readers.set(reader, (readers.get(reader) ?? 0) + 1);
    return shared;
  }

  /** Something has changed that any answer may depend on. */
  outdate(): void {
    for (const { feed } of this.#feeds.values()) feed.outdate();
  }

  /** The changes of one turn share an update. */
  #tell(feed: NameFeed): void {
    if (this.#due.size === 0) {
      this.#options.clock.atTurnEnd(() => {
        const readers = [...this.#due];
        this.#due.clear();
        for (const reader of readers) reader.update();
      });
    }
    for (const reader of feed.readers.keys()) this.#due.add(reader);
  }
}

/** All readers of a feed share one, because a host may have 50,000 subscriptions. */
export interface OpenFeed {
  readonly feed: NameFeed;
  /** Undoes one `open` of this reader. */
  close(reader: FeedReader): void;
}
