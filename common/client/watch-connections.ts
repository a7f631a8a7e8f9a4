// Remembers when a lease was last renewed over each connection that carries watches. Such an answer
// proves that the member works and has a leader, so its watch streams need no probes.

import type { Clock } from '../runtime/clock.ts';

export interface WatchProof {
  /** When all members with watches of this client were last known to work, on the monotonic clock. */
  watchesProvenAtMs(): number;
}

export class WatchConnections implements WatchProof {
  readonly #clock: Clock;
  readonly #byConnection = new Map<object, { streams: number; renewedAtMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call the result once, when the watch stream has ended. */
  add(connection: object): () => void {
    const entry = this.#byConnection.get(connection) ?? { streams: 0, renewedAtMs: Number.NEGATIVE_INFINITY };
    this.#byConnection.set(connection, entry);
    entry.streams++;
    return () => {
      if (--entry.streams === 0) this.#byConnection.delete(connection);
    };
  }

  renewed(connection: object): void {
    const entry = this.#byConnection.get(connection);
    if (entry !== undefined) entry.renewedAtMs = this.#clock.monotonicMs();
  }

  watchesProvenAtMs(): number {
    const times = Array.from(this.#byConnection.values(), ({ renewedAtMs }) => renewedAtMs);
    return times.length === 0 ? Number.NEGATIVE_INFINITY : Math.min(...times);
  }
}
