// Runs this host's changes of one table in turn. Each compares the whole table, so of several at once, all but
// one would have to be repeated.

import { Refusal } from '../refusal.ts';
import { asked } from './kv-answers.ts';

const waitingMax = 1000;

export class ChangeQueue {
  readonly #subject: string;
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  /** `subject`: what is changed, for the refusal. */
  constructor(subject: string) {
    this.#subject = subject;
  }

  /** Throws a Refusal if too many are waiting. Errors of the cluster become refusals too. */
  run<T>(change: () => Promise<T>): Promise<T> {
    if (this.#waiting >= waitingMax)
      throw new Refusal(429, `${waitingMax} changes of ${this.#subject} are already waiting`);
    this.#waiting++;
    const changed = this.#last.then(() => asked(change));
    // The caller gets the error, and the next change runs in any case.
    this.#last = changed.catch(() => {}).then(() => this.#waiting--);
    return changed;
  }
}
