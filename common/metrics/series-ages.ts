// Decides when the series of a name end. A series lasts while its name is in use, however long it is quiet, so a jump of
// the clock cannot end it. Afterwards it lasts for an hour, or until a limit needs its place. Pure.

import type { Clock } from '../runtime/clock.ts';

/** Many scrapes see the last value, and a service that is replaced keeps its counters. */
export const unusedSeriesMs = 3_600_000;

export interface SeriesUse<T> {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Whether its name exists, or it has something open. */
  readonly isInUse: (series: T) => boolean;
  /** Changes whenever it counts something. Reading that at each look keeps all work away from the counting. */
  readonly totalOf: (series: T) => number;
}

export class SeriesAges<T extends object> {
  readonly #use: SeriesUse<T>;
  readonly #seen = new WeakMap<T, { total: number; usedMs: number }>();

  constructor(use: SeriesUse<T>) {
    this.#use = use;
  }

  /** The series that have not ended, in their order. There are more than `countMax` only if all are in use. */
  lasting(all: Iterable<T>, countMax: number): T[] {
    const { clock, isInUse, totalOf } = this.#use;
    const nowMs = clock.monotonicMs();
    const lasting = new Set<T>();
    const unused: { readonly series: T; readonly usedMs: number }[] = [];
    for (const series of all) {
      const [total, isUsed] = [totalOf(series), isInUse(series)];
      const seen = this.#seen.getOrInsertComputed(series, () => ({ total, usedMs: nowMs }));
      if (isUsed || total !== seen.total) Object.assign(seen, { total, usedMs: nowMs });
      if (nowMs - seen.usedMs >= unusedSeriesMs) continue;
      lasting.add(series);
      if (!isUsed) unused.push({ series, usedMs: seen.usedMs });
    }
    unused.sort((one, other) => one.usedMs - other.usedMs);
    for (const { series } of unused.slice(0, Math.max(0, lasting.size - countMax))) lasting.delete(series);
    return [...lasting];
  }
}
