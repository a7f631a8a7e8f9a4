// The size of the store as reported to operators. `inUse` is what remains after the last
// compaction, which is also what the quota counts. `allocated` is what the store occupies,
// including deleted rows whose space has not been reclaimed yet. It is never less than `inUse`.

import type { Clock } from '../../common/runtime/clock.ts';
import { TokenBucket } from '../../common/runtime/limits/token-bucket.ts';
import type { RowStore } from '../storage/row-store.ts';
import type { Quota } from './quota.ts';

/** Approximate size of members, alarms and single values, which the quota does not count. */
export const fixedRowsBytes = 4_096;

/**
 * Every client asks for the status when it connects. A measurement takes RocksDB's lock, and so blocks
 * the event loop while a compaction holds that on a busy machine.
 */
const measurements = { burst: 100, perSecond: 1 } as const;

export class StoreSizes {
  readonly #rows: RowStore;
  readonly #quota: Quota;
  readonly #clock: Clock;
  readonly #budget: TokenBucket;
  #last = 0;
  #measuring = false;

  constructor(rows: RowStore, quota: Quota, clock: Clock) {
    this.#clock = clock;
    this.#budget = new TokenBucket(measurements, clock.monotonicMs());
    this.#rows = rows;
    this.#quota = quota;
  }

  get inUse(): number {
    return this.#quota.usedBytes + fixedRowsBytes;
  }

  async allocated(): Promise<number> {
    if (this.#budget.take(this.#clock.monotonicMs())) this.#last = await this.#rows.store.approximateBytes();
    return Math.max(this.inUse, this.#last);
  }

  /** The last measurement, for callers that cannot wait. Also starts a new one. */
  get lastAllocated(): number {
    if (!this.#measuring) {
      this.#measuring = true;
      const done = (): void => {
        this.#measuring = false;
      };
      // Measuring fails if the store has failed or was replaced, which is reported elsewhere.
      this.allocated().then(done, done);
    }
    return Math.max(this.inUse, this.#last);
  }
}
