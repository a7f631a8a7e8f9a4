// How blocking queries of the catalog wait: for a change, and then for their turn.

import type { Context } from 'koa';
import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/wait.ts';
import type { CatalogPolls } from '../requests/long-polls.ts';
import type { ReadQuery } from '../requests/read-query.ts';
import type { ReadSource } from '../requests/read-sources.ts';
import { holdRequest } from '../requests/request-holder.ts';

export class WaitingReads {
  readonly #polls: CatalogPolls;
  #count = 0;

  constructor(polls: CatalogPolls) {
    this.#polls = polls;
  }

  /** Waits until the answer is newer than the client's, or the wait is over. Rejects with a Refusal. */
  async whileKnown(source: ReadSource, query: ReadQuery, context: Context): Promise<void> {
    const before = source.index();
    // The client may have a greater index from another process. Every change from now on is news.
    const isKnown = (): boolean =>
      source.index() === before && (source.hasRevisions ? before <= query.index : before === query.index);
    if (!isKnown()) return;
    // Each has a key of its own, so a change costs one call for each client that it concerns.
    const key = `:catalog:${this.#count++}`;
    const unsubscribe = source.subscribe(() => this.#polls.changed(key));
    try {
      await holdRequest(this.#polls, context, { key, waitMs: query.waitMs, isKnown });
    } finally {
      unsubscribe();
    }
  }
}

/** A quicker answer costs little more than its request. */
const costlyMs = 2;
const restPerWork = 4;
const restMsMax = 250;

/**
 * When a blocking query may have its answer built again. In a deploy, a large service changes faster than its answer
 * can be built. A rest after each costly one lets the next contain many changes, and leaves time for DNS and the
 * proxy. Queries that do not block never wait here.
 */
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
