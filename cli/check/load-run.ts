// Drives puts against a cluster. A number of clients, each on its own connection with one request
// at a time, get requests at a steady rate for some time, or as fast as they can until a total is
// reached. Requests wait while all clients are busy, at most one per client; beyond that, the rate
// is not reached, which the throughput shows.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { PutRequest } from '../../common/wire/api/generated/messages.ts';
import { LoadRecord, type LoadSummary } from './load-summary.ts';

/**
 * Timers are not more precise than this; requests that become due in between are issued together.
 */
const feedMs = 5;
const progressMs = 1_000;

export type Put = (request: PutRequest) => unknown;

export interface Rate {
  readonly perSecond: number;
  readonly durationMs: number;
}

export interface LoadOptions {
  readonly clock: Clock;
  /** One for each client. */
  readonly puts: readonly Put[];
  /** Either a rate for some time, or a number of requests. */
  readonly amount: Rate | { readonly total: number };
  readonly nextRequest: () => PutRequest;
  readonly progress: (text: string) => void;
  /** When aborted, no more requests are issued, and those in progress are awaited. */
  readonly signal: AbortSignal;
}

/** Resolves when all issued requests have been answered. */
export function runLoad(options: LoadOptions): Promise<LoadSummary> {
  return new Promise((resolve) => new LoadRun(options, resolve).start());
}

class LoadRun {
  readonly #options: LoadOptions;
  readonly #resolve: (summary: LoadSummary) => void;
  readonly #record = new LoadRecord();
  readonly #idle: Put[];
  /** Issued, but not sent yet. */
  #waiting = 0;
  /** The fraction of a request that is due according to the rate. */
  #credit = 0;
  #startMs = 0;
  #fedMs = 0;
  #feeding = true;
  #feedTimer: Timer | undefined;
  #progressTimer: Timer | undefined;

  constructor(options: LoadOptions, resolve: (summary: LoadSummary) => void) {
    this.#options = options;
    this.#resolve = resolve;
    this.#idle = [...options.puts];
  }

  start(): void {
    const { clock, amount, signal } = this.#options;
    this.#startMs = this.#fedMs = clock.monotonicMs();
    signal.addEventListener('abort', () => this.#stopFeeding(), { once: true });
    this.#progressTimer = clock.every(progressMs, () => this.#showProgress());
    if ('total' in amount) {
      this.#waiting = amount.total;
      this.#feeding = false;
      this.#send();
    } else {
      // The first request is due immediately.
      this.#credit = 1;
      this.#feed(amount);
    }
    if (signal.aborted) this.#stopFeeding();
  }

  #feed(rate: Rate): void {
    const { clock, puts } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#credit += ((nowMs - this.#fedMs) * rate.perSecond) / 1_000;
    this.#fedMs = nowMs;
    const room = puts.length - this.#waiting + this.#idle.length;
    const fed = Math.min(Math.floor(this.#credit), room);
    this.#waiting += fed;
    this.#credit = Math.min(this.#credit - fed, 1);
    if (nowMs - this.#startMs >= rate.durationMs) this.#feeding = false;
    else this.#feedTimer = clock.after(feedMs, () => this.#feed(rate));
    this.#send();
  }

  #stopFeeding(): void {
    this.#feeding = false;
    this.#feedTimer?.cancel();
    this.#waiting = 0;
    this.#send();
  }

  #send(): void {
    while (this.#waiting > 0) {
      const put = this.#idle.pop();
      if (put === undefined) return;
      this.#waiting--;
      void this.#one(put);
    }
    if (!this.#feeding && this.#idle.length === this.#options.puts.length) this.#finish();
  }

  async #one(put: Put): Promise<void> {
    const { clock, nextRequest } = this.#options;
    const startMs = clock.monotonicMs();
    try {
      await put(nextRequest());
      this.#record.answered(clock.monotonicMs() - startMs);
    } catch (error) {
      this.#record.failed(error);
    }
    this.#idle.push(put);
    this.#send();
  }

  #showProgress(): void {
    const { amount, progress, clock } = this.#options;
    const { finished } = this.#record;
    const seconds = Math.round((clock.monotonicMs() - this.#startMs) / 1_000);
    if ('total' in amount) progress(`${finished} of ${amount.total} keys`);
    else progress(`${seconds} of ${amount.durationMs / 1_000} seconds, ${finished} writes`);
  }

  #finish(): void {
    const { clock, progress } = this.#options;
    this.#progressTimer?.cancel();
    progress('');
    this.#resolve(this.#record.summary(clock.monotonicMs() - this.#startMs));
  }
}
