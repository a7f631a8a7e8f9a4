// Each page of a range says how many keys remain. Counting them again for each page would make a listing
// quadratic, so a page leaves the count for the next one. The keys of a past revision never change.

import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import type { KeyRange } from './key-range.ts';

/** Listings that are in progress at the same time. */
const listingsMax = 64;

export class PageCounts {
  readonly #counts = new Map<string, number>();

  /** `rest` has `count` keys at `revision`. */
  leave(rest: KeyRange, revision: number, count: number): void {
    this.#counts.set(idOf(rest, revision), count);
    dropOldest(this.#counts, listingsMax);
  }

  take(range: KeyRange, revision: number): number | undefined {
    if (this.#counts.size === 0) return undefined;
    const id = idOf(range, revision);
    const count = this.#counts.get(id);
    this.#counts.delete(id);
    return count;
  }
}

function idOf({ start, end }: KeyRange, revision: number): string {
  return `${revision}:${start.length}:${start}${end === null ? '' : `:${end}`}`;
}
