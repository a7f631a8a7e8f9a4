// The names that xDS clients subscribe to. A feed follows one name for all streams with the same permissions, and
// makes one snapshot for each change. ads-stream.ts decides when a client gets them.

import type { Rules } from '../../access/acl/rights.ts';
import { seenWith } from '../../access/acl/sight.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import { resolveDirect } from '../../registry/direct/direct-list.ts';
import { type DirectQuery, queryOfName } from '../../registry/direct/direct-name.ts';
import { obstacleText } from '../../registry/resolve/resolution.ts';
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

/** What the host knows of a name. With none of these, it has not read its own registry. */
interface Answer {
  readonly snapshot?: Snapshot;
  /** It will know more in a moment. */
  readonly isPending?: boolean;
  /** Why it cannot answer this name, although it can answer others. */
  readonly problem?: string;
}

export class NameFeed {
  /** A text if the name is refused. */
  readonly query: DirectQuery | string;
  /** With the number of resources for which each reads it. */
  readonly readers = new Map<FeedReader, number>();
  /** The same query without the permissions, if these hide anything. */
  readonly #unlimited: DirectQuery | undefined;
  readonly #name: string;
  readonly #options: FeedOptions;
  readonly #onChange: () => void;
  #subscription: { readonly service: string; readonly end: () => void } | undefined;
  #answer: Answer | undefined;
  /** The last wait was in vain, so the next look does not wait. */
  #mayWait = true;

  constructor(name: string, limits: Rules | undefined, options: FeedOptions & { onChange(feed: NameFeed): void }) {
    const query = queryOfName(name, options.domains);
    const unlimited = limits && typeof query === 'object' ? query : undefined;
    this.query = unlimited ? { ...unlimited, selector: seenWith(unlimited.selector, limits!) } : query;
    this.#unlimited = unlimited;
    this.#name = name;
    this.#options = options;
    this.#onChange = () => options.onChange(this);
  }

  get answer(): Answer {
    this.#answer ??= typeof this.query === 'string' ? { problem: this.query } : this.#look(this.query);
    return this.#answer;
  }

  outdate(): void {
    this.#answer = undefined;
    this.#onChange();
  }

  close(): void {
    this.#subscription?.end();
  }

  #look(query: DirectQuery): Answer {
    const { resolver } = this.#options;
    // An alias may lead elsewhere by now.
    const service = resolver.serviceOf(query.service);
    if (this.#subscription?.service !== service) {
      this.#subscription?.end();
      this.#subscription = { service, end: resolver.subscribe(query, () => this.outdate()) };
    }
    const resolution = resolveDirect(this.#options, query, this.#mayWait);
    this.#mayWait = true;
    if (resolution.kind === 'pending') {
      void resolution.until.then((wasInTime) => {
        this.#mayWait = wasInTime;
        this.outdate();
      });
      return { isPending: true };
    }
    if (resolution.kind !== 'unavailable') {
      const isHidden =
        this.#unlimited && resolution.kind === 'absent' && resolver.resolve(this.#unlimited, false).kind === 'found';
      const snapshot = new Snapshot(this.#name, { query, resolution }, this.#options);
      return isHidden ? { snapshot, problem: 'its token may not read the instances' } : { snapshot };
    }
    const { obstacle } = resolution;
    return obstacle.datacenter !== undefined || obstacle.cause === 'unresolved'
      ? { problem: obstacleText(obstacle) }
      : {};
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

  /** Follows a name for a reader, until `close` is called. Undefined if there are too many names. */
  open(
    name: string,
    reader: FeedReader,
    { holder, limits }: { holder: Holder; limits: Rules | undefined },
  ): OpenFeed | undefined {
    const key = `${limits?.digest ?? ''} ${name}`;
    if (!this.#feeds.has(key) && !this.limit.admits(holder)) return undefined;
    const shared = this.#feeds.getOrInsertComputed(key, () => {
      const release = this.limit.take(holder)!;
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
