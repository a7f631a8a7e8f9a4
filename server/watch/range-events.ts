// The changes of one range, as events for its watchers. Watchers with the same filters get the same
// array of the same events: it is created once for a thousand watchers, and the transport
// recognizes it and encodes it once (common/wire/api/watch-response-codec.ts).

import type { Event, KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { StoreEvent } from '../mvcc/mvcc-store.ts';
import { eventMessage, type Watcher } from './watcher.ts';

/**
 * Returns the state of a key before a change: undefined if it did not exist, null if it must be
 * read first.
 */
export type Previous = (change: StoreEvent) => KeyValue | undefined | null;

export class RangeEvents {
  readonly #changes: readonly StoreEvent[];
  readonly #previous: Previous;
  /** Event arrays by the watchers' filters and options (Watcher.wish). */
  readonly #made = new Map<number, readonly Event[] | null>();

  /** Revision of the first change; Infinity if there is none. */
  readonly firstRevision: number;
  /** Number of events created so far. */
  made = 0;

  /** `changes` are in order, and all of them belong to the range. */
  constructor(changes: readonly StoreEvent[], previous: Previous) {
    this.#changes = changes;
    this.#previous = previous;
    this.firstRevision = changes[0]?.revision ?? Number.POSITIVE_INFINITY;
  }

  /** The events for one of the range's watchers; null if previous values must be read first. */
  for(watcher: Watcher): readonly Event[] | null {
    // A watcher that starts partway through these events gets its own, shorter list.
    if (watcher.nextRevision > this.firstRevision) return this.#make(watcher);
    return this.#made.getOrInsertComputed(watcher.wish, () => this.#make(watcher));
  }

  #make(watcher: Watcher): readonly Event[] | null {
    const events: Event[] = [];
    for (const change of this.#changes) {
      if (change.revision < watcher.nextRevision || !watcher.wants(change)) continue;
      const before = watcher.prevKv ? this.#previous(change) : undefined;
      if (before === null) return null;
      this.made++;
      events.push(eventMessage(change, before));
    }
    return events;
  }
}
