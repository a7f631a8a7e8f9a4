// Compares the events of a watch stream with the model: each watch must get exactly the model's
// events from its start, in order, whole revisions at a time, and nothing at or before a revision
// that was reported as passed.

import assert from 'node:assert/strict';
import {
  type Event,
  type WatchCreateRequest,
  type WatchRequest,
  WatchResponse,
} from '../../../common/wire/api/generated/messages.ts';
import type { KvModel } from './kv-model.ts';

interface Watch {
  readonly request: WatchCreateRequest;
  /** The first revision that the watch must see. */
  readonly from: number;
  seen: number;
  inFragments: boolean;
}

/** The id of responses that belong to no watch. */
const noWatch = -1;

export class WatchChecker {
  fragments = 0;
  readonly #model: KvModel;
  /** Maximum size of a response with fragments; undefined if it is not known. */
  readonly #fragmentBytes: number | undefined;
  readonly #asked: WatchCreateRequest[] = [];
  readonly #cancelled = new Set<number>();
  readonly #watches = new Map<number, Watch>();

  constructor(model: KvModel, fragmentBytes?: number) {
    this.#model = model;
    this.#fragmentBytes = fragmentBytes;
  }

  sent({ createRequest, cancelRequest }: WatchRequest): void {
    if (createRequest !== undefined) this.#asked.push(createRequest);
    if (cancelRequest !== undefined) this.#cancelled.add(cancelRequest.watchId);
  }

  /** Takes responses in order; the model may be ahead of them. */
  heard(responses: readonly WatchResponse[]): void {
    for (const response of responses) {
      if (response.created) this.#created(response);
      else if (response.canceled) this.#ended(response);
      else if (response.events.length > 0) this.#events(response);
      else this.#progress(response);
    }
  }

  /** Whether everything has arrived that must arrive. */
  get complete(): boolean {
    return this.#asked.length === 0 && [...this.#watches.values()].every((watch) => this.#rest(watch).length === 0);
  }

  checkComplete(): void {
    assert.equal(this.#asked.length, 0, 'watches that were never confirmed');
    for (const [id, watch] of this.#watches) assert.deepEqual(this.#rest(watch), [], `what watch ${id} did not get`);
  }

  #rest({ request, from, seen }: Watch): Event[] {
    return this.#model.watch(request, from).slice(seen);
  }

  #created({ watchId, canceled, cancelReason, header }: WatchResponse): void {
    const request = this.#asked.shift();
    assert.ok(request !== undefined, 'a confirmation that nobody waits for');
    if (canceled) {
      assert.equal(watchId, noWatch);
      const isEmpty = request.rangeEnd.length > 0 && !request.rangeEnd.equals(Buffer.of(0));
      const expected = this.#watches.has(request.watchId)
        ? /^(mvcc: duplicate watch ID provided on the WatchStream|mvcc: watcher range is empty)?$/
        : /^(mvcc: watcher range is empty)?$/;
      assert.ok(isEmpty || this.#watches.has(request.watchId), 'refused without a reason');
      assert.match(cancelReason, expected);
      return;
    }
    assert.ok(!this.#watches.has(watchId), `watch id ${watchId} is in use`);
    if (request.watchId !== 0) assert.equal(watchId, request.watchId);
    this.#cancelled.delete(watchId);
    const from = request.startRevision === 0 ? header!.revision + 1 : request.startRevision;
    this.#watches.set(watchId, { request, from, seen: 0, inFragments: false });
  }

  #ended({ watchId, compactRevision }: WatchResponse): void {
    const watch = this.#watch(watchId);
    if (compactRevision === 0) {
      assert.ok(this.#cancelled.has(watchId), `watch ${watchId} ended by itself`);
    } else {
      assert.ok(compactRevision <= this.#model.compactRevision, 'a compaction that there was not');
      assert.ok(watch.from < compactRevision, 'nothing that it needs was compacted');
    }
    this.#watches.delete(watchId);
  }

  #events(response: WatchResponse): void {
    const { watchId, events, fragment, header } = response;
    const watch = this.#watch(watchId);
    const expected = this.#rest(watch);
    assert.ok(events.length <= expected.length, `watch ${watchId} gets more events than there are`);
    events.forEach((event, i) => {
      // As in etcd, a previous value is omitted if it was compacted before it was read.
      const wanted = expected[i]!;
      const mayBeGone = event.prevKv === undefined && wanted.kv!.modRevision - 1 < this.#model.compactRevision;
      assert.deepEqual(event, mayBeGone ? { ...wanted, prevKv: undefined } : wanted);
    });
    watch.seen += events.length;
    watch.inFragments = fragment;
    this.fragments += Number(fragment);
    if (fragment) assert.ok(watch.request.fragment, 'a fragment that nobody asked for');
    if (watch.request.fragment && events.length > 1 && this.#fragmentBytes !== undefined) {
      assert.ok(WatchResponse.size(response) <= this.#fragmentBytes, `${WatchResponse.size(response)} bytes`);
    }
    if (!fragment) this.#passed(watch, header!.revision);
  }

  #progress({ watchId, header }: WatchResponse): void {
    const told = watchId === noWatch ? [...this.#watches.values()] : [this.#watch(watchId)];
    for (const watch of told) this.#passed(watch, header!.revision);
  }

  /** No event at or before `revision` may be missing. */
  #passed(watch: Watch, revision: number): void {
    assert.ok(!watch.inFragments, 'something came between fragments');
    const next = this.#rest(watch)[0]?.kv?.modRevision;
    assert.ok(next === undefined || next > revision, `an event of revision ${next} is missing at ${revision}`);
  }

  #watch(id: number): Watch {
    const watch = this.#watches.get(id);
    assert.ok(watch !== undefined, `watch ${id} is not there`);
    return watch;
  }
}
