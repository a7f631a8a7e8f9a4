// Lets the user of a watch stream choose the ids of its watches, also if the server ignores them.
// etcd's grpc-proxy counts from 0, and confirms watches in any order. So the first watch is created
// alone. If its confirmation has the id that was asked for, everything passes unchanged from then
// on. Otherwise watches are created one at a time, and each takes its id from its confirmation.

import { type Call, type Inbound, type Outbound, withSend } from '../../wire/api/call.ts';
import { ResponseHeader, WatchRequest, type WatchResponse } from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { ApiError, Status } from '../../wire/api/status.ts';

/** How many requests may wait for a confirmation; beyond that, the stream fails. */
const heldRequestsMax = 262_144;

/**
 * As `service.watch`. Every create request must have an id of its own, and the first is not 0.
 * `onProxy` is called before each confirmation if the server chooses the ids.
 */
export function watchWithIds(
  service: Pick<Service, 'watch'>,
  call: Call,
  out: Outbound<WatchResponse>,
  onProxy: () => void = () => {},
): Inbound<WatchRequest> {
  return new WatchIds(service, call, out, onProxy);
}

class WatchIds implements Inbound<WatchRequest> {
  readonly #out: Outbound<WatchResponse>;
  readonly #onProxy: () => void;
  readonly #upstream: Inbound<WatchRequest>;
  #chooser: 'unknown' | 'client' | 'server' = 'unknown';
  /** The client's id of the watch whose confirmation the other requests wait for. */
  #unconfirmed: number | undefined;
  /** The oldest first. */
  readonly #held = new Set<WatchRequest>();
  #isSending = false;
  readonly #clientIds = new Map<number, number>();
  readonly #serverIds = new Map<number, number>();

  constructor(service: Pick<Service, 'watch'>, call: Call, out: Outbound<WatchResponse>, onProxy: () => void) {
    this.#out = out;
    this.#onProxy = onProxy;
    const send = (response: WatchResponse): boolean =>
      this.#chooser === 'client' ? out.send(response) : this.#received(response);
    this.#upstream = service.watch(call, withSend(out, send));
  }

  message(request: WatchRequest): void {
    if (this.#held.size === heldRequestsMax) {
      this.cancel();
      this.#out.fail(new ApiError(Status.RESOURCE_EXHAUSTED, 'too many watches wait to be created on this stream'));
      return;
    }
    this.#held.add(request);
    this.#sendHeld();
  }

  /** Servers ignore the end of the requests, and held ones must still follow. */
  end(): void {}

  cancel(): void {
    this.#held.clear();
    this.#upstream.cancel();
  }

  #sendHeld(): void {
    // A service in this process answers during the loop.
    if (this.#isSending) return;
    this.#isSending = true;
    for (const request of this.#held) {
      if (this.#unconfirmed !== undefined) break;
      this.#held.delete(request);
      this.#send(request);
    }
    this.#isSending = false;
  }

  #send(request: WatchRequest): void {
    const { cancelRequest, createRequest } = request;
    if (createRequest !== undefined && this.#chooser !== 'client') this.#unconfirmed = createRequest.watchId;
    if (createRequest !== undefined || this.#chooser !== 'server') this.#upstream.message(request);
    else if (cancelRequest !== undefined) this.#cancelWatch(this.#serverIds.get(cancelRequest.watchId));
    // The grpc-proxy answers no progress request, and logs an error for each.
  }

  #cancelWatch(watchId: number | undefined): void {
    if (watchId !== undefined) this.#upstream.message(WatchRequest.create({ cancelRequest: { watchId } }));
  }

  #received(response: WatchResponse): boolean {
    const { canceled, created, watchId } = response;
    const asked = created ? this.#unconfirmed : undefined;
    if (asked !== undefined) {
      this.#unconfirmed = undefined;
      // A refusal has no id.
      if (watchId >= 0 && this.#chooser === 'unknown') this.#chooser = watchId === asked ? 'client' : 'server';
      if (watchId >= 0 && this.#chooser === 'server') {
        this.#onProxy();
        this.#clientIds.set(watchId, asked);
        this.#serverIds.set(asked, watchId);
      }
    }
    const clientId = this.#chooser === 'server' && watchId >= 0 ? this.#clientIds.get(watchId) : watchId;
    if (clientId === undefined) return this.#out.writable;
    if (canceled && this.#clientIds.delete(watchId)) {
      this.#serverIds.delete(clientId);
      // The grpc-proxy keeps a watch that the cluster has ended, and would attach new ones to it.
      this.#cancelWatch(watchId);
    }
    // For a watch that joins another, the grpc-proxy makes up a header with the start revision.
    const isMadeUp = created && this.#chooser === 'server' && response.header?.clusterId === 0n;
    const header = isMadeUp ? ResponseHeader.create() : response.header;
    const hasRoom = this.#out.send({ ...response, header, watchId: clientId });
    this.#sendHeld();
    return hasRoom;
  }
}
