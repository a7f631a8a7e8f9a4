// One upstream watch on a range, and everyone who follows it: watches of clients and cached ranges.
// Followers get whole revisions. The watch never waits for one of them: a follower that cannot take
// a batch asks for it later, while it is among the recent events.

import { copyOfEvent } from '../../common/client/watch/event-copy.ts';
import { assert } from '../../common/runtime/assert.ts';
import type {
  Event,
  ResponseHeader,
  WatchCreateRequest,
  WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { ByteBudget } from '../../common/wire/byte-budget.ts';
import { createBatch, type EventBatch, RecentEvents, revisionOf } from './recent-events.ts';
import type { SeenRevisions } from './seen-revisions.ts';

export interface Follower {
  /** The next revision that it needs; 0 means "from now on", until the watch is open. */
  next: number;
  /** The watch is open, and `next` is set. */
  opened(header: ResponseHeader): void;
  /** Follows `opened`, once the recent events have been sent to `take`. */
  caughtUp?(): void;
  /** May contain events before `next`, which the follower must ignore. */
  take(batch: EventBatch): void;
  /** Everything up to the header's revision has been sent to `take`. */
  progress(header: ResponseHeader): void;
  /** Events from `next` on are no longer here: the follower has to get them in another way. */
  missed(): void;
  /** The cluster has refused or ended the watch. */
  ended(response: WatchResponse): void;
  /** The upstream stream has failed for good. */
  failed(error: Error): void;
}

export type WatchedRange = Pick<WatchCreateRequest, 'key' | 'rangeEnd' | 'prevKv'>;

export interface SharedWatchOptions {
  readonly id: number;
  readonly name: string;
  readonly range: WatchedRange;
  /** 0 for "now". */
  readonly startRevision: number;
  readonly seen: SeenRevisions;
  readonly budget: ByteBudget;
  /** The last follower has left. */
  readonly unused: () => void;
}

export class SharedWatch {
  readonly id: number;
  readonly name: string;
  readonly range: WatchedRange;
  readonly startRevision: number;
  /** When the cluster last confirmed that these credentials may watch the range. */
  confirmedMs = Number.NEGATIVE_INFINITY;
  readonly #options: SharedWatchOptions;
  readonly #followers = new Set<Follower>();
  /** They wait until the cluster has confirmed their permission. */
  readonly #candidates = new Set<Follower>();
  /** Undefined until the watch is open. */
  #recent: RecentEvents | undefined;
  /** Events of a revision whose remaining fragments have not arrived yet. */
  #incomplete: Event[] = [];

  constructor(options: SharedWatchOptions) {
    this.#options = options;
    this.id = options.id;
    this.name = options.name;
    this.range = options.range;
    this.startRevision = options.startRevision;
  }

  get isOpen(): boolean {
    return this.#recent !== undefined;
  }

  /** Whether it has, or will have, all events from this revision on (0: from now on). */
  reachesBackTo(revision: number): boolean {
    if (revision === 0) return true;
    // A watch from "now" that is not open yet starts after everything seen so far.
    const start = this.#recent?.start ?? (this.startRevision || this.#options.seen.latest.revision + 1);
    return revision >= start;
  }

  add(follower: Follower): void {
    this.#followers.add(follower);
    if (this.isOpen) this.#admit(follower);
  }

  /** Adds the follower once `permission` resolves, unless it has left by then. */
  addIf(permission: Promise<void>, follower: Follower): void {
    this.#candidates.add(follower);
    permission.then(
      () => {
        if (this.#candidates.delete(follower)) this.add(follower);
      },
      // Without a clear answer, it asks for a watch of its own, and gets the cluster's error.
      () => {
        if (this.#candidates.has(follower)) follower.missed();
      },
    );
  }

  remove(follower: Follower): void {
    const isKnown = this.#followers.delete(follower) || this.#candidates.delete(follower);
    if (isKnown && this.#followers.size + this.#candidates.size === 0) this.#options.unused();
  }

  /** Sends the follower what it has not been able to take. */
  repeatFor(follower: Follower): void {
    const recent = this.#recent;
    if (recent === undefined) return;
    if (follower.next < recent.start) {
      follower.missed();
      return;
    }
    for (const batch of recent.from(follower.next)) follower.take(batch);
  }

  /** Returns those who followed it. */
  close(): readonly Follower[] {
    const all = [...this.#followers, ...this.#candidates];
    this.#followers.clear();
    this.#candidates.clear();
    this.#recent?.clear();
    return all;
  }

  // ---- responses of the cluster

  created(header: ResponseHeader, nowMs: number): void {
    assert(this.#recent === undefined, 'a relayed watch is confirmed once');
    this.confirmedMs = nowMs;
    this.#recent = new RecentEvents(this.startRevision || header.revision + 1, this.#options.budget);
    for (const follower of [...this.#followers]) this.#admit(follower);
  }

  ended(response: WatchResponse): void {
    const candidates = new Set(this.#candidates);
    const followers = this.close();
    const { compactRevision, header } = response;
    // The watch may have started earlier than some of its followers. (A replaced history is
    // reported as a compaction at a revision that does not exist yet.)
    const isCompaction = compactRevision > 0 && compactRevision <= (header?.revision ?? 0);
    for (const follower of followers) {
      if (candidates.has(follower) || (isCompaction && follower.next >= compactRevision)) follower.missed();
      else follower.ended(response);
    }
  }

  failed(error: Error): void {
    for (const follower of this.close()) follower.failed(error);
  }

  received({ header, events, fragment }: WatchResponse): void {
    assert(header !== undefined && this.#recent !== undefined, 'an open watch gets responses with headers');
    if (events.length === 0 && !fragment) {
      for (const follower of [...this.#followers]) follower.progress(header);
      return;
    }
    // The bytes outlive the receive buffer: among the recent events, and in cached ranges.
    const all = [...this.#incomplete, ...events.map(copyOfEvent)];
    // The next fragment may continue the last revision of this one.
    const last = revisionOf(all.at(-1));
    const whole = fragment ? all.filter((event) => revisionOf(event) < last) : all;
    this.#incomplete = fragment ? all.slice(whole.length) : [];
    if (whole.length === 0) return;
    const batch = createBatch(header, whole);
    this.#recent.add(batch);
    for (const follower of [...this.#followers]) follower.take(batch);
  }

  #admit(follower: Follower): void {
    const { latest } = this.#options.seen;
    // "Now" is after everything that any client of this proxy has seen, so a client does not get
    // its own earlier writes, even if this watch has yet to deliver them.
    const next = follower.next || latest.revision + 1;
    // A watch that was created for the future has nothing to offer until then.
    if (next < this.#recent!.start) {
      follower.missed();
      return;
    }
    follower.next = next;
    follower.opened(latest);
    this.repeatFor(follower);
    if (this.#followers.has(follower)) follower.caughtUp?.();
  }
}
