// Copies Consul's prepared queries. Trouble with them is a problem of its own, and does not stop the services.

import type { ConsulAnswer } from '../../common/consul/consul-api.ts';
import { copiedQueries } from '../../registry/queries/consul-queries.ts';
import { copiedQueriesPrefix } from '../../registry/records/routing/prepared-query.ts';
import type { FeedListener } from '../source.ts';
import { WatchedList, type WatchedListOptions } from './watched-list.ts';

export interface QueryImportsOptions extends Omit<WatchedListOptions, 'path' | 'onAnswer' | 'onState'> {
  readonly listener: FeedListener;
  readonly node: string;
}

export class QueryImports {
  #isClosed = false;
  readonly #options: QueryImportsOptions;
  #list: WatchedList | undefined;
  #problems: readonly string[] = [];

  constructor(options: QueryImportsOptions) {
    this.#options = options;
  }

  get problems(): readonly string[] {
    const trouble = this.#list?.trouble;
    return trouble === undefined ? this.#problems : [trouble, ...this.#problems];
  }

  /** Call this once it is certain that this is the right Consul. */
  start(): void {
    if (this.#isClosed) return;
    this.#list ??= new WatchedList({
      ...this.#options,
      path: 'query',
      onAnswer: (answer) => this.#see(answer),
      onState: () => this.#options.listener.changedState(),
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#list?.close();
  }

  #see({ isFiltered, value }: ConsulAnswer): void {
    const { listener, node } = this.#options;
    const { problems, queries } = copiedQueries(value);
    const values = new Map(Array.from(queries, ([id, copy]) => [id, copy.value]));
    listener.listed(copiedQueriesPrefix(node), values, { isPartial: isFiltered });
    const advice = 'the token may not read all prepared queries; it needs query_prefix "" { policy = "read" }';
    const before = this.#problems.join();
    this.#problems = isFiltered ? [advice, ...problems] : problems;
    if (this.#problems.join() !== before) listener.changedState();
  }
}
