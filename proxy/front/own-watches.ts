// An upstream stream of one client's own, for its watches that cannot share: those that start in
// the past, and those that fell far behind because the client reads slowly. Flow control holds the
// upstream back when the client does not read, so the proxy buffers nothing for it.

import { consumeStream, type StreamHandle } from '../../common/client/service-stream.ts';
import {
  type ResponseHeader,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { ClientWatch } from './client-watch.ts';
import type { WatchGroupOptions } from './watch-group.ts';
import { WatchRelay } from './watch-relay.ts';

export interface OwnWatchesOptions extends WatchGroupOptions {
  readonly peer: string;
  /** A response for a watch; its `watchId` is not the client's. */
  readonly received: (watch: ClientWatch, response: WatchResponse) => void;
  /** The response to a progress request. */
  readonly progressed: (header: ResponseHeader) => void;
  readonly failed: (error: Error) => void;
}

export class OwnWatches {
  readonly #options: OwnWatchesOptions;
  readonly #byId = new Map<number, ClientWatch>();
  readonly #ids = new Map<ClientWatch, number>();
  /** Refusals have no id, and come in the order of the requests. */
  readonly #unconfirmed = new Set<number>();
  #lastId = 0;
  #stream: StreamHandle<WatchRequest> | undefined;
  #isPaused = false;

  constructor(options: OwnWatchesOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#ids.size;
  }

  add(watch: ClientWatch): void {
    const id = ++this.#lastId;
    this.#byId.set(id, watch);
    this.#ids.set(watch, id);
    this.#unconfirmed.add(id);
    const createRequest = WatchCreateRequest.create({
      ...watch.request,
      watchId: id,
      startRevision: watch.next,
      progressNotify: true,
    });
    this.#open().send(WatchRequest.create({ createRequest }));
  }

  /** Its remaining responses are ignored. */
  remove(watch: ClientWatch): void {
    const id = this.#ids.get(watch);
    if (id === undefined) return;
    this.#ids.delete(watch);
    this.#byId.delete(id);
    this.#stream?.send(WatchRequest.create({ cancelRequest: { watchId: id } }));
    this.#closeIfUnused();
  }

  askProgress(): void {
    this.#stream?.send(WatchRequest.create({ progressRequest: {} }));
  }

  pause(): void {
    this.#isPaused = true;
    this.#stream?.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#stream?.resume();
  }

  close(): void {
    const stream = this.#stream;
    this.#stream = undefined;
    this.#ids.clear();
    this.#byId.clear();
    this.#unconfirmed.clear();
    stream?.cancel();
  }

  #open(): StreamHandle<WatchRequest> {
    if (this.#stream !== undefined) return this.#stream;
    const { context, metadata, peer, failed } = this.#options;
    this.#stream = consumeStream(
      (call, out) => new WatchRelay(context, call, out),
      { metadata, peer },
      {
        message: (response: WatchResponse) => this.#received(response),
        end: (error) => failed(error ?? new Error('the watch stream has ended')),
      },
    );
    if (this.#isPaused) this.#stream.pause();
    return this.#stream;
  }

  #received(response: WatchResponse): void {
    const { watchId, created, canceled, header } = response;
    this.#options.seen.noteWatch(response);
    if (watchId < 0 && !created) {
      this.#options.progressed(header!);
      return;
    }
    const [oldest] = this.#unconfirmed;
    const id = watchId < 0 ? oldest! : watchId;
    if (created) this.#unconfirmed.delete(id);
    const watch = this.#byId.get(id);
    if (watch === undefined) return;
    if (canceled) {
      this.#byId.delete(id);
      this.#ids.delete(watch);
    }
    this.#options.received(watch, response);
    if (canceled) this.#closeIfUnused();
  }

  #closeIfUnused(): void {
    if (this.#ids.size === 0) this.close();
  }
}
