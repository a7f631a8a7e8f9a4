// The text of /metrics. Printing it takes milliseconds, so scrapes that arrive close together share
// one text. No scrape gets a text older than its request: it waits for the next one instead.

import { type Sight, withHiddenServices } from '../../metrics/hidden-services.ts';
import type { Clock } from '../../runtime/clock.ts';
import { sleep } from '../../runtime/wait.ts';
import type { MaybePromise } from '../../wire/api/call.ts';

/** The shortest time between two texts. */
export const textIntervalMs = 25;

export class MetricsPage {
  readonly #clock: Clock;
  readonly #printAll: () => string;
  #printedAtMs = Number.NEGATIVE_INFINITY;
  #next: Promise<Buffer> | undefined;
  /** Clients with the same sight share a text too. */
  #narrowed: { readonly all: Buffer; readonly key: string; readonly text: Buffer } | undefined;

  constructor(clock: Clock, printAll: () => string) {
    this.#clock = clock;
    this.#printAll = printAll;
  }

  /** Returns bytes, so that responses that wait to be sent share them too. */
  text(): MaybePromise<Buffer> {
    const waitMs = this.#printedAtMs + textIntervalMs - this.#clock.monotonicMs();
    if (this.#next === undefined && waitMs <= 0) return this.#print();
    this.#next ??= sleep(this.#clock, waitMs).then(() => {
      this.#next = undefined;
      return this.#print();
    });
    return this.#next;
  }

  async textFor(sight: Sight | undefined): Promise<Buffer> {
    const all = await this.text();
    if (sight === undefined) return all;
    if (this.#narrowed?.all !== all || this.#narrowed.key !== sight.key) {
      this.#narrowed = { all, key: sight.key, text: Buffer.from(withHiddenServices(all.toString(), sight)) };
    }
    return this.#narrowed.text;
  }

  #print(): Buffer {
    this.#printedAtMs = this.#clock.monotonicMs();
    return Buffer.from(this.#printAll());
  }
}
