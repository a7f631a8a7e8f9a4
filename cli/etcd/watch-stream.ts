// All watches of one command on one stream that reopens by itself: each watch continues after the
// last revision that it delivered. Unlike common/client/watch/watcher.ts, it passes on whole responses,
// because etcdctl prints their headers, and several watches share it, because an interactive
// session can have many. Progress requests apply to all of them.

import { createReopeningStream, type ReopeningStream } from '../../common/client/reopening-stream.ts';
import { isLasting } from '../../common/client/stream-errors.ts';
import { watchWithIds } from '../../common/client/watch/watch-ids.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import {
  WatchCreateRequest,
  WatchProgressRequest,
  WatchRequest,
  WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';

/** Limit for the watches of an interactive session; each costs the server a watcher. */
export const watchesMax = 1_000;

export interface WatchRange {
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
  /** 0 means from now on. */
  readonly startRevision: number;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
}

export interface WatchListener {
  /** Called with events, progress, or the cancellation that ends the watch. */
  response(response: WatchResponse): void;
  /** The watch has ended; the reason is in etcd's words. */
  ended(reason: string): void;
}

interface Watch {
  readonly range: WatchRange;
  readonly listener: WatchListener;
  /** The next revision to deliver; 0 until a watch from "now" has been confirmed. */
  nextRevision: number;
  created: boolean;
}

export interface WatchStream {
  add(range: WatchRange, listener: WatchListener): void;
  requestProgress(): void;
  /** Asks the server to pause; responses that are already on their way may still arrive. */
  pause(): void;
  resume(): void;
  [Symbol.dispose](): void;
}

export interface WatchStreamOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  /** Called once, if the first attempt has failed and the stream goes on trying. */
  readonly onUnreachable?: (error: Error) => void;
}

export function createWatchStream(options: WatchStreamOptions): WatchStream {
  return new SharedWatchStream(options);
}

class SharedWatchStream implements WatchStream {
  readonly #stream: ReopeningStream<WatchRequest>;
  /** By the id that we chose; ids are never reused. */
  readonly #watches = new Map<number, Watch>();
  #lastId = 0;
  #onUnreachable: WatchStreamOptions['onUnreachable'];

  constructor({ service, clock, random, onUnreachable }: WatchStreamOptions) {
    this.#onUnreachable = onUnreachable;
    this.#stream = createReopeningStream<WatchRequest, WatchResponse>({
      open: (call, out) => watchWithIds(service, call, out),
      clock,
      random,
      // Makes a member that is cut off from its cluster end the watch instead of going silent
      // (clientv3.WithRequireLeader).
      metadata: new Map([['hasleader', 'true']]),
      opened: () => this.#opened(),
      message: (response) => this.#message(response),
      lost: (error) => this.#lost(error),
    });
  }

  add(range: WatchRange, listener: WatchListener): void {
    if (this.#watches.size >= watchesMax) throw new Error(`more than ${watchesMax} watches`);
    const id = ++this.#lastId;
    const watch: Watch = { range, listener, nextRevision: range.startRevision, created: false };
    this.#watches.set(id, watch);
    if (this.#stream.isOpen) this.#create(id, watch);
    else this.#stream.open();
  }

  requestProgress(): void {
    this.#stream.send(WatchRequest.create({ progressRequest: WatchProgressRequest.create() }));
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  [Symbol.dispose](): void {
    this.#stream.close();
  }

  #opened(): void {
    for (const [id, watch] of this.#watches) {
      watch.created = false;
      this.#create(id, watch);
    }
  }

  #create(id: number, { range, nextRevision }: Watch): void {
    const { key, rangeEnd, prevKv, progressNotify } = range;
    const createRequest = WatchCreateRequest.create({
      key,
      rangeEnd,
      prevKv,
      progressNotify,
      startRevision: nextRevision,
      watchId: id,
    });
    this.#stream.send(WatchRequest.create({ createRequest }));
  }

  #message(response: WatchResponse): void {
    this.#stream.healthy();
    this.#onUnreachable = undefined;
    const id = this.#idOf(response);
    if (id === undefined) {
      // The server answers an explicit progress request once for the whole stream.
      for (const watch of this.#watches.values()) if (watch.created) this.#deliver(watch, response);
      return;
    }
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    if (response.canceled) {
      this.#cancelled(id, watch, response);
    } else if (response.created) {
      watch.created = true;
      // Fixed now: if the stream is lost before the first event, a watch from "now" resumes after
      // this revision.
      if (watch.nextRevision === 0) watch.nextRevision = (response.header?.revision ?? 0) + 1;
    } else {
      this.#deliver(watch, response);
    }
  }

  /**
   * The response to a failed create has id -1 and arrives in the order of the requests; a response
   * for all watches also has id -1.
   */
  #idOf(response: WatchResponse): number | undefined {
    if (response.watchId >= 0) return response.watchId;
    if (!response.created && !response.canceled) return undefined;
    for (const [id, watch] of this.#watches) if (!watch.created) return id;
    return undefined;
  }

  #deliver(watch: Watch, response: WatchResponse): void {
    // A member restored from a snapshot may send events again (etcd-io/etcd#15271).
    const events = response.events.filter(({ kv }) => (kv?.modRevision ?? 0) >= watch.nextRevision);
    if (response.events.length > 0 && events.length === 0) return;
    const last = events.at(-1)?.kv?.modRevision;
    if (last !== undefined) watch.nextRevision = last + 1;
    else watch.nextRevision = Math.max(watch.nextRevision, (response.header?.revision ?? 0) + 1);
    watch.listener.response({ ...response, events });
  }

  #cancelled(id: number, watch: Watch, response: WatchResponse): void {
    this.#watches.delete(id);
    watch.listener.response(response);
    watch.listener.ended(cancelReason(response));
  }

  #lost(error: Error | undefined): void {
    if (!isLasting(error)) {
      if (error !== undefined) this.#onUnreachable?.(error);
      this.#onUnreachable = undefined;
      return;
    }
    this.#stream.close();
    for (const [id, watch] of [...this.#watches]) {
      const cancelReason = (error as Error).message;
      this.#cancelled(id, watch, WatchResponse.create({ watchId: id, canceled: true, cancelReason }));
    }
  }
}

/** Same as clientv3.WatchResponse.Err. */
function cancelReason({ compactRevision, cancelReason: reason }: WatchResponse): string {
  if (compactRevision !== 0) return 'etcdserver: mvcc: required revision has been compacted';
  return reason === '' ? 'etcdserver: mvcc: required revision is a future revision' : reason;
}
