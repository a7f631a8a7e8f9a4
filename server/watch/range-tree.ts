// An interval tree in one sorted array, which never changes. A lookup costs a logarithm plus the
// number of ranges found.

import type { KeyRange } from '../mvcc/key-range.ts';

export interface Indexed {
  readonly range: KeyRange;
}

/**
 * The array holds the ranges sorted by start. The middle element of each section is the root of
 * that section. `furthest` has, for each root, the furthest end of any range in its section (null:
 * unbounded). In [a, c), [b, z), [d, e), the root is [b, z), and a lookup of "y" skips the section
 * after it, where no range reaches beyond "e".
 */
export class RangeTree<T extends Indexed> {
  readonly items: readonly T[];
  readonly #furthest: (string | null)[];

  /** Takes over the array. Sorting is quick if it consists of a few sorted runs. */
  constructor(items: T[]) {
    this.items = items.sort(byStart);
    this.#furthest = new Array<string | null>(items.length).fill('');
    this.#measure(0, items.length);
  }

  visit(key: string, visit: (item: T) => void, from = 0, to = this.items.length): void {
    for (let start = from; start < to; ) {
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
