// Finds the ranges that contain a key, with their watchers. There is one group per distinct range, so
// that a thousand watchers of the same prefix are found as one. Single keys and directories are nearly
// all that a fleet watches, and are found by hashing. Other ranges are in interval trees.

import type { KeyRange } from '../mvcc/key-range.ts';
import { RangeIndex } from './range-index.ts';
import type { Watcher } from './watcher.ts';
import { RangeGroup } from './watcher.ts';

/** Bounds what a key with many slashes costs. Longer prefixes count as other ranges. */
const directoryBytesMax = 255;

export class WatcherIndex {
  readonly #singles = new Map<string, RangeGroup>();
  /** By prefix, which ends with a slash. */
  readonly #directories = new Map<string, RangeGroup>();
  /** How many of those have each length. */
  readonly #lengths = new Uint32Array(directoryBytesMax + 1);
  readonly #others = new Map<string, RangeGroup>();
  readonly #ranges = new RangeIndex<RangeGroup>();

  add(watcher: Watcher): void {
    const [groups, id] = this.#placeOf(watcher.range);
    let group = groups.get(id);
    if (group === undefined) {
      group = new RangeGroup(watcher.range);
      groups.set(id, group);
      if (groups === this.#directories) this.#lengths[id.length]!++;
      if (groups === this.#others) this.#ranges.add(group);
    }
    watcher.group = group;
    watcher.range = group.range;
    group.watchers.add(watcher);
  }

  /** `watcher` must have been added. */
  remove(watcher: Watcher): void {
    const { group, range } = watcher;
    if (!group?.watchers.delete(watcher) || group.watchers.size > 0) return;
    const [groups, id] = this.#placeOf(range);
    groups.delete(id);
    if (groups === this.#directories) this.#lengths[id.length]!--;
    if (groups === this.#others) this.#ranges.remove(group);
  }

  visit(key: string, visit: (group: RangeGroup) => void): void {
    const single = this.#singles.get(key);
    if (single !== undefined) visit(single);
    for (let end = key.indexOf('/') + 1; end > 0 && end <= directoryBytesMax; end = key.indexOf('/', end) + 1) {
      const directory = this.#lengths[end] === 0 ? undefined : this.#directories.get(key.slice(0, end));
      if (directory !== undefined) visit(directory);
    }
    this.#ranges.visit(key, visit);
  }

  #placeOf({ end, single, start }: KeyRange): readonly [groups: Map<string, RangeGroup>, id: string] {
    if (single || end === `${start}\0`) return [this.#singles, start];
    // "0" is the byte after "/".
    const isDirectory = start.length <= directoryBytesMax && start.endsWith('/') && end === `${start.slice(0, -1)}0`;
    if (isDirectory) return [this.#directories, start];
    // The length distinguishes "a" + "b" from "ab" + "".
    return [this.#others, `${start.length}:${start}${end === null ? '' : `:${end}`}`];
  }
}
