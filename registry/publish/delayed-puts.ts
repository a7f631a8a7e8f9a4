// The timer for records of which only the text has changed: they are put later (reconcile.ts).

import type { Clock, Timer } from '../../common/runtime/clock.ts';

export class DelayedPuts {
  readonly #clock: Clock;
  readonly #onDue: () => void;
  #timer: Timer | undefined;
  /** On the monotonic clock. */
  #dueAtMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, onDue: () => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  /** `isForAll`: no other record is waiting for its delayed put. */
  dueIn(dueMs: number | undefined, isForAll: boolean): void {
    const atMs = dueMs === undefined ? Number.POSITIVE_INFINITY : this.#clock.monotonicMs() + dueMs;
    if (!isForAll && atMs >= this.#dueAtMs) return;
    this.#timer?.cancel();
    this.#dueAtMs = atMs;
    if (dueMs === undefined) return;
    this.#timer = this.#clock.after(dueMs, () => {
      this.#dueAtMs = Number.POSITIVE_INFINITY;
      this.#onDue();
    });
  }

  close(): void {
    this.#timer?.cancel();
  }
}
