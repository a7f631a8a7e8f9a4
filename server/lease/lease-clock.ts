// The time in which leases run out. It stands still while this member could not renew them: while
// the process is paused or its event loop is blocked, and while renewals wait for a majority or for
// the log in vain. It runs slowly while they are confirmed late, or may lie unread at a member. It is never
// faster than the monotonic clock, so no lease ends before its TTL.
//
// Worked example: looks at 0 ms and 200 ms, then a pause, then a look at 25,200 ms -> 700 ms.

import type { Clock } from '../../common/runtime/clock.ts';

/** A longer time between two looks is a stall. A renewal's wait for its confirmation counts for no more than this. */
export const stallMs = 500;
/** Clients can cause unread input for as long as they like, so that must not stop the clock. */
const slow = { speed: 1 / 4, forMs: 2_000 } as const;
/** When a silent majority returns, the renewals that it holds need a moment to arrive. */
const cutOffForMs = 1_000;

export class LeaseClock {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Both at the last look. */
  #leaseMs: number;
  #realMs: number;
  #speed = 1;
  #slowUntilMs = Number.NEGATIVE_INFINITY;
  #cutOffUntilMs = Number.NEGATIVE_INFINITY;
  #roundsOver = 0;
  /** The last look at which that number had grown. */
  #roundOverAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.#realMs = this.#leaseMs = clock.monotonicMs();
  }

  /** How far it has fallen behind since the start. */
  get stoppedMs(): number {
    return this.#clock.monotonicMs() - this.monotonicMs();
  }

  monotonicMs(): number {
    return this.#at(this.#clock.monotonicMs());
  }

  /** Call this a few times a second, with the wait of the oldest read and the number of confirmed rounds so far. */
  look(waitedMs: number, roundsOver = 0): void {
    const nowMs = this.#clock.monotonicMs();
    this.#leaseMs = this.#at(nowMs);
    this.#realMs = nowMs;
    if (roundsOver > this.#roundsOver) [this.#roundsOver, this.#roundOverAtMs] = [roundsOver, nowMs];
    const isStalled = nowMs < this.#cutOffUntilMs || Math.min(waitedMs, nowMs - this.#roundOverAtMs) > stallMs;
    this.#speed = isStalled ? 0 : Math.min(stallMs / waitedMs, nowMs < this.#slowUntilMs ? slow.speed : 1);
  }

  /** A member reads its clients late. Takes effect at the next look. */
  slowDown(): void {
    this.#slowUntilMs = this.#clock.monotonicMs() + slow.forMs;
  }

  /** This member hears no majority, so renewals may wait at its followers. Takes effect at the next look. */
  cutOff(): void {
    this.#cutOffUntilMs = this.#clock.monotonicMs() + cutOffForMs;
  }

  #at(realMs: number): number {
    return this.#leaseMs + this.#speed * Math.min(stallMs, realMs - this.#realMs);
  }
}
