// The newest changes, in memory, for watchers that are slightly behind. They catch up in one turn,
// without the store, so that continuous writes cannot keep them behind forever. Bounded in count
// and bytes; older changes are read from the store.

import type { RevisionRef } from '../mvcc/key-record.ts';
import type { StoreEvent } from '../mvcc/mvcc-store.ts';
import type { HistoryChunk, StepLimits } from './history.ts';

export interface RecentLimits {
  readonly eventsMax: number;
  /** Total size of the changes' rows. */
  readonly bytesMax: number;
}

/** Number of dropped events that are removed from the array at once. */
const trimmedAtOnce = 512;

export class RecentEvents {
  readonly #limits: RecentLimits;
  /** In order; events before `#head` have been dropped. */
  #events: StoreEvent[] = [];
  #head = 0;
  #bytes = 0;
  #first: number;

  /** `next` is the first revision that will be added. */
  constructor(limits: RecentLimits, next: number) {
    this.#limits = limits;
    this.#first = next;
  }

  /** All changes from this revision on are here. */
  get firstRevision(): number {
    return this.#first;
  }

  /** Adds the events of one revision. */
  add(events: readonly StoreEvent[]): void {
    for (const event of events) {
      this.#events.push(event);
      this.#bytes += event.row.length;
    }
    while (this.#events.length - this.#head > this.#limits.eventsMax || this.#bytes > this.#limits.bytesMax) {
      this.#dropOldest();
    }
    if (this.#head >= trimmedAtOnce) {
      this.#events = this.#events.slice(this.#head);
      this.#head = 0;
    }
  }

  /**
   * Drops everything before `next`, the first revision that will be added. Used when nobody
   * watches, or when the state that the events belong to has been replaced.
   */
  reset(next: number): void {
    if (this.#events.length > 0) this.#events = [];
    this.#head = 0;
    this.#bytes = 0;
    this.#first = next;
  }

  /**
   * Returns whole revisions from `from` on, which must not be before `firstRevision`; `next` as in
   * HistoryChunk.
   */
  read(from: number, limits: StepLimits): HistoryChunk {
    const events: StoreEvent[] = [];
    let bytes = 0;
    let next = from;
    for (let i = this.#indexOf(from); i < this.#events.length; i++) {
      const event = this.#events[i]!;
      if (event.revision >= next && (events.length >= limits.rowsMax || bytes >= limits.bytesMax)) break;
      events.push(event);
      bytes += event.row.length;
      next = event.revision + 1;
    }
    return { events, next };
  }

  /** Undefined if the change is before `firstRevision`. */
  at({ main, sub }: RevisionRef): StoreEvent | undefined {
    return main < this.#first ? undefined : this.#events[this.#indexOf(main) + sub];
  }

  /** Drops a whole revision: none is ever incomplete. */
  #dropOldest(): void {
    const { revision } = this.#events[this.#head]!;
    while (this.#head < this.#events.length && this.#events[this.#head]!.revision === revision) {
      this.#bytes -= this.#events[this.#head]!.row.length;
      this.#head++;
    }
    this.#first = revision + 1;
  }

  /** Index of the first event at or after `revision`. */
  #indexOf(revision: number): number {
    let low = this.#head;
    let high = this.#events.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#events[middle]!.revision < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
