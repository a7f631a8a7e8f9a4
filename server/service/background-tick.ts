// Collects the routine calls of a fleet: keepalives, and calls that their clients have marked as background
// work. They begin together, and so share the messages between members. One by one, they cost three times
// as much. Waiting promises nothing: a client counts a TTL from when it has sent its keepalive.

import type { Clock } from '../../common/runtime/clock.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';

const tickMs = 250;
/** With fewer leases, hardly any two calls would share a tick, so none waits. */
export const fleetLeasesMin = 200;
/** A keepalive is routine if the last one of its stream is this old, and a tick is little of its TTL. */
const routine = { afterMs: 1_000, ttlSecondsMin: 10 } as const;

export class BackgroundTick {
  readonly #clock: Clock;
  readonly #leaseCount: () => number;
  #next: Promise<void> | undefined;
  #writing = 0;
  #wasWriting = false;

  constructor(clock: Clock, leaseCount: () => number) {
    this.#clock = clock;
    this.#leaseCount = leaseCount;
  }

  /** Undefined if background work need not wait. */
  next(): Promise<void> | undefined {
    if (this.#leaseCount() < fleetLeasesMin) return undefined;
    this.#next ??= new Promise((resolve) =>
      this.#clock.after(tickMs, () => {
        this.#next = undefined;
        this.#wasWriting = this.#writing > 0;
        resolve();
      }),
    );
    return this.#next;
  }

  /** Whether background writes of an earlier tick are still unanswered. More of them would delay discovery. */
  get isBehind(): boolean {
    return this.#wasWriting;
  }

  async write<Answer>(run: () => MaybePromise<Answer>): Promise<Answer> {
    this.#writing++;
    try {
      return await run();
    } finally {
      if (--this.#writing === 0) this.#wasWriting = false;
    }
  }

  /** Returns the function that says for each keepalive of one stream what it must wait for. */
  forKeepAlives(): (ttlSeconds: number) => Promise<void> | undefined {
    let lastMs = Number.POSITIVE_INFINITY;
    return (ttlSeconds) => {
      const nowMs = this.#clock.monotonicMs();
      const isRoutine = nowMs - lastMs >= routine.afterMs && ttlSeconds >= routine.ttlSecondsMin;
      lastMs = nowMs;
      return isRoutine ? this.next() : undefined;
    };
  }
}
