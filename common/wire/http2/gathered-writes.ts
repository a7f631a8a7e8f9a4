// The writes of connections that get one event after the other. A write costs many times as much as an
// event, so in a burst these connections are written in rounds, and their events share a write.
// The pause after a round follows from its cost, so a server that keeps up delays nothing.
//
// Worked example: a round of 300 connections takes 30 ms, so the next begins 120 ms after its end.

import type { Clock } from '../../runtime/clock.ts';
import type { Backlog } from '../../runtime/tasks/backlog.ts';

/** A connection that has had no event for this long gets the next one at once. */
export const gatherMsMax = 200;
/** The rounds take about a fifth of the time. */
const pausePerWork = 4;
/** A few connections gather enough while they are written. */
const connectionsMin = 8;

export class GatheredWrites {
  readonly #clock: Clock;
  readonly #writes: Backlog;
  #waiting = new Set<() => void>();
  #isRunning = false;

  constructor(clock: Clock, writes: Backlog) {
    this.#clock = clock;
    this.#writes = writes;
  }

  /** Calls `write` once in the next round, however often it is added. */
  add(write: () => void): void {
    this.#waiting.add(write);
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#writes.push(this.#beginRound);
  }

  readonly #beginRound = (): void => {
    const clock = this.#clock;
    const round = [...this.#waiting];
    this.#waiting = new Set();
    this.#isRunning = round.length > 0;
    let [done, workMs] = [0, 0];
    // One at a time, so that the answers to calls do not wait for a whole round.
    const writeNext = (): void => {
      const begunMs = clock.monotonicMs();
      round[done++]!();
      workMs += clock.monotonicMs() - begunMs;
      const pauseMs = Math.min(gatherMsMax, workMs * pausePerWork);
      if (done < round.length) this.#writes.push(writeNext);
      else if (done < connectionsMin || pauseMs < 1) this.#writes.push(this.#beginRound);
      else clock.after(pauseMs, this.#beginRound);
    };
    if (this.#isRunning) writeNext();
  };
}
