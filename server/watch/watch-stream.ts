// One watch stream of a client: many multiplexed watches with their ids and responses. Converts API
// requests to watchers and events to responses; watch-hub.ts decides when events are sent.

import type { Inbound, Outbound } from '../../common/wire/api/call.ts';
import { errorTable } from '../../common/wire/api/errors.ts';
import type {
  Event,
  ResponseHeader,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import { type KeyRange, keyRange } from '../mvcc/key-range.ts';
import { Watcher } from './watcher.ts';

/**
 * The id in responses that belong to no watch: failed creations, and progress of the whole stream
 * (etcd clientv3.InvalidWatchID).
 */
const noWatchId = -1;

/** Who watches. Asked again whenever permissions change. */
export interface WatchOwner {
  /** Undefined if the owner may watch the range, otherwise the reason for the client. */
  refusal(range: KeyRange): string | undefined;
  /** The error to end the stream with if its client must prove again who it is. */
  ended(): Error | undefined;
  /** False if its own rights are what they were at the last call. */
  hasChanged(): boolean;
  /** Counts one more watch. Returns false if the owner has too many. */
  takeWatch(): boolean;
  releaseWatches(count: number): void;
}

export interface WatchStreamOptions {
  readonly out: Outbound<WatchResponse>;
  readonly header: (revision: number) => ResponseHeader;
  readonly owner: WatchOwner;
}

/** What the streams of a member share: watch-hub.ts. */
interface StreamHub {
  eventsSent: number;
  readonly currentRevision: number;
  readonly hasRoom: boolean;
  fragmentsOf(events: readonly Event[]): readonly (readonly Event[])[];
  startsLater(watcher: Watcher): boolean;
  add(watcher: Watcher): void;
  remove(watcher: Watcher): void;
  removeStream(stream: WatchStream): void;
  catchUp(): void;
}

export class WatchStream implements Inbound<WatchRequest> {
  readonly #hub: StreamHub;
  readonly #out: Outbound<WatchResponse>;
  readonly #header: (revision: number) => ResponseHeader;
  readonly owner: WatchOwner;
  readonly watchers = new Map<number, Watcher>();
  #nextId = 0;
  /** A progress request is waiting until every watch of the stream has caught up. */
  #progressOwed = false;
  #ended = false;

  constructor(hub: StreamHub, { out, header, owner }: WatchStreamOptions) {
    this.#hub = hub;
    this.#out = out;
    this.#header = header;
    this.owner = owner;
    out.onDrain(() => hub.catchUp());
  }

  get writable(): boolean {
    return this.#out.writable;
  }

  message(request: WatchRequest): void {
    if (this.#ended) return;
    if (request.createRequest !== undefined) this.#create(request.createRequest);
    else if (request.cancelRequest !== undefined) this.#cancelWatch(request.cancelRequest.watchId);
    else if (request.progressRequest !== undefined) {
      this.#progressOwed = true;
      this.sendOwedProgress();
    }
    // Empty requests are ignored, as in etcd.
  }

  /**
   * The client will send no more requests but still expects events: the stream continues until it
   * is canceled, as in etcd.
   */
  end(): void {}

  cancel(): void {
    this.#close();
  }

  /** Ends the stream from this side, for example because the node is stopping. */
  fail(error: Error): void {
    if (this.#ended) return;
    this.#close();
    this.#out.fail(error);
  }

  #close(): void {
    this.#ended = true;
    this.#hub.removeStream(this);
    for (const watcher of this.watchers.values()) this.#hub.remove(watcher);
    this.owner.releaseWatches(this.watchers.size);
    this.watchers.clear();
  }

  #create(request: WatchCreateRequest): void {
    const revision = this.#hub.currentRevision;
    // "\0" is the smallest key; an empty key means "from the beginning".
    const range = keyRange(request.key.length === 0 ? Buffer.of(0) : request.key, request.rangeEnd);
    const cancelReason = this.#refusal(request, range);
    if (cancelReason !== undefined) {
      this.#send({ revision, watchId: noWatchId, created: true, canceled: true, cancelReason });
      return;
    }
    let id = request.watchId;
    if (id === 0) {
      while (this.watchers.has(this.#nextId)) this.#nextId++;
      id = this.#nextId++;
    }
    const watcher = new Watcher(this, {
      id,
      range,
      nextRevision: request.startRevision === 0 ? revision + 1 : request.startRevision,
      prevKv: request.prevKv,
      progressNotify: request.progressNotify,
      fragment: request.fragment,
      filters: request.filters,
    });
    this.watchers.set(id, watcher);
    this.#send({ revision, watchId: id, created: true });
    this.#hub.add(watcher);
  }

  /** The reason why a watch cannot be created, with etcd's messages. */
  #refusal({ startRevision, watchId }: WatchCreateRequest, range: KeyRange): string | undefined {
    if (startRevision < 0) return errorTable.compacted.message;
    const refusal = this.owner.refusal(range);
    if (refusal !== undefined) return refusal;
    if (!range.single && range.end !== null && range.end <= range.start) return 'mvcc: watcher range is empty';
    if (!Number.isSafeInteger(watchId)) return 'rollcall: watch ids beyond 53 bits are not served';
    if (!this.#hub.hasRoom) return errorTable.tooManyRequests.message;
    if (watchId !== 0 && this.watchers.has(watchId)) return 'mvcc: duplicate watch ID provided on the WatchStream';
    // Last, because it counts the watch.
    return this.owner.takeWatch() ? undefined : errorTable.tooManyRequests.message;
  }

  #cancelWatch(id: number): void {
    const watcher = this.watchers.get(id);
    if (watcher === undefined) return;
    this.#drop(watcher);
    this.#send({ revision: this.#hub.currentRevision, watchId: id, canceled: true });
    this.sendOwedProgress();
  }

  /** Ends the watches that the owner may no longer have. (etcd lets them continue.) */
  permissionsChanged(): void {
    if (!this.owner.hasChanged()) return;
    const end = this.owner.ended();
    if (end !== undefined) {
      this.fail(end);
      return;
    }
    for (const watcher of [...this.watchers.values()]) {
      const refusal = this.owner.refusal(watcher.range);
      if (refusal === undefined) continue;
      this.#drop(watcher);
      const { currentRevision: revision } = this.#hub;
      this.#send({ revision, watchId: watcher.id, canceled: true, cancelReason: refusal });
    }
    this.sendOwedProgress();
  }

  #drop(watcher: Watcher): void {
    this.watchers.delete(watcher.id);
    this.#hub.remove(watcher);
    this.owner.releaseWatches(1);
  }

  /**
   * The history that the watcher needs was compacted: ends the watch and tells the client from
   * where it can restart.
   */
  compacted(watcher: Watcher, compactRevision: number): void {
    this.#drop(watcher);
    // In etcd, the header has no revision here.
    this.#send({ revision: 0, watchId: watcher.id, canceled: true, compactRevision });
    this.sendOwedProgress();
  }

  /** Sends events of whole revisions, up to and including `revision`. */
  deliver(watcher: Watcher, events: readonly Event[], revision: number): void {
    if (watcher.fragment) {
      this.deliverParts(watcher, this.#hub.fragmentsOf(events), revision);
      return;
    }
    this.#sendEvents(watcher, events, revision, false);
  }

  /** The same for events that are split already. Clients expect nothing between two fragments. */
  deliverParts(watcher: Watcher, parts: readonly (readonly Event[])[], revision: number): void {
    for (let i = 0; i < parts.length; i++) this.#sendEvents(watcher, parts[i]!, revision, i < parts.length - 1);
  }

  /**
   * Reports progress: every event at or before the current revision has been delivered to this
   * watcher.
   */
  progress(watcher: Watcher): void {
    this.#send({ revision: this.#hub.currentRevision, watchId: watcher.id });
  }

  /**
   * Answers a progress request once all watches of the stream are synced, never before their
   * events. As in etcd, the request is dropped if there are no watches, and while one of them
   * starts at a future revision: its client would take the answer as a position to resume from and
   * get events from before its start (etcd-io/etcd#20221).
   */
  sendOwedProgress(): void {
    if (!this.#progressOwed || this.#ended) return;
    for (const watcher of this.watchers.values()) if (!watcher.synced) return;
    this.#progressOwed = false;
    if (this.watchers.size === 0) return;
    for (const watcher of this.watchers.values()) if (this.#hub.startsLater(watcher)) return;
    this.#send({ revision: this.#hub.currentRevision, watchId: noWatchId });
  }

  /** On the hot path, so the message is a literal. */
  #sendEvents(watcher: Watcher, events: readonly Event[], revision: number, fragment: boolean): void {
    watcher.eventsSinceProgress = true;
    this.#hub.eventsSent += events.length;
    this.#out.send({
      header: this.#header(revision),
      watchId: watcher.id,
      created: false,
      canceled: false,
      compactRevision: 0,
      cancelReason: '',
      fragment,
      // Sent messages are never modified, so the array may be shared with other watchers.
      events: events as Event[],
    });
  }

  /** A literal too, because a fleet creates all its watches again when it loses a member. */
  #send(fields: Partial<WatchResponse> & { revision: number; watchId: number }): void {
    this.#out.send({
      header: this.#header(fields.revision),
      watchId: fields.watchId,
      created: fields.created ?? false,
      canceled: fields.canceled ?? false,
      compactRevision: fields.compactRevision ?? 0,
      cancelReason: fields.cancelReason ?? '',
      fragment: false,
      events: [],
    });
  }
}
