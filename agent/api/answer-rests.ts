// When a blocking query may have its answer built again. In a deploy, a large service changes faster
// than its answer can be built. A rest after each costly one lets the next contain many changes, and
// leaves time for DNS and the proxy. Queries that do not block never wait here.

import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/wait.ts';

/** A quicker answer costs little more than its request. */
const costlyMs = 2;
const restPerWork = 4;
const restMsMax = 250;

export class AnswerRests {
  readonly #clock: Clock;
  /** By question. Each took `costlyMs` within the last `restMsMax`, so they are few. */
  readonly #rests = new Map<string, Promise<unknown>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Undefined if the answer may be built at once. */
  of(question: string): Promise<unknown> | undefined {
    return this.#rests.get(question);
  }

  build<T>(question: string, build: () => T): T {
    const begunMs = this.#clock.monotonicMs();
    const answer = build();
    const tookMs = this.#clock.monotonicMs() - begunMs;
    if (tookMs < costlyMs || this.#rests.has(question)) return answer;
    const rest = sleep(this.#clock, Math.min(restMsMax, tookMs * restPerWork)).then(() => this.#rests.delete(question));
    this.#rests.set(question, rest);
    return answer;
  }
}
