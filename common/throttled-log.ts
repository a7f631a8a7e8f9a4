// Limits log lines that any host on the network can cause: a burst at first, then a few that count
// the omitted ones.

import type { LogFields, Logger } from './log.ts';
import type { Clock } from './runtime/clock.ts';
import { type Rate, TokenBucket } from './runtime/limits/token-bucket.ts';

export class ThrottledLog {
  readonly #log: Logger;
  readonly #clock: Clock;
  readonly #lines: TokenBucket;
  #leftOut = 0;

  constructor(log: Logger, clock: Clock, rate: Rate) {
    this.#log = log;
    this.#clock = clock;
    this.#lines = new TokenBucket(rate, clock.monotonicMs());
  }

  warn(message: string, fields: LogFields): void {
    if (!this.#lines.take(this.#clock.monotonicMs())) {
      this.#leftOut++;
      return;
    }
    this.#log.warn(message, this.#leftOut === 0 ? fields : { ...fields, alsoNotLogged: this.#leftOut });
    this.#leftOut = 0;
  }
}
