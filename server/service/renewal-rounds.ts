// Collects the routine keepalives of a fleet, so that they share a write to the leader and a round of
// confirmation. One by one, they cost three times as much. A client that renews often, or for the
// first time, does not wait here, and neither does any in a small cluster.

import type { Clock } from '../../common/runtime/clock.ts';

const roundMs = 50;
/** With fewer leases, hardly any two keepalives would share a round. */
const leasesMin = 200;
/** A keepalive is routine if the last one of its stream is at least this old. */
const routineMs = 1_000;

export class RenewalRounds {
  readonly #clock: Clock;
  readonly #leaseCount: () => number;
  #next: Promise<void> | undefined;

  constructor(clock: Clock, leaseCount: () => number) {
    this.#clock = clock;
    this.#leaseCount = leaseCount;
  }

  /** Returns the function that says for each keepalive of one stream what it must wait for. */
  forStream(): () => Promise<void> | undefined {
    let lastMs = Number.POSITIVE_INFINITY;
    return () => {
      const nowMs = this.#clock.monotonicMs();
      const isRoutine = nowMs - lastMs >= routineMs;
      lastMs = nowMs;
      return isRoutine && this.#leaseCount() >= leasesMin ? this.#round() : undefined;
    };
  }

  #round(): Promise<void> {
    this.#next ??= new Promise((resolve) =>
      this.#clock.after(roundMs, () => {
        this.#next = undefined;
        resolve();
      }),
    );
    return this.#next;
  }
}
