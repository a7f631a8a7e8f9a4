// A step through history, prepared for the watchers of each range: filtered once for all watchers
// of a range.

import type { Event } from '../../common/wire/api/generated/messages.ts';
import { rangeContains } from '../mvcc/key-range.ts';
import type { HistoryChunk } from './history.ts';
import { type Previous, RangeEvents } from './range-events.ts';
import type { RangeGroup, Watcher } from './watcher.ts';

/** Examining this many changes counts as one unit of work. */
const looksPerWork = 64;
/** A step with this many events is worth keeping even if there are newer events. */
const longEvents = 64;

export class HistoryStep {
  readonly chunk: HistoryChunk;
  readonly #previous: Previous;
  readonly #byRange = new Map<RangeGroup, RangeEvents>();
  #work = 0;

  constructor(chunk: HistoryChunk, previous: Previous) {
    this.chunk = chunk;
    this.#previous = previous;
  }

  get isLong(): boolean {
    return this.chunk.events.length >= longEvents;
  }

  /** The watcher's events of this step; null if previous values must be read first. */
  for(watcher: Watcher): readonly Event[] | null {
    const range = this.#ofRange(watcher.group!);
    const madeBefore = range.made;
    const events = range.for(watcher);
    this.#work += range.made - madeBefore;
    return events;
  }

  #ofRange(group: RangeGroup): RangeEvents {
    let events = this.#byRange.get(group);
    if (events === undefined) {
      const { events: all } = this.chunk;
      const own = all.filter(({ key }) => rangeContains(group.range, key));
      events = new RangeEvents(own, this.#previous);
      this.#byRange.set(group, events);
      this.#work += Math.ceil(all.length / looksPerWork);
    }
    return events;
  }

  /** Units of work since the last call. */
  takeWork(): number {
    const work = this.#work;
    this.#work = 0;
    return work;
  }
}
