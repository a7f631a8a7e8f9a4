// Finds the ranges that contain a key, among tens of thousands. New ranges wait in a short list, and
// then become a tree (range-tree.ts). Trees of similar size are merged, so there are only a few.
// Removed ranges stay in their tree until it is merged, or until there are many of them.

import { assert } from '../../common/runtime/assert.ts';
import { rangeContains } from '../mvcc/key-range.ts';
import { type Indexed, RangeTree } from './range-tree.ts';

export type { Indexed };

const freshMax = 16;
/** Each tree is at least this many times as large as the next, and as the number of removed ranges. */
const growth = 6;

export class RangeIndex<T extends Indexed> {
  /** The largest comes first. */
  readonly #trees: RangeTree<T>[] = [];
  #fresh: T[] = [];
  readonly #gone = new Set<T>();

  add(item: T): void {
    this.#fresh.push(item);
    if (this.#fresh.length > freshMax) this.#merge(false);
  }

  /** `item` must have been added, and is not added again. */
  remove(item: T): void {
    const at = this.#fresh.indexOf(item);
    if (at >= 0) {
      this.#fresh[at] = this.#fresh[this.#fresh.length - 1]!;
      this.#fresh.pop();
      return;
    }
    assert(!this.#gone.has(item), 'a range is removed twice');
    this.#gone.add(item);
    if (this.#gone.size * growth > this.#trees[0]!.items.length) this.#merge(true);
  }

  /** Calls `visit` with each item whose range holds `key`, in no particular order. */
  visit(key: string, visit: (item: T) => void): void {
    const visitKept = this.#gone.size === 0 ? visit : (item: T) => this.#gone.has(item) || visit(item);
    for (const tree of this.#trees) tree.visit(key, visitKept);
    for (const item of this.#fresh) if (rangeContains(item.range, key)) visit(item);
  }

  #merge(takesAll: boolean): void {
    let items = this.#fresh;
    this.#fresh = [];
    while (this.#trees.length > 0 && (takesAll || this.#trees.at(-1)!.items.length < growth * items.length)) {
      const kept = this.#trees.pop()!.items.filter((item) => !this.#gone.delete(item));
      items = kept.concat(items);
    }
    if (items.length > 0) this.#trees.push(new RangeTree(items));
  }
}
