// Finds the ranges that contain a key, among tens of thousands. New ranges wait in a short list, and
// then become a tree. Trees of similar size are merged, so there are only a few.
// Removed ranges stay in their tree until it is merged, or until there are many of them.

import { assert } from '../../common/runtime/assert.ts';
import { type KeyRange, rangeContains } from '../mvcc/key-range.ts';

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

export interface Indexed {
  readonly range: KeyRange;
}

/**
 * An interval tree in one sorted array, which never changes. A lookup costs a logarithm plus the number of ranges
 * found. The array holds the ranges sorted by start. The middle element of each section is the root of that section.
 * `furthest` has, for each root, the furthest end of any range in its section (null: unbounded). In [a, c), [b, z),
 * [d, e), the root is [b, z), and a lookup of "y" skips the section after it, where no range reaches beyond "e".
 */
class RangeTree<T extends Indexed> {
  readonly items: readonly T[];
  readonly #furthest: (string | null)[];

  /** Takes over the array. Sorting is quick if it consists of a few sorted runs. */
  constructor(items: T[]) {
    this.items = items.sort(byStart);
    this.#furthest = new Array<string | null>(items.length).fill('');
    this.#measure(0, items.length);
  }

  visit(key: string, visit: (item: T) => void, from = 0, to = this.items.length): void {
    for (let start = from; start < to;) {
      const root = (start + to) >> 1;
      const furthest = this.#furthest[root]!;
      if (furthest !== null && furthest <= key) return;
      this.visit(key, visit, start, root);
      const item = this.items[root]!;
      // All ranges after this one start even later.
      if (item.range.start > key) return;
      const { end } = item.range;
      if (end === null || key < end) visit(item);
      start = root + 1;
    }
  }

  /**
   * Returns the furthest end of the ranges in a section, and records it for each root within. Empty
   * sections have ''.
   */
  #measure(from: number, to: number): string | null {
    if (from >= to) return '';
    const root = (from + to) >> 1;
    const reach = further(this.items[root]!.range.end, further(this.#measure(from, root), this.#measure(root + 1, to)));
    this.#furthest[root] = reach;
    return reach;
  }
}

function further(a: string | null, b: string | null): string | null {
  if (a === null || b === null) return null;
  return a > b ? a : b;
}

function byStart(a: Indexed, b: Indexed): number {
  return a.range.start < b.range.start ? -1 : a.range.start > b.range.start ? 1 : 0;
}
