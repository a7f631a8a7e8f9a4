// Limits how many reads a client repeats after "too many requests". An overloaded cluster must see
// fewer requests, not more: without a budget, each refusal would come back several times (Google's
// SRE book, "Handling Overload").

import type { Clock } from '../../runtime/clock.ts';

const retriesMax = 10;
/** Each answer earns this share of a retry, and so does each second. */
const share = 0.1;

export class RetryBudget {
  readonly #clock: Clock;
  #retries = retriesMax;
  #countedAtMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#countedAtMs = clock.monotonicMs();
  }

  succeeded(): void {
    this.#retries = Math.min(retriesMax, this.#retries + share);
  }

  /** Returns false if the budget is spent. */
  take(): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#retries = Math.min(retriesMax, this.#retries + (share * (nowMs - this.#countedAtMs)) / 1000);
    this.#countedAtMs = nowMs;
    if (this.#retries < 1) return false;
    this.#retries--;
    return true;
  }
}
