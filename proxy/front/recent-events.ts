// The newest events of one range, for watches that start or continue a little before the end of the
// stream: a client that has just listed the range, or one that reads slowly for a moment. Older
// history has to come from the cluster.

import type { Event, KeyValue, ResponseHeader } from '../../common/wire/api/generated/messages.ts';
import type { ByteBudget } from '../../common/wire/byte-budget.ts';

/** Limit for the events kept for one range. */
const bytesMax = 1024 * 1024;
const batchesMax = 256;
/** Approximate memory of an event apart from its keys and values. */
const eventBytes = 300;

/** Events of one or more whole revisions, in order. */
export interface EventBatch {
  readonly header: ResponseHeader;
  readonly events: readonly Event[];
  /** The revisions of its first and last event. */
  readonly first: number;
  readonly last: number;
  readonly bytes: number;
}

export function createBatch(header: ResponseHeader, events: readonly Event[]): EventBatch {
  let bytes = 0;
  for (const event of events) bytes += sizeOf(event);
  return { header, events, first: revisionOf(events[0]), last: revisionOf(events.at(-1)), bytes };
}

export function revisionOf(event: Event | undefined): number {
  return event?.kv?.modRevision ?? 0;
}

/** Approximate, for limits. */
export function sizeOf({ kv, prevKv }: Event): number {
  return eventBytes + sizeOfKey(kv) + sizeOfKey(prevKv);
}

function sizeOfKey(kv: KeyValue | undefined): number {
  return kv === undefined ? 0 : kv.key.length + kv.value.length;
}

export class RecentEvents {
  /** Every event from this revision on is either here or has not arrived yet. */
  start: number;
  #batches: EventBatch[] = [];
  #bytes = 0;
  /** Shared by all ranges of the proxy. */
  readonly #budget: ByteBudget;

  constructor(start: number, budget: ByteBudget) {
    this.start = start;
    this.#budget = budget;
  }

  /** The caller must not change the batch, and its bytes must not be views of a receive buffer. */
  add(batch: EventBatch): void {
    while (
      this.#batches.length > 0 &&
      (this.#bytes + batch.bytes > bytesMax || this.#batches.length >= batchesMax || this.#budget.isExceeded)
    ) {
      this.#dropOldest();
    }
    if (batch.bytes > bytesMax || !this.#budget.take(batch.bytes)) {
      this.clear();
      this.start = batch.last + 1;
      return;
    }
    this.#batches.push(batch);
    this.#bytes += batch.bytes;
  }

  /** The batches that contain events from this revision on. */
  from(revision: number): readonly EventBatch[] {
    const index = this.#batches.findIndex(({ last }) => last >= revision);
    return index < 0 ? [] : this.#batches.slice(index);
  }

  clear(): void {
    while (this.#batches.length > 0) this.#dropOldest();
  }

  #dropOldest(): void {
    const { last, bytes } = this.#batches.shift()!;
    this.start = last + 1;
    this.#bytes -= bytes;
    this.#budget.give(bytes);
  }
}
