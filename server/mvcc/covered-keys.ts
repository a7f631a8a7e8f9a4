// A union of key ranges, stored as disjoint intervals in order, so that a binary search finds out
// whether it contains a key. With plain lists of ranges, checking one large transaction would take
// quadratic time and block the node for seconds.
//
// Worked example (tested in covered-keys.test.ts): [b, d), then the key "a", then [c, f) give [a,
// a\0) [b, f).

import type { KeyRange } from './key-range.ts';

/** start <= key < end; null means that there is no end. */
interface Interval {
  readonly start: string;
  readonly end: string | null;
}

export class CoveredKeys {
  /** Sorted; each ends before the next one starts. */
  readonly #intervals: Interval[] = [];

  /** The first key of each interval. */
  starts(): readonly string[] {
    return this.#intervals.map(({ start }) => start);
  }

  has(key: string): boolean {
    const before = this.#intervals[this.#startingAfter(key) - 1];
    const end = before?.end;
    return end === null || (end !== undefined && key < end);
  }

  /** Whether every possible key of the range is covered. */
  covers(range: KeyRange): boolean {
    if (range.single) return this.has(range.start);
    const end = this.#intervals[this.#startingAfter(range.start) - 1]?.end;
    if (end === undefined) return false;
    if (end === null) return true;
    return range.start < end && range.end !== null && range.end <= end;
  }

  /** Whether any key of a range with two ends is covered. */
  overlaps({ end, start }: KeyRange): boolean {
    const next = this.#intervals[this.#startingAfter(start)];
    return this.has(start) || (next !== undefined && (end === null || next.start < end));
  }

  add(range: KeyRange): void {
    let { start } = range;
    // The next possible key after `start` is `start` followed by "\0".
    let end = range.single ? `${start}\0` : range.end;
    if (end !== null && end <= start) return;
    let from = this.#startingAfter(start);
    const before = this.#intervals[from - 1];
    if (before !== undefined && (before.end === null || before.end >= start)) {
      from--;
      start = before.start;
      end = later(end, before.end);
    }
    let to = from;
    for (; to < this.#intervals.length; to++) {
      const next = this.#intervals[to]!;
      if (end !== null && next.start > end) break;
      end = later(end, next.end);
    }
    const isUnchanged = !range.single && start === range.start && end === range.end;
    this.#intervals.splice(from, to - from, isUnchanged ? range : { start, end });
  }

  /** Position of the first interval that starts after `key`. */
  #startingAfter(key: string): number {
    let low = 0;
    let high = this.#intervals.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#intervals[middle]!.start <= key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function later(a: string | null, b: string | null): string | null {
  return a === null || b === null ? null : a > b ? a : b;
}
