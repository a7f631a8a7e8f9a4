// One watch of a client: which events it still needs, and in which form. It may move between a
// shared upstream watch and one of its own; the client does not notice.

import { copyOfEvent } from '../../common/client/watch/event-copy.ts';
import {
  type Event,
  type ResponseHeader,
  type WatchCreateRequest,
  WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import { type EventBatch, revisionOf, sizeOf } from './recent-events.ts';
import type { SharedWatch } from './shared-watch.ts';

/** Larger responses are split for clients that accept fragments; etcd's limit is the same. */
const fragmentBytes = 1.5 * 1024 * 1024;

export class ClientWatch {
  /** The id that the client knows. */
  readonly id: number;
  readonly request: WatchCreateRequest;
  /** The next revision that the client needs; 0 for "now", until the watch is open. */
  next: number;
  /** The client knows that the watch exists. */
  announced = false;
  /** The upstream watch that it follows; undefined while it has one of its own. */
  shared: SharedWatch | undefined;
  /** Fragments from its own upstream stream, until the last one has arrived. */
  #fragments: WatchResponse[] | undefined;

  constructor(id: number, request: WatchCreateRequest) {
    this.id = id;
    this.request = request;
    this.next = request.startRevision;
  }

  /** The responses for a batch of a shared watch, and moves on. */
  pass({ header, events, first, last, bytes }: EventBatch): readonly WatchResponse[] {
    if (last < this.next) return [];
    const { filters, fragment } = this.request;
    // Watches that need the whole batch get the same array, which is then encoded only once.
    const isWhole = first >= this.next && filters.length === 0;
    const wanted = isWhole
      ? (events as Event[])
      : events.filter((event) => revisionOf(event) >= this.next && !(filters as number[]).includes(event.type));
    this.next = last + 1;
    if (wanted.length === 0) return [];
    const parts = fragment && bytes > fragmentBytes ? split(wanted) : [wanted];
    return parts.map((part, i) =>
      WatchResponse.create({ header, watchId: this.id, events: part, fragment: i < parts.length - 1 }),
    );
  }

  /** The client has every event up to this revision: returns the notification, if it wants one. */
  passProgress(header: ResponseHeader): WatchResponse | undefined {
    if (header.revision + 1 < this.next) return undefined;
    this.next = header.revision + 1;
    return this.request.progressNotify ? WatchResponse.create({ header, watchId: this.id }) : undefined;
  }

  /**
   * The responses for one from the watch's own upstream stream. Fragments are passed on together,
   * because Go's client loses a response of another watch that arrives between them.
   */
  passOwn(response: WatchResponse): readonly WatchResponse[] {
    if (response.events.length === 0 && !response.fragment && this.#fragments === undefined) {
      const progress = this.passProgress(response.header!);
      return progress === undefined ? [] : [progress];
    }
    const events = response.events.filter((event) => revisionOf(event) >= this.next);
    if (events.length === 0 && this.#fragments === undefined) return [];
    const parts = this.#fragments ?? [];
    parts.push({ ...response, watchId: this.id, events: response.fragment ? events.map(copyOfEvent) : events });
    this.#fragments = response.fragment ? parts : undefined;
    if (response.fragment) return [];
    this.next = revisionOf(parts.findLast((part) => part.events.length > 0)?.events.at(-1)) + 1;
    return parts;
  }
}

function split(events: readonly Event[]): Event[][] {
  const parts: Event[][] = [[]];
  let bytes = 0;
  for (const event of events) {
    const size = sizeOf(event);
    if (bytes > 0 && bytes + size > fragmentBytes) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)!.push(event);
    bytes += size;
  }
  return parts;
}
