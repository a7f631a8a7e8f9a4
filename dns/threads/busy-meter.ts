// Decides when the main thread needs help. Another thread takes 40 MB, and makes each
// query cost more, because it must ask the main thread for all that it has not cached.

/**
 * Batches grow with the load, and each query in them gets cheaper. So a thread that rests at all
 * can still answer many more.
 */
const utilizationMax = 0.95;
/** One busy period may be due to an empty cache, or to code that is not compiled yet. */
const busyPeriodsMin = 2;

/** The totals of `performance.eventLoopUtilization`, in ms. */
export interface LoopTimes {
  readonly active: number;
  readonly idle: number;
}

/** Call the result once a period. It says whether the thread has had next to no rest lately. */
export function busyMeter(read: () => LoopTimes): () => boolean {
  let last = read();
  let busyPeriods = 0;
  return () => {
    const before = last;
    last = read();
    const [activeMs, idleMs] = [last.active - before.active, last.idle - before.idle];
    busyPeriods = activeMs > utilizationMax * (activeMs + idleMs) ? busyPeriods + 1 : 0;
    return busyPeriods >= busyPeriodsMin;
  };
}
