// Finds the ranges that contain a key, with their watchers: a map for single keys, and one group
// per distinct range, so that a thousand watchers of the same prefix are found as one.

import type { KeyRange } from '../mvcc/key-range.ts';
import { RangeGroup } from './range-group.ts';
import { RangeIndex } from './range-index.ts';
import type { Watcher } from './watcher.ts';

export class WatcherIndex {
  readonly #singles = new Map<string, RangeGroup>();
  readonly #groups = new Map<string, RangeGroup>();
  readonly #ranges = new RangeIndex<RangeGroup>();

  add(watcher: Watcher): void {
    const { range } = watcher;
    const group = range.single ? this.#singles.get(range.start) : this.#groups.get(rangeId(range));
    watcher.group = group ?? this.#addGroup(range);
    watcher.range = watcher.group.range;
    watcher.group.watchers.add(watcher);
  }

  #addGroup(range: KeyRange): RangeGroup {
    const group = new RangeGroup(range);
    if (range.single) this.#singles.set(range.start, group);
    else {
      this.#groups.set(rangeId(range), group);
      this.#ranges.add(group);
    }
    return group;
  }

  /** `watcher` must have been added. */
  remove(watcher: Watcher): void {
    const { group, range } = watcher;
    if (!group?.watchers.delete(watcher) || group.watchers.size > 0) return;
    if (range.single) this.#singles.delete(range.start);
    else {
      this.#groups.delete(rangeId(range));
      this.#ranges.remove(group);
    }
  }

  visit(key: string, visit: (group: RangeGroup) => void): void {
    const single = this.#singles.get(key);
    if (single !== undefined) visit(single);
    this.#ranges.visit(key, visit);
  }
}

/** Unique for each range: the length distinguishes "a" + "b" from "ab" + "". */
function rangeId(range: KeyRange): string {
  return `${range.start.length}:${range.start}${range.end === null ? '' : `:${range.end}`}`;
}
