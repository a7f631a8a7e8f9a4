// One watch that survives the loss of its stream with etcd's guarantees: ordered events in whole
// revisions, without duplicates or gaps (etcd.io/docs/v3.6/learning/api_guarantees). It remembers
// the next revision to deliver and resumes from there. It cannot resume over compacted history, so
// it reports that, and the caller reloads (mirror.ts).

import { assert } from '../../runtime/assert.ts';
import {
  type Event,
  ResponseHeader,
  WatchCreateRequest,
  type WatchCreateRequestFilterType,
  type WatchResponse,
} from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { Status } from '../../wire/api/status.ts';
import { cancelReasonError, isLasting, TokenEnded } from '../stream-errors.ts';
import { type CarriedWatch, WatchStream, type WatchStreamOptions } from './watch-stream.ts';

const noBytes = Buffer.alloc(0);

export interface WatcherOptions extends WatchStreamOptions {
  /** A stream that is shared with other watchers; its options count. Default: one of its own. */
  readonly stream?: WatchStream | undefined;
  readonly key: Buffer;
  /** Absent or empty for a single key. */
  readonly rangeEnd?: Buffer;
  /** The first revision to deliver; absent or 0 for events from the creation of the watch on. */
  readonly startRevision?: number;
  /** After a loss, it is resumed before the other watches of its stream. */
  readonly isUrgent?: boolean | undefined;
  readonly prevKv?: boolean;
  readonly filters?: readonly WatchCreateRequestFilterType[];
  /**
   * Whole revisions in order. Byte fields are views: copy those that you keep after the callback.
   */
  readonly onEvents: (events: readonly Event[], revision: number) => void;
  /** The watch is active: for the first time, or again after a loss. */
  readonly onOpen?: (header: ResponseHeader) => void;
  /** The stream was lost and is being reopened. Not called if it only needs a new token. */
  readonly onLost?: (error: Error) => void;
  /** All events up to and including `revision` have been delivered. */
  readonly onProgress?: (revision: number) => void;
  /**
   * History up to `compactRevision` is gone, so events may be missing. The watcher is closed;
   * reload, and create another one.
   */
  readonly onCompacted: (compactRevision: number) => void;
  /**
   * The server permanently refuses the watch (permission denied, for example); the watcher is
   * closed.
   */
  readonly onRefused: (error: Error) => void;
}

export interface Watcher {
  /** The next revision to deliver; 0 until a watch from "now" has been created. */
  readonly nextRevision: number;
  close(): void;
}

export function createWatcher(service: Service, options: WatcherOptions): Watcher {
  return new ResumableWatch(service, options);
}

class ResumableWatch implements Watcher, CarriedWatch {
  readonly keys: CarriedWatch['keys'];
  readonly isUrgent: boolean;
  readonly #options: WatcherOptions;
  readonly #stream: WatchStream;
  #nextRevision: number;
  /** The server's revision when it created the watch on the current stream. */
  #createdRevision = Number.POSITIVE_INFINITY;
  #isResumed = false;
  /** Events of a revision whose remaining fragments have not arrived yet. */
  #fragments: Event[] = [];

  constructor(service: Service, options: WatcherOptions) {
    this.keys = { key: options.key, rangeEnd: options.rangeEnd ?? noBytes };
    this.isUrgent = options.isUrgent ?? false;
    this.#options = options;
    this.#nextRevision = options.startRevision ?? 0;
    this.#stream = options.stream ?? new WatchStream(service, options);
    this.#stream.add(this);
  }

  get nextRevision(): number {
    return this.#nextRevision;
  }

  close(): void {
    this.#stream.remove(this);
  }

  request(): WatchCreateRequest {
    this.#fragments = [];
    this.#createdRevision = Number.POSITIVE_INFINITY;
    // Up to 3.4.33 and 3.5.15, etcd loses a deletion at the revision of a compaction, and accepts a
    // watch from there. One revision earlier, it reports the compaction.
    const isEarlier = this.#isResumed && this.#nextRevision > 1;
    this.#isResumed = true;
    return WatchCreateRequest.create({
      ...this.keys,
      startRevision: this.#nextRevision - (isEarlier ? 1 : 0),
      progressNotify: true,
      prevKv: this.#options.prevKv ?? false,
      filters: [...(this.#options.filters ?? [])],
      fragment: true,
    });
  }

  message(response: WatchResponse): void {
    if (response.canceled) this.#cancelled(response);
    else if (response.created) this.#confirmed(response.header ?? ResponseHeader.create());
    else if (response.events.length > 0 || response.fragment) this.#events(response);
    else this.#progress(response.header?.revision ?? 0);
  }

  streamProgress(revision: number, isIncluded: boolean): void {
    // Otherwise, only a later revision proves that the server had this watch when it answered.
    if (isIncluded || revision > this.#createdRevision) this.#progress(revision);
  }

  lost(error: Error | undefined): void {
    if (isLasting(error)) {
      this.close();
      this.#options.onRefused(error as Error);
    } else if (!(error instanceof TokenEnded)) {
      this.#options.onLost?.(error ?? new Error('the server ended the watch stream'));
    }
  }

  #confirmed(header: ResponseHeader): void {
    this.#createdRevision = header.revision;
    // A watch from "now" gets its start here: if it is lost before its first event, it resumes
    // after this revision.
    if (this.#nextRevision === 0) this.#nextRevision = header.revision + 1;
    this.#options.onOpen?.(header);
  }

  #events(response: WatchResponse): void {
    const events = this.#fragments.length === 0 ? response.events : [...this.#fragments, ...response.events];
    // The next fragment may continue the last revision of this one, so that revision is not
    // complete yet.
    const lastRevision = events.at(-1)?.kv?.modRevision ?? 0;
    const whole = response.fragment ? events.filter((event) => revisionOf(event) < lastRevision) : events;
    this.#fragments = response.fragment ? events.slice(whole.length) : [];
    // Lagging or restored members send events that were already delivered (etcd-io/etcd#15271,
    // #20221).
    const fresh = whole.filter((event) => revisionOf(event) >= this.#nextRevision);
    const revision = fresh.at(-1)?.kv?.modRevision;
    if (revision === undefined) return;
    assert(revision >= this.#nextRevision, 'events are delivered in the order of their revisions');
    this.#nextRevision = revision + 1;
    this.#options.onEvents(fresh, revision);
  }

  #progress(revision: number): void {
    if (revision < this.#nextRevision) return;
    this.#nextRevision = revision + 1;
    this.#options.onProgress?.(revision);
  }

  #cancelled(response: WatchResponse): void {
    const error = cancelReasonError(response.cancelReason);
    if (response.compactRevision > 0) {
      this.close();
      this.#options.onCompacted(response.compactRevision);
    } else if (isLasting(error) || (response.created && error.status !== Status.UNAVAILABLE)) {
      this.close();
      this.#options.onRefused(error);
    } else {
      this.#stream.drop(error);
    }
  }
}

function revisionOf(event: Event): number {
  return event.kv?.modRevision ?? 0;
}
