// A stable merge sort that pauses after each millisecond or two of work. Pure.

/** So many items are sorted without a pause, and ten times as many are merged. */
export const sortedAtOnceMax = 1_000;
const mergedAtOnceMax = 10 * sortedAtOnceMax;

export interface SortOptions<T> {
  readonly compare: (a: T, b: T) => number;
  /** Only so many of the first are wanted; 0 and less mean all. */
  readonly limit: number;
  readonly pause: () => Promise<void>;
}

export async function sortInSlices<T>(items: readonly T[], options: SortOptions<T>): Promise<T[]> {
  const { compare, limit, pause } = options;
  const wanted = Math.min(items.length, limit > 0 ? limit : items.length);
  if (items.length <= sortedAtOnceMax) {
    await pause();
    return items.toSorted(compare).slice(0, wanted);
  }
  const middle = items.length >> 1;
  const left = await sortInSlices(items.slice(0, middle), options);
  const right = await sortInSlices(items.slice(middle), options);
  const merged: T[] = [];
  for (let [l, r] = [0, 0]; merged.length < wanted; ) {
    const takesLeft = r === right.length || (l < left.length && compare(left[l]!, right[r]!) <= 0);
    if (merged.push(takesLeft ? left[l++]! : right[r++]!) % mergedAtOnceMax === 0) await pause();
  }
  return merged;
}
