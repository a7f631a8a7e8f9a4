// Relays one client's watch stream over successive upstream streams. Ids are translated, so that
// watches can be created again on a new stream, whichever ids the client uses. relayed-watch.ts
// tracks what each watch has already delivered.

import { callToken } from '../../common/client/auth/call-token.ts';
import { isTokenRefusal } from '../../common/client/auth/token-keeper.ts';
import { createReopeningStream, type ReopeningStream } from '../../common/client/reopening-stream.ts';
import { cancelReasonError, isLasting } from '../../common/client/stream-errors.ts';
import { historyIsBroken, judgeHeader } from '../../common/client/watch/history-check.ts';
import { watchWithIds } from '../../common/client/watch/watch-ids.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Call, Inbound, Outbound } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import {
  ResponseHeader,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { forwardedMetadata } from '../forwarded-call.ts';
import type { ProxyMetrics } from '../proxy-metrics.ts';
import { ClientWatchIds, invalidWatchId } from './client-watch-ids.ts';
import { createLeaderGrace, type LeaderGrace } from './leader-grace.ts';
import { RelayedWatch } from './relayed-watch.ts';

const historyCheckTimeoutMs = 5_000;

export interface RelayContext extends TaskEnvironment {
  /** The name of this proxy in the path of a call (common/wire/api/proxy-path.ts). */
  readonly name: string;
  readonly upstream: Service;
  readonly metrics: ProxyMetrics;
}

export class WatchRelay implements Inbound<WatchRequest> {
  readonly #context: RelayContext;
  readonly #out: Outbound<WatchResponse>;
  readonly #metadata: ReadonlyMap<string, string>;
  readonly #stream: ReopeningStream<WatchRequest>;
  readonly #grace: LeaderGrace;
  readonly #byClientId = new Map<number, RelayedWatch>();
  readonly #byUpstreamId = new Map<number, RelayedWatch>();
  /**
   * Watches created on the current stream and not confirmed yet, the oldest first. Refusals have no
   * id and come in this order.
   */
  #unconfirmed = new Set<RelayedWatch>();
  #lastUpstreamId = 0;
  readonly #ids = new ClientWatchIds();
  #progressWanted = false;
  /** The latest header seen. After a loss, the cluster must not be behind it. */
  #furthest: ResponseHeader | undefined;
  #checkingHistory = false;
  #over = false;

