// Many small jobs that can arise at once, such as one for each connection. They run in order from the end
// of this turn on, for a few milliseconds in each. shared-turns.ts is for jobs whose owners must take turns.

import type { Clock } from '../clock.ts';
import { Fifo } from '../fifo.ts';
import { turnMsMax } from './shared-turns.ts';

/** Reading the clock costs as much as the smallest jobs. */
const jobsPerLook = 8;

export class Backlog {
  readonly #clock: Clock;
  readonly #jobs = new Fifo<() => void>();
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  push(job: () => void): void {
    this.#jobs.push(job);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#jobs.length === 0) return;
    this.#isScheduled = true;
    this.#clock.atTurnEnd(this.#run);
  }

  readonly #run = (): void => {
    const untilMs = this.#clock.monotonicMs() + turnMsMax;
    try {
      for (let done = 1; this.#jobs.length > 0; done++) {
        this.#jobs.shift()!();
        if (done % jobsPerLook === 0 && this.#clock.monotonicMs() >= untilMs) break;
      }
    } finally {
      this.#isScheduled = false;
      this.#schedule();
    }
  };
}
