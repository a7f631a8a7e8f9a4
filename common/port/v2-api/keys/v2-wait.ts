// `GET …?wait=true`: a long poll that returns the first event at or after waitIndex. The headers
// are sent as soon as the watch is established, so that the client knows its index; the body is one
// event, or empty if the server stops first.

import { consumeStream, type StreamHandle } from '../../../client/service-stream.ts';
import { cancelReasonError } from '../../../client/stream-errors.ts';
import { isApiError } from '../../../wire/api/errors.ts';
import {
  type Event,
  EventEventType,
  RangeRequest,
  type ResponseHeader,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../../wire/api/generated/messages.ts';
import type { Service } from '../../../wire/api/generated/service.ts';
import { callFor, type V2Caller } from '../v2-caller.ts';
import { V2Error } from './v2-error.ts';
import { fileNode, type V2Event, type V2Node } from './v2-node.ts';
import { isHiddenFrom, type V2Keys } from './v2-path.ts';

export interface WaitRequest {
  readonly path: string;
  readonly recursive: boolean;
  /** 0 means from now on. */
  readonly waitIndex: number;
  readonly caller: V2Caller;
}

export interface WaitListener {
  /** The watch is established. */
  opened(header: ResponseHeader): void;
  event(event: V2Event): void;
  /** There will be no event. Before `opened`, `error` is the response. */
  ended(error: Error | undefined): void;
}

const requestMs = 7_000;

export interface V2Wait {
  cancel(): void;
}

/** Starts at once. Either `event` or `ended` is called last, and only one of them. */
export function startWait(service: Service, keys: V2Keys, request: WaitRequest, listener: WaitListener): V2Wait {
  const wait = new RunningWait(service, keys, request, listener);
  wait.start();
  return wait;
}

class RunningWait implements V2Wait {
  readonly #service: Service;
  readonly #keys: V2Keys;
  readonly #request: WaitRequest;
  readonly #listener: WaitListener;
  #stream: StreamHandle<WatchRequest> | undefined;
  #over = false;

  constructor(service: Service, keys: V2Keys, request: WaitRequest, listener: WaitListener) {
    this.#service = service;
    this.#keys = keys;
    this.#request = request;
    this.#listener = listener;
  }

  start(): void {
    this.#refuseCleared().then(
      () => this.#open(),
      (error: unknown) => this.#end(error as Error),
    );
  }

  cancel(): void {
    this.#over = true;
    this.#stream?.cancel();
  }

  /**
   * A watch reports a compacted start only after it has been confirmed, so this checks for that
   * first.
   */
  async #refuseCleared(): Promise<void> {
    const { waitIndex } = this.#request;
    if (waitIndex === 0) return;
    const probe = RangeRequest.create({ key: this.#keys.file('/'), countOnly: true, revision: waitIndex });
    try {
      await this.#service.range(probe, callFor(this.#request.caller, requestMs));
    } catch (error) {
      if (isApiError(error, 'futureRevision')) return;
      if (!isApiError(error, 'compacted')) throw error;
      throw new V2Error('indexCleared', `the requested history has been cleared [${waitIndex}]`, waitIndex);
    }
  }

  #open(): void {
    if (this.#over) return;
    const { path, recursive, waitIndex, caller } = this.#request;
    this.#stream = consumeStream<WatchRequest, WatchResponse>((call, out) => this.#service.watch(call, out), caller, {
      message: (response) => this.#message(response),
      end: (error) => this.#end(error),
    });
    const range = recursive ? this.#keys.around(path) : { key: this.#keys.file(path) };
    this.#stream.send(
      WatchRequest.create({
        createRequest: WatchCreateRequest.create({ ...range, startRevision: waitIndex, prevKv: true }),
      }),
    );
  }

  #message(response: WatchResponse): void {
    if (this.#over) return;
    if (response.canceled) {
      this.#end(cancelReasonError(response.cancelReason));
      return;
    }
    if (response.created) this.#listener.opened(response.header!);
    for (const event of response.events) {
      const shown = this.#shown(event);
      if (shown === undefined) continue;
      this.#over = true;
      this.#stream?.cancel();
      this.#listener.event(shown);
      return;
    }
  }

  /** The event in the form of the v2 API, or undefined if this wait does not include it. */
  #shown({ type, kv, prevKv }: Event): V2Event | undefined {
    const { path, isMarker } = this.#keys.pathOf(kv!.key);
    const watched = this.#request.path;
    const below = watched === '/' ? '/' : `${watched}/`;
    if (path !== watched && !(this.#request.recursive && path.startsWith(below))) return undefined;
    if (isHiddenFrom(watched, path)) return undefined;
    const node = (row: NonNullable<typeof kv>): V2Node =>
      isMarker
        ? { key: path, dir: true, modifiedIndex: row.modRevision, createdIndex: row.createRevision }
        : fileNode(path, row);
    const previous = prevKv === undefined ? {} : { prevNode: node(prevKv) };
    if (type !== EventEventType.DELETE) {
      // v3 does not record whether a put was meant to create the key, but the first version always
      // created it.
      return { action: kv!.version === 1 ? 'create' : 'set', node: node(kv!), ...previous };
    }
    const { modRevision } = kv!;
    const createdIndex = prevKv?.createRevision ?? modRevision;
    return {
      action: 'delete',
      node: { key: path, ...(isMarker ? { dir: true } : {}), modifiedIndex: modRevision, createdIndex },
      ...previous,
    };
  }

  #end(error: Error | undefined): void {
    if (this.#over) return;
    this.#over = true;
    this.#stream?.cancel();
    this.#listener.ended(error);
  }
}
