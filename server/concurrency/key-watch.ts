// Watches keys from a given revision on, through the Watch call of a Service, for code that waits
// inside the server. It reports events and the loss of the watch; the caller decides what to do.

import type { Call, Inbound, Outbound } from '../../common/wire/api/call.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import {
  EventEventType,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { InnerService } from './inner-call.ts';

export interface WatchedKeys {
  readonly key: Buffer;
  /** Absent for a single key. */
  readonly rangeEnd?: Buffer;
  /** Events from this revision on. */
  readonly startRevision: number;
}

export interface KeyWatchListener {
  /** Receives a response with events; not called after `close`. */
  events(response: WatchResponse): void;
  /** The Service ended the watch. The error `compacted` means that events may be missing. */
  lost(error: Error): void;
}

/** One watch stream over some keys, until `close` is called or `lost` is reported. */
export class KeyWatch implements Outbound<WatchResponse> {
  readonly writable = true;
  readonly #listener: KeyWatchListener;
  readonly #inbound: Inbound<WatchRequest>;
  #over = false;

  /** Throws any error from opening the stream. */
  constructor(service: InnerService, call: Call, keys: readonly WatchedKeys[], listener: KeyWatchListener) {
    this.#listener = listener;
    this.#inbound = service.watch(call, this);
    for (const watched of keys) {
      this.#inbound.message(WatchRequest.create({ createRequest: WatchCreateRequest.create(watched) }));
    }
  }

  close(): void {
    if (this.#over) return;
    this.#over = true;
    this.#inbound.cancel();
  }

  // ---- called by the stream

  send(response: WatchResponse): boolean {
    if (this.#over) return true;
    if (response.canceled) {
      const { compactRevision, cancelReason } = response;
      this.close();
      this.#listener.lost(compactRevision > 0 ? apiError('compacted') : new ApiError(Status.UNKNOWN, cancelReason));
    } else if (response.events.length > 0) this.#listener.events(response);
    return true;
  }

  onDrain(): void {}

  end(): void {
    this.fail(apiError('watchCancelled'));
  }

  fail(error: Error): void {
    if (this.#over) return;
    this.#over = true;
    this.#listener.lost(error);
  }
}

/** Waits for a deletion; `cancel` ends the wait with an error. */
export interface DeletionWait {
  readonly done: Promise<void>;
  cancel(error: Error): void;
}

/**
 * Waits until one of the keys is deleted at `startRevision` or later. Also resolves if that history
 * was compacted: in both cases the caller must read the keys again.
 */
export function waitForDeletion(
  service: InnerService,
  call: Call,
  keys: readonly Buffer[],
  startRevision: number,
): DeletionWait {
  let watch: KeyWatch | undefined;
  let settled = false;
  let settle!: (error: Error | undefined) => void;
  const done = new Promise<void>((resolve, reject) => {
    settle = (error) => {
      settled = true;
      watch?.close();
      if (error === undefined) resolve();
      else reject(error);
    };
  });
  const watched = keys.map((key) => ({ key, startRevision }));
  watch = new KeyWatch(service, call, watched, {
    events: ({ events }) => {
      if (events.some(({ type }) => type === EventEventType.DELETE)) settle(undefined);
    },
    lost: (error) => settle(isApiError(error, 'compacted') ? undefined : error),
  });
  // The Service may have ended the watch before it returned the stream.
  if (settled) watch.close();
  return { done, cancel: settle };
}