  constructor(context: RelayContext, call: Call, out: Outbound<WatchResponse>) {
    this.#context = context;
    this.#out = out;
    this.#metadata = forwardedMetadata(call.metadata, context.name, call.peer);
    this.#grace = createLeaderGrace(context.clock, this.#metadata, () => this.#fail(apiError('noLeader')));
    this.#stream = createReopeningStream<WatchRequest, WatchResponse>({
      open: (upstreamCall, upstreamOut) => watchWithIds(context.upstream, upstreamCall, upstreamOut),
      clock: context.clock,
      random: context.random,
      metadata: this.#metadata,
      peer: call.peer,
      opened: () => this.#opened(),
      message: (response) => this.#received(response),
      lost: (error) => this.#lost(error),
    });
    out.onDrain(() => this.#stream.resume());
    context.metrics.upstreamWatchStreams.add(1);
  }

  // ---- requests from the client

  message(request: WatchRequest): void {
    if (this.#over) return;
    if (request.createRequest !== undefined) this.#create(request.createRequest);
    else if (request.cancelRequest !== undefined) this.#cancelWatch(request.cancelRequest.watchId);
    else if (request.progressRequest !== undefined) this.#askProgress();
  }

  /** As in etcd, a client that has finished sending still gets its events. */
  end(): void {}

  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    this.#grace.close();
    this.#stream.close();
    this.#context.metrics.upstreamWatchStreams.add(-1);
    this.#context.metrics.upstreamWatches.add(-this.#byClientId.size);
    this.#byClientId.clear();
    this.#byUpstreamId.clear();
  }

  #create(request: WatchCreateRequest): void {
    const clientId = this.#ids.take(request.watchId, this.#byClientId);
    if (typeof clientId === 'string') {
      this.#tell({ watchId: invalidWatchId, created: true, canceled: true, cancelReason: clientId });
    } else {
      const watch = new RelayedWatch({ clientId, upstreamId: ++this.#lastUpstreamId }, request);
      this.#byClientId.set(watch.clientId, watch);
      this.#byUpstreamId.set(watch.upstreamId, watch);
      this.#context.metrics.upstreamWatches.add(1);
      if (this.#stream.isOpen) this.#openWatch(watch);
      else this.#stream.open();
    }
  }

  /** As in etcd, an unknown id is ignored silently. */
  #cancelWatch(clientId: number): void {
    const watch = this.#byClientId.get(clientId);
    if (watch === undefined || watch.cancelling) return;
    watch.cancelling = true;
    const cancelRequest = { watchId: watch.upstreamId };
    if (!this.#stream.send(WatchRequest.create({ cancelRequest }))) this.#cancelled(watch);
  }

  #askProgress(): void {
    this.#progressWanted = true;
    if (this.#stream.isOpen) this.#sendProgressRequest();
    else this.#stream.open();
  }

  #sendProgressRequest(): void {
    this.#stream.send(WatchRequest.create({ progressRequest: {} }));
  }

  // ---- events of the upstream stream

  #opened(): void {
    this.#unconfirmed = new Set();
    for (const watch of this.#byClientId.values()) this.#openWatch(watch);
    if (this.#progressWanted) this.#sendProgressRequest();
  }

  #openWatch(watch: RelayedWatch): void {
    this.#unconfirmed.add(watch);
    this.#stream.send(WatchRequest.create({ createRequest: watch.open() }));
  }

  #lost(error: Error | undefined): void {
    if (isLasting(error)) {
      this.#fail(error as Error);
      return;
    }
    this.#context.metrics.watchStreamsLost.increment();
    for (const watch of this.#byClientId.values()) if (watch.cancelling) this.#cancelled(watch);
    if (this.#byClientId.size === 0 && !this.#progressWanted) this.#stream.suspend();
    else this.#grace.lost();
  }

  #received(response: WatchResponse): void {
    this.#grace.found();
    // A confirmation alone does not prove that the stream works: a member may confirm and fail
    // repeatedly.
    if (!response.created && !response.canceled) this.#stream.healthy();
    const { header } = response;
    if (response.watchId === invalidWatchId && !response.created) {
      this.#progressWanted = false;
      this.#send(response);
      return;
    }
    const watch = this.#watchOf(response);
    if (watch === undefined) return;
    if (response.canceled) this.#ended(watch, response);
    else if (response.created) this.#confirmed(watch, response, header ?? ResponseHeader.create());
    else if (!watch.cancelling || response.events.length > 0) this.#deliver(watch, response);
    if (header !== undefined && header.revision >= (this.#furthest?.revision ?? 0)) this.#furthest = header;
  }

  /** A refused create request has no id: it is for the oldest one without a response. */
  #watchOf(response: WatchResponse): RelayedWatch | undefined {
    if (response.watchId !== invalidWatchId) return this.#byUpstreamId.get(response.watchId);
    const [oldest] = this.#unconfirmed;
    return oldest;
  }

  #confirmed(watch: RelayedWatch, response: WatchResponse, header: ResponseHeader): void {
    this.#unconfirmed.delete(watch);
    watch.confirm(header);
    if (watch.announced) {
      this.#checkHistory(watch, header);
      return;
    }
    watch.announced = true;
    this.#send({ ...response, watchId: watch.clientId });
  }

  #deliver(watch: RelayedWatch, response: WatchResponse): void {
    const passed = watch.pass(response);
    if (passed !== undefined) this.#send(passed);
  }

  /** The server ended the watch: it was compacted, refused, or cancelled by the client. */
  #ended(watch: RelayedWatch, response: WatchResponse): void {
    if (watch.announced && response.created && this.#isTokenRefused(response)) {
      // Only the client can authenticate again, which it does when it reopens its stream.
      this.#fail(apiError('streamTokenEnded'));
      return;
    }
    this.#forget(watch);
    if (!watch.announced && response.watchId === invalidWatchId) this.#ids.giveBack(watch.clientId, watch.request);
    if (watch.announced) this.#send({ ...response, created: false, watchId: watch.clientId });
    else this.#send({ ...response, watchId: response.watchId === invalidWatchId ? invalidWatchId : watch.clientId });
  }

  #isTokenRefused({ cancelReason }: WatchResponse): boolean {
    const token = callToken(this.#metadata);
    return token !== undefined && isTokenRefusal(cancelReasonError(cancelReason), token);
  }

  /** Confirms a cancellation by the client while there is no upstream that could. */
  #cancelled(watch: RelayedWatch): void {
    this.#forget(watch);
    if (!watch.announced) this.#tell({ watchId: watch.clientId, created: true });
    this.#tell({ watchId: watch.clientId, canceled: true });
  }

  #forget(watch: RelayedWatch): void {
    this.#byClientId.delete(watch.clientId);
    this.#byUpstreamId.delete(watch.upstreamId);
    this.#unconfirmed.delete(watch);
    this.#context.metrics.upstreamWatches.add(-1);
  }

  // ---- is it still the same history?

  #checkHistory(watch: RelayedWatch, header: ResponseHeader): void {
    const mark = this.#furthest;
    if (mark === undefined) return;
    const verdict = judgeHeader(mark, header);
    if (verdict === 'broken') this.#historyBroken(header);
    if (verdict !== 'doubtful' || this.#checkingHistory) return;
    this.#checkingHistory = true;
    const options = { key: watch.request.key, metadata: this.#metadata, timeoutMs: historyCheckTimeoutMs };
    historyIsBroken(this.#context.upstream, mark, options).then(
      (broken) => {
        this.#checkingHistory = false;
        if (broken && !this.#over) this.#historyBroken(header);
      },
      (error: Error) => {
        // The check failed, so the doubt remains: check again on a new stream.
        this.#checkingHistory = false;
        if (!this.#over) this.#stream.drop(error);
      },
    );
  }

  /**
   * The cluster was wiped, restored or replaced, so the revisions that these watches wait for will
   * never come. This is reported as a compaction, because clients know how to recover from that:
   * list again, and watch from there.
   */
  #historyBroken(header: ResponseHeader): void {
    this.#context.log.warn('the history of the cluster has changed (wiped, restored or replaced): cancelling watches', {
      clusterId: header.clusterId,
      revision: header.revision,
      knownRevision: this.#furthest?.revision,
    });
    this.#furthest = undefined;
    for (const watch of [...this.#byClientId.values()]) {
      if (!watch.announced) continue;
      this.#stream.send(WatchRequest.create({ cancelRequest: { watchId: watch.upstreamId } }));
      this.#forget(watch);
      const cancelReason = apiError('compacted').message;
      const compactRevision = header.revision + 1;
      this.#send(
        WatchResponse.create({ header, watchId: watch.clientId, canceled: true, compactRevision, cancelReason }),
      );
    }
  }

  // ---- responses to the client

  /** Sends a response of the proxy itself. */
  #tell(response: Partial<WatchResponse>): void {
    this.#send(WatchResponse.create({ header: this.#furthest ?? ResponseHeader.create(), ...response }));
  }

  #send(response: WatchResponse): void {
    if (!this.#over && !this.#out.send(response)) this.#stream.pause();
  }

  #fail(error: Error): void {
    if (this.#over) return;
    this.cancel();
    this.#out.fail(error);
  }
}
