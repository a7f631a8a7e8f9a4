// Blocking queries for answers that depend on the definitions of prepared queries, and perhaps on several
// clusters. Their revisions have no order, so an answer gets an index of this process whenever its state differs.

import { hash } from 'node:crypto';
import type { Context } from 'koa';
import type { Clock } from '../../common/runtime/clock.ts';
import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import type { RegistryReader } from '../registry-reader.ts';
import type { CatalogPolls } from '../requests/long-polls.ts';
import { readQuery } from '../requests/read-query.ts';
import { holdRequest } from '../requests/request-holder.ts';

/** Beyond this, the oldest gets a new index, which costs its clients one answer. */
const rememberedMax = 20_000;

export interface Watched {
  /** Equal for requests that ask the same. */
  readonly subject: string;
  /** Differs whenever the answer may. */
  state(): string;
  /** For changes of instances. Returns functions that end it. */
  subscribe?(listener: () => void): readonly (() => void)[];
}

export interface QueryWaitsOptions {
  readonly registry: RegistryReader;
  readonly polls: CatalogPolls;
  readonly clock: Clock;
}

export class QueryWaits {
  readonly #options: QueryWaitsOptions;
  readonly #indexes = new Map<string, { readonly state: string; readonly index: number }>();
  readonly #waiting = new Set<string>();
  #lastIndex = 0;
  #count = 0;

  constructor(options: QueryWaitsOptions) {
    const { polls, registry } = options;
    const { resolver } = registry;
    this.#options = options;
    let seen = '';
    // Any definition or datacenter has changed, or can no longer be read.
    registry.onChange(() => {
      let now = String(resolver.version);
      for (const { catalog } of resolver.remotes.values()) now += ` ${catalog.routing.version}`;
      if (now !== seen) for (const key of this.#waiting) polls.changed(key);
      seen = now;
    });
  }

  /** It is the wall clock in ms or more, so it also increases over a restart. */
  indexOf(watched: Watched): number {
    const [subject, state] = [hash('sha1', watched.subject), hash('sha1', watched.state())];
    const known = this.#indexes.get(subject);
    if (known?.state === state) return known.index;
    dropOldest(this.#indexes, rememberedMax - 1);
    this.#lastIndex = Math.max(this.#lastIndex + 1, Math.floor(this.#options.clock.wallMs()));
    this.#indexes.set(subject, { state, index: this.#lastIndex });
    return this.#lastIndex;
  }

  /** Waits for as long as the client has the current index. Rejects with a Refusal. */
  async whileKnown(context: Context, watched: Watched): Promise<void> {
    const { polls } = this.#options;
    const { index, waitMs } = readQuery(context.query);
    const isKnown = (): boolean => this.indexOf(watched) === index;
    if (index === 0 || !isKnown()) return;
    const key = `:query:${this.#count++}`;
    const ends = watched.subscribe?.(() => polls.changed(key)) ?? [];
    this.#waiting.add(key);
    try {
      await holdRequest(polls, context, { key, waitMs, isKnown });
    } finally {
      this.#waiting.delete(key);
      for (const end of ends) end();
    }
  }
}
