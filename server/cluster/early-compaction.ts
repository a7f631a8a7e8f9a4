// Compacts history before its retention has ended, when the store needs the room. The leader does
// so only with the default retention. DESIGN.md has the rules.

import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import { lowWaterShare } from './quota.ts';

const lookEveryMs = 1_000;
/** The history of so many looks always stays, for watchers that reconnect and for the next keeper. */
const keptLooks = 5;

export interface Space {
  readonly quotaBytes: number;
  readonly reserveBytes: number;
  /** What no compaction would free. */
  readonly liveBytes: number;
  readonly historyBytes: number;
  /** Whether a NOSPACE alarm is raised. */
  readonly isFull: boolean;
}

export interface EarlyCompactionOptions {
  readonly space: () => Space;
  readonly store: Pick<MvccStore, 'currentRevision' | 'size'>;
  readonly isLeading: () => boolean;
  /** Proposes a compaction. */
  readonly compact: (revision: number) => Promise<unknown>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** How much history must go. It may take three quarters of its room, and is then cut to half of it. */
function excessHistoryBytes({ historyBytes, isFull, liveBytes, quotaBytes, reserveBytes }: Space): number {
  // An alarm ends only below the low-water mark. Above it, history lives in the reserve.
  const roomBelow = (isFull ? lowWaterShare * quotaBytes : quotaBytes) - liveBytes;
  const room = roomBelow > 0 ? roomBelow : reserveBytes / 8;
  return historyBytes > 0.75 * room ? historyBytes - room / 2 : 0;
}

export class EarlyCompaction {
  /** When this member last compacted early, on the monotonic clock. */
  lastMs: number | undefined;
  readonly #options: EarlyCompactionOptions;
  readonly #timer: Timer;
  readonly #log: ThrottledLog;
  /** The revision at each of the last looks, oldest first. */
  readonly #revisions: number[] = [];
  #isCompacting = false;

  constructor(options: EarlyCompactionOptions) {
    this.#options = options;
    this.#log = new ThrottledLog(options.log, options.clock, { burst: 1, perSecond: 1 / 60 });
    this.#timer = options.clock.every(lookEveryMs, () => void this.#look());
  }

  stop(): void {
    this.#timer.cancel();
  }

  async #look(): Promise<void> {
    const { clock, compact, isLeading, space, store } = this.#options;
    const oldEnough = this.#revisions.push(store.currentRevision) > keptLooks ? this.#revisions.shift()! : 0;
    if (this.#isCompacting || !isLeading()) return;
    const before = space();
    const excess = excessHistoryBytes(before);
    const revision = excess > 0 ? store.size.revisionFreeing(excess, oldEnough) : undefined;
    if (revision === undefined) return;
    this.#isCompacting = true;
    try {
      await compact(revision);
      this.lastMs = clock.monotonicMs();
      this.#log.warn('compacted history early, because the store needs the room', {
        revision,
        historyBytes: before.historyBytes,
        quotaBytes: before.quotaBytes,
        advice: '"rollcall doctor" names the keys that change most',
      });
    } catch (error) {
      if (!isApiError(error, 'compacted'))
        this.#log.warn('early compaction failed', { revision, error: (error as Error).message });
    } finally {
      this.#isCompacting = false;
    }
  }
}
