// Makes the reads for one decision of the keeper: a few at a time, each repeated alone if it fails,
// and none after the deadline, because readers are waiting. The caller decides what a missing
// answer means.

import type { Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { pauseAfter, type TermContext } from './keeper-calls.ts';

/** Far below the requests that a cluster accepts from one client. */
const runningMax = 32;

export class Evidence {
  readonly #context: TermContext;
  /** Reads that wait for their turn. */
  readonly #waiting: (() => Promise<void>)[] = [];
  /** Rejects each read that has no answer yet. */
  readonly #unanswered = new Set<(error: Error) => void>();
  readonly #deadline: Timer;
  #running = 0;
  #isOver = false;
  #lastFailure = 'the cluster did not answer in time';
  #missing = 0;

  constructor(context: TermContext, timeMs: number) {
    this.#context = context;
    this.#deadline = context.clock.after(timeMs, () => this.#giveUp());
  }

  /** Rejects only when the time is over. */
  ask<T>(read: () => MaybePromise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#unanswered.add(reject);
      this.#waiting.push(async () => {
        for (let failures = 0; !this.#isOver && !this.#context.term.isOver; failures++) {
          try {
            resolve(await read());
            this.#unanswered.delete(reject);
            return;
          } catch (error) {
            this.#lastFailure = messageOf(error);
          }
          await pauseAfter(failures, this.#context);
        }
      });
      if (this.#isOver) this.#giveUp();
      else if (this.#running < runningMax) void this.#work();
    });
  }

  /** Logs `warning` with the cause if reads have remained without an answer. */
  close(warning: string): void {
    const { log, term } = this.#context;
    this.#deadline.cancel();
    if (this.#missing > 0 && !term.isOver) log.warn(warning, { reads: this.#missing, error: this.#lastFailure });
  }

  async #work(): Promise<void> {
    this.#running++;
    while (this.#waiting.length > 0) await this.#waiting.shift()!();
    this.#running--;
  }

  #giveUp(): void {
    this.#isOver = true;
    this.#waiting.length = 0;
    this.#missing += this.#unanswered.size;
    for (const reject of this.#unanswered) reject(new Error(this.#lastFailure));
    this.#unanswered.clear();
  }
}
