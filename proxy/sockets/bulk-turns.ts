// Keeps the turns of the event loop short while the proxy relays bulk data, so that DNS, checks and
// short messages are not delayed. Node reads a socket up to 32 times in a turn. Beyond the budget of
// a turn, the readers of long chunks wait here, and continue in the order in which they came.

import type { Clock } from '../../common/runtime/clock.ts';

/** A few milliseconds of work. */
const turnBytesMax = 4 * 1024 * 1024;
/** Each of them reads one chunk at least. */
const resumedPerTurn = 16;
/** A shorter chunk is a message, and never waits. */
const bulkBytesMin = 16 * 1024;

export class BulkTurns {
  readonly #clock: Clock;
  /** One entry for each paused reader at most. */
  readonly #waiting = new Set<() => void>();
  #bytes = 0;
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a chunk. Returns false if its reader must pause, and call `wait`. */
  spend(bytes: number): boolean {
    if (bytes < bulkBytesMin) return true;
    this.#bytes += bytes;
    this.#schedule();
    return this.#bytes < turnBytesMax;
  }

  /** Calls `resume` when it is the reader's turn, which may be now. */
  wait(resume: () => void): void {
    if (this.#bytes < turnBytesMax && this.#waiting.size === 0) resume();
    else {
      this.#waiting.add(resume);
      this.#schedule();
    }
  }

  #schedule(): void {
    if (!this.#isScheduled) this.#clock.atTurnEnd(this.#nextTurn);
    this.#isScheduled = true;
  }

  readonly #nextTurn = (): void => {
    this.#isScheduled = false;
    this.#bytes = 0;
    let count = 0;
    for (const resume of this.#waiting) {
      if (count++ === resumedPerTurn) break;
      this.#waiting.delete(resume);
      resume();
    }
    if (this.#waiting.size > 0) this.#schedule();
  };
}
