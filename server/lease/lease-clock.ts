// The time in which leases run out. It stands still while this member could not renew them: while
// the process is paused or its event loop is blocked, and while renewals wait for a majority or for
// the log. It is never faster than the monotonic clock, so no lease ends before its TTL.
//
// Worked example: looks at 0 ms and 200 ms, then a pause, then a look at 25,200 ms -> 700 ms.

import type { Clock } from '../../common/runtime/clock.ts';

/** A longer time between two looks, or a longer wait of a renewal, is a stall. */
export const stallMs = 500;

export class LeaseClock {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Both at the last look. */
  #leaseMs: number;
  #realMs: number;
  #isStalled = false;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.#realMs = this.#leaseMs = clock.monotonicMs();
  }

  /** For how long it has stood still since the start. */
  get stoppedMs(): number {
    return this.#clock.monotonicMs() - this.monotonicMs();
  }

  monotonicMs(): number {
    return this.#at(this.#clock.monotonicMs());
  }

  /** Call this a few times a second. `waitedMs`: for how long the oldest read has waited. */
  look(waitedMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#leaseMs = this.#at(nowMs);
    this.#realMs = nowMs;
    this.#isStalled = waitedMs > stallMs;
  }

  #at(realMs: number): number {
    return this.#leaseMs + (this.#isStalled ? 0 : Math.min(stallMs, realMs - this.#realMs));
  }
}
