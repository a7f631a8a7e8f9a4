// One watch: what it wants, and the next revision that it needs. `nextRevision` is its entire
// delivery state: every earlier event has been sent (or filtered out), and none from it on. That
// makes a watcher that is behind cheap: it needs no buffer, because it reads history from there.

import {
  type Event,
  EventEventType,
  type KeyValue,
  WatchCreateRequestFilterType,
} from '../../common/wire/api/generated/messages.ts';
import type { KeyRange } from '../mvcc/key-range.ts';
import type { StoreEvent } from '../mvcc/mvcc-store.ts';
import { decodeRow } from '../mvcc/revision-row.ts';

/** Where the events of a watcher go. */
export interface WatcherStream {
  readonly writable: boolean;
  deliver(watcher: Watcher, events: readonly Event[], revision: number): void;
  deliverParts(watcher: Watcher, parts: readonly (readonly Event[])[], revision: number): void;
  compacted(watcher: Watcher, compactRevision: number): void;
  sendOwedProgress(): void;
}

export class Watcher {
  readonly stream: WatcherStream;
  readonly id: number;
  /** While the watcher is indexed, this is the object of its group, which saves memory. */
  range: KeyRange;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
  readonly fragment: boolean;
  readonly #noPut: boolean;
  readonly #noDelete: boolean;
  /** Encodes filters and options: watchers of a range with equal values get the same events. */
  readonly wish: number;
  nextRevision: number;
  /** True: fed by apply. False: behind, and reading history. */
  synced = false;
  /** Set while the watcher is indexed. */
  group: RangeGroup | undefined = undefined;
  /**
   * An event was sent since the last periodic progress notification, so the next one may be
   * skipped.
   */
  eventsSinceProgress = false;

  constructor(
    stream: WatcherStream,
    options: {
      id: number;
      range: KeyRange;
      nextRevision: number;
      prevKv: boolean;
      progressNotify: boolean;
      fragment: boolean;
      filters: readonly number[];
    },
  ) {
    this.stream = stream;
    this.id = options.id;
    this.range = options.range;
    this.nextRevision = options.nextRevision;
    this.prevKv = options.prevKv;
    this.progressNotify = options.progressNotify;
    this.fragment = options.fragment;
    this.#noPut = options.filters.includes(WatchCreateRequestFilterType.NOPUT);
    this.#noDelete = options.filters.includes(WatchCreateRequestFilterType.NODELETE);
    this.wish = Number(this.prevKv) + 2 * Number(this.#noPut) + 4 * Number(this.#noDelete);
  }

  wants(event: StoreEvent): boolean {
    return !(event.type === 'put' ? this.#noPut : this.#noDelete);
  }
}

/** The API's event. `prevKv` is only for watchers that requested it. */
export function eventMessage(event: StoreEvent, prevKv: KeyValue | undefined): Event {
  const kv = decodeRow(event.row);
  return { type: event.type === 'put' ? EventEventType.PUT : EventEventType.DELETE, kv, prevKv };
}

/** The watchers of one range, and the changes in it that have not been sent to them yet. */
export class RangeGroup {
  readonly range: KeyRange;
  readonly watchers = new Set<Watcher>();
  /**
   * No change of the range is newer than this revision, so a watcher that starts after it has
   * nothing to catch up on. It may be too high until the key index has been searched.
   */
  changedAt = Number.MAX_SAFE_INTEGER;
  /** Changes made by the entry that is being applied. Empty between turns. */
  readonly #changes: StoreEvent[] = [];

  constructor(range: KeyRange) {
    this.range = range;
  }

  get pending(): number {
    return this.#changes.length;
  }

  push(change: StoreEvent): void {
    this.changedAt = change.revision;
    this.#changes.push(change);
  }

  take(): StoreEvent[] {
    return this.#changes.splice(0);
  }
}
