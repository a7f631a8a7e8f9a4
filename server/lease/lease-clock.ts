// The time in which leases run out. It stands still while this member could not renew them: while
// the process is paused or its event loop is blocked, and while renewals wait for a majority or for
// the log. It runs slowly while renewals may lie unread at a member. It is never faster than the
// monotonic clock, so no lease ends before its TTL.
//
// Worked example: looks at 0 ms and 200 ms, then a pause, then a look at 25,200 ms -> 700 ms.

import type { Clock } from '../../common/runtime/clock.ts';

/** A longer time between two looks, or a longer wait of a renewal, is a stall. */
export const stallMs = 500;
/** Clients can cause unread input for as long as they like, so that must not stop the clock. */
const slow = { speed: 1 / 4, forMs: 2_000 } as const;

export class LeaseClock {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Both at the last look. */
  #leaseMs: number;
  #realMs: number;
  #speed = 1;
  #slowUntilMs = Number.NEGATIVE_INFINITY;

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

  /** Call this a few times a second. `waitedMs`: for how long the oldest read has waited. */
  look(waitedMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#leaseMs = this.#at(nowMs);
    this.#realMs = nowMs;
    this.#speed = waitedMs > stallMs ? 0 : nowMs < this.#slowUntilMs ? slow.speed : 1;
  }

  /** A member reads its clients late. Takes effect at the next look. */
  slowDown(): void {
    this.#slowUntilMs = this.#clock.monotonicMs() + slow.forMs;
  }

  #at(realMs: number): number {
    return this.#leaseMs + this.#speed * Math.min(stallMs, realMs - this.#realMs);
  }
}
