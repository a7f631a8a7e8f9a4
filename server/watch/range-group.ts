// The watchers of one range, and the changes in it that have not been sent to them yet.

import type { KeyRange } from '../mvcc/key-range.ts';
import type { StoreEvent } from '../mvcc/mvcc-store.ts';
import type { Watcher } from './watcher.ts';

export class RangeGroup {
  readonly range: KeyRange;
  readonly watchers = new Set<Watcher>();
  /**
   * No change of the range is newer than this revision, so a watcher that starts after it has
   * nothing to catch up on. It may be too high until the key index has been searched.
   */
  changedAt = Number.MAX_SAFE_INTEGER;
  /** Changes made by the entry that is being applied. Empty between turns. */
  readonly #changes: StoreEvent[] = [];

  constructor(range: KeyRange) {
    this.range = range;
  }

  get pending(): number {
    return this.#changes.length;
  }

  push(change: StoreEvent): void {
    this.changedAt = change.revision;
    this.#changes.push(change);
  }

  take(): StoreEvent[] {
    return this.#changes.splice(0);
  }
}
