// A step through history with a very large revision, such as the deletion of a prefix. A watcher must get
// all of it in one turn, so its responses are made and encoded over many turns before that.

import { eachInSteps, type Steps } from '../../common/runtime/steps.ts';
import { type Event, EventEventType } from '../../common/wire/api/generated/messages.ts';
import { encodeAhead } from '../../common/wire/api/watch-response-codec.ts';
import { rangeContains } from '../mvcc/key-range.ts';
import type { StoreEvent } from '../mvcc/mvcc-store.ts';
import { decodeRow } from '../mvcc/revision-row.ts';
import { Fragments } from './fragment.ts';
import type { Previous } from './range-events.ts';
import type { Watcher } from './watcher.ts';

/** The events of each response; none if the watcher has no events. */
export type Responses = readonly (readonly Event[])[];

export class LargeStep {
  readonly #changes: readonly StoreEvent[];
  readonly #previous: Previous;
  readonly #fragmentBytes: number;
  /** Watchers of one range mostly follow each other, and want the same. */
  #last: { readonly like: Watcher; readonly from: number; readonly responses: Responses } | undefined;

  /** `previous` must not return null. */
  constructor(changes: readonly StoreEvent[], previous: Previous, fragmentBytes: number) {
    this.#changes = changes;
    this.#previous = previous;
    this.#fragmentBytes = fragmentBytes;
  }

  *responsesFor(watcher: Watcher): Steps<Responses> {
    const { fragment, nextRevision: from, prevKv, range, wish } = watcher;
    const { like, responses } = this.#last ?? {};
    if (like?.range === range && like.wish === wish && like.fragment === fragment && this.#last!.from === from)
      return responses!;
    const fragments = new Fragments(fragment ? this.#fragmentBytes : Number.POSITIVE_INFINITY);
    yield* eachInSteps(this.#changes, (change) => {
      if (change.revision < from || !watcher.wants(change) || !rangeContains(range, change.key)) return;
      const type = change.type === 'put' ? EventEventType.PUT : EventEventType.DELETE;
      fragments.add({ type, kv: decodeRow(change.row), prevKv: (prevKv && this.#previous(change)) || undefined });
    });
    for (const events of fragments.parts) yield* encodeAhead(events);
    this.#last = { like: watcher, from, responses: fragments.parts };
    return fragments.parts;
  }
}
