// One stream that carries any number of watches. It gives each an id, routes the responses, and creates all watches
// again on the next stream. stream-liveness.ts decides when the stream is probed, and watcher.ts where a watch resumes
// and what its responses mean. Watches of one stream are not ordered with each other.

import type { Clock } from '../../runtime/clock.ts';
import type { Random } from '../../runtime/random.ts';
import {
  WatchCreateRequest,
  WatchCreateRequestFilterType,
  WatchRequest,
  type WatchResponse,
} from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { requireLeader } from '../outgoing-call.ts';
import { createReopeningStream, type ReopeningStream } from '../reopening-stream.ts';
import { advanceMark, type HistoryMark, judgeHeader } from './history-check.ts';
import { resumptionParts } from './resumption-parts.ts';
import { StreamLiveness } from './stream-liveness.ts';
import { StreamProgress } from './stream-progress.ts';
import { StreamFreshness, type WatchProof } from './watch-connections.ts';
import { watchWithIds } from './watch-ids.ts';

const noWatchId = -1;

export interface WatchStreamOptions {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * Default: `hasleader`, so that a member cut off from its cluster ends the stream instead of
   * going silent.
   */
  readonly metadata?: ReadonlyMap<string, string>;
  /** How long the stream may be silent before the server is probed; default 10 s. */
  readonly silenceMs?: number;
  /** After an outage, the watches resume when the cluster has room. */
  readonly pace?: { room(key: Buffer): Promise<void> } | undefined;
}

export interface SharedStreamOptions extends WatchStreamOptions {
  /**
   * Asks at least once a minute how far the watches have got. A watch of keys that rarely change then
   * resumes near the present: the next member searches little history, and a compaction does no
   * harm. Default: no.
   */
  readonly asksProgress?: boolean;
}

export interface CarriedWatch {
  readonly keys: Pick<WatchCreateRequest, 'key' | 'rangeEnd'>;
  /** It is resumed before the others. */
  readonly isUrgent: boolean;
  /** Called for each stream on which the watch is created. The stream sets the id. */
  request(): WatchCreateRequest;
  message(response: WatchResponse): void;
  /**
   * The server had sent all events up to `revision` to the watches that it had then. `isIncluded`:
   * this watch is known to be among them.
   */
  streamProgress(revision: number, isIncluded: boolean): void;
  /** The stream is reopened, unless all its watches are removed. */
  lost(error: Error | undefined): void;
}

export class WatchStream {
  readonly #service: Partial<WatchProof>;
  readonly #clock: Clock;
  readonly #liveness: StreamLiveness;
  readonly #freshness: StreamFreshness;
  readonly #asksProgress: boolean;
  readonly #pace: WatchStreamOptions['pace'];
  readonly #stream: ReopeningStream<WatchRequest>;
  /** With their ids on the current stream. */
  readonly #watches = new Map<CarriedWatch, number>();
  readonly #byId = new Map<number, CarriedWatch>();
  /** Ids of the create requests without a response, the oldest first. */
  readonly #unconfirmed = new Set<number>();
  #lastId = 0;
  /** The latest point that a response on the current stream has shown. */
  #mark: HistoryMark | undefined;
  /** Counts the streams that have ended. */
  #generation = 0;
  #progress: StreamProgress | undefined;
  /** The watches up to this id were confirmed before any progress request that can be answered. */
  #lastIncludedId = 0;
  /** The parts of a resumption that have not been sent. The last is empty, so this lasts until all are confirmed. */
  #parts: (readonly CarriedWatch[])[] = [];
  /** `currentAtMs` when the resumption began. */
  #resumedAtMs = Number.NEGATIVE_INFINITY;
  #isCreating = false;
  /** The stream leads to etcd's grpc-proxy, which may send keepalives to another member. */
  #isProxied = false;

  /** The stream is open only while it has watches. */
  constructor(service: Service & Partial<WatchProof>, options: SharedStreamOptions) {
    this.#service = service;
    this.#clock = options.clock;
    this.#freshness = new StreamFreshness(options.clock);
    this.#liveness = new StreamLiveness({
      clock: options.clock,
      silenceMs: options.silenceMs,
      isWaiting: () => this.#unconfirmed.size > 0,
      provenAtMs: () => (this.#isProxied ? undefined : service.watchesProvenAtMs?.()),
      probe: () => this.#probe(),
      drop: (error) => this.drop(error),
    });
    this.#asksProgress = options.asksProgress ?? false;
    this.#pace = options.pace;
    this.#stream = createReopeningStream<WatchRequest, WatchResponse>({
      open: (call, out) => watchWithIds(service, call, out, () => this.#proxied()),
      clock: options.clock,
      random: options.random,
      metadata: options.metadata ?? requireLeader,
      opened: () => this.#opened(),
      message: (response) => this.#message(response),
      lost: (error) => this.#lost(error),
    });
  }

  /** A watch that is open and has caught up has got all that was acknowledged before this time. */
  get currentAtMs(): number {
    if (this.isResuming) return this.#resumedAtMs;
    const renewedAtMs = this.#isProxied ? undefined : this.#service.watchesCurrentAtMs?.();
    return Math.max(this.#freshness.currentAtMs, renewedAtMs ?? Number.NEGATIVE_INFINITY);
  }

  /** Not all watches have been confirmed on the current stream yet. Progress is asked for afterwards. */
  get isResuming(): boolean {
    return this.#parts.length > 0;
  }

  add(watch: CarriedWatch): void {
    this.#watches.set(watch, 0);
    if (this.#stream.isOpen) this.#create(watch);
    else if (this.#watches.size === 1) this.#stream.open();
  }

  /** The watch gets no more calls. Idempotent. */
  remove(watch: CarriedWatch): void {
    const watchId = this.#watches.get(watch);
    if (watchId === undefined) return;
    this.#watches.delete(watch);
    const isKnownToServer = this.#byId.delete(watchId) && !this.#unconfirmed.has(watchId);
    if (this.#watches.size === 0) {
      this.#forgetStream();
      this.#stream.suspend();
    } else if (isKnownToServer) {
      this.#cancel(watchId);
    }
  }

  /** Asks how far the watches have got. Returns false if the server's answer would be of no use. */
  askProgress(): boolean {
    const progress = this.#progress;
    if (progress?.isBelieved !== true) return false;
    progress.want();
    return true;
  }

  /** Gives up the current stream: all watches are lost, and resume on the next. */
  drop(error: Error): void {
    this.#stream.drop(error);
  }

  #opened(): void {
    const isOutage = this.#liveness.opened();
    if (this.#asksProgress) this.#startProgress();
    const [first] = this.#watches.keys();
    if (this.#pace === undefined || first === undefined || !isOutage) {
      this.#createAll();
      return;
    }
    const generation = this.#generation;
    this.#pace.room(first.keys.key).then(
      () => generation === this.#generation && this.#createAll(),
      (error: Error) => generation === this.#generation && this.drop(error),
    );
  }

  #createAll(): void {
    this.#resumedAtMs = this.currentAtMs;
    this.#parts = [...resumptionParts([...this.#watches.keys()]), []];
    this.#continue();
  }

  /** Sends what had to wait until all watches were confirmed: the next part, or a request for progress. */
  #continue(): void {
    if (this.#isCreating) return;
    this.#isCreating = true;
    // A service in this process answers at once, so watches and stream may end during the loop.
    while (this.isResuming && this.#unconfirmed.size === 0) {
      for (const watch of this.#parts.shift()!)
        if (this.#watches.get(watch) === 0 && this.#stream.isOpen) this.#create(watch);
    }
    this.#isCreating = false;
    this.#progress?.askIfWanted();
  }

  #startProgress(): void {
    this.#progress = new StreamProgress({
      clock: this.#clock,
      send: () => {
        // The first request has no watches, and gets no answer.
        if (this.#byId.size > 0) this.#freshness.asked();
        this.#stream.send(WatchRequest.create({ progressRequest: {} }));
      },
      isSettled: () => this.#unconfirmed.size === 0 && !this.#isCreating && !this.isResuming && this.#byId.size > 0,
      isProven: () => this.#liveness.provenForMs > 0,
    });
    this.#progress.start();
  }

  #progressed(revision: number): void {
    this.#progress?.answered();
    if (this.#progress?.isBelieved !== true) return;
    this.#stream.healthy();
    for (const [id, watch] of this.#byId) watch.streamProgress(revision, id <= this.#lastIncludedId);
  }

  /** The grpc-proxy answers no progress request. */
  #proxied(): void {
    this.#isProxied = true;
    this.#progress?.stop();
  }

  #create(watch: CarriedWatch): void {
    const request = watch.request();
    const watchId = ++this.#lastId;
    this.#watches.set(watch, watchId);
    this.#byId.set(watchId, watch);
    if (this.#progress?.hasAskedAgain === false) this.#lastIncludedId = watchId;
    this.#send({ ...request, watchId });
  }

  #send(createRequest: WatchCreateRequest): void {
    if (this.#unconfirmed.size === 0) this.#liveness.beginWait();
    this.#freshness.asked();
    this.#unconfirmed.add(createRequest.watchId);
    this.#stream.send(WatchRequest.create({ createRequest }));
  }

  #cancel(watchId: number): void {
    this.#stream.send(WatchRequest.create({ cancelRequest: { watchId } }));
  }

  #message(response: WatchResponse): void {
    const { canceled, created } = response;
    if (this.#liveness.heard()) this.#freshness.doubt();
    if (this.#wentBack(response)) {
      this.drop(new Error('the server of the watch stream has gone back in its history'));
      return;
    }
    if (created || response.watchId === noWatchId) this.#answered(response);
    if (response.watchId === noWatchId && !created && !canceled) {
      this.#progressed(response.header?.revision ?? 0);
      return;
    }
    // Failed create requests are answered with id -1, in the order of the requests.
    const isRefusal = created && canceled && !this.#unconfirmed.has(response.watchId);
    const watchId = isRefusal ? (this.#unconfirmed.values().next().value ?? noWatchId) : response.watchId;
    if (created || canceled) this.#unconfirmed.delete(watchId);
    const watch = this.#byId.get(watchId);
    if (canceled) this.#byId.delete(watchId);
    // A confirmation alone does not prove that the stream works: a member may confirm and fail
    // repeatedly.
    else if (!created || watch === undefined) this.#stream.healthy();
    if (watch !== undefined) watch.message(response);
    // A probe, or a watch that was removed before its confirmation.
    else if (created && !canceled) this.#cancel(watchId);
    if (created || canceled) this.#continue();
  }

  /** etcd's grpc-proxy also answers while its cluster is away, but without a revision. */
  #answered({ header }: WatchResponse): void {
    this.#freshness.answered((header?.revision ?? 0) > 0 && this.#service.watchesLag?.() !== true);
  }

  /**
   * Behind etcd's grpc-proxy, the stream outlives a restore of the cluster, and only the answer to
   * a probe shows it.
   */
  #wentBack({ created, header, watchId }: WatchResponse): boolean {
    if (header === undefined || header.revision === 0) return false;
    const mark = this.#mark;
    this.#mark = advanceMark(mark, header);
    const isProbe = created && watchId !== noWatchId && !this.#byId.has(watchId);
    return isProbe && mark !== undefined && judgeHeader(mark, header) !== 'continues';
  }

  #lost(error: Error | undefined): void {
    this.#liveness.lost();
    this.#forgetStream();
    for (const watch of [...this.#watches.keys()]) if (this.#watches.has(watch)) watch.lost(error);
  }

  #forgetStream(): void {
    this.#generation++;
    this.#liveness.stop();
    this.#progress?.stop();
    this.#progress = undefined;
    this.#freshness.streamEnded();
    this.#lastIncludedId = 0;
    this.#isProxied = false;
    this.#parts = [];
    this.#byId.clear();
    this.#unconfirmed.clear();
    this.#lastId = 0;
    this.#mark = undefined;
    for (const watch of this.#watches.keys()) this.#watches.set(watch, 0);
  }

  /**
   * Probes with another watch that filters out everything. Every version of etcd answers a create
   * request at once. A progress request stays unanswered while any watch on the stream waits for a
   * future revision, as a watch after a list does (etcd server/storage/mvcc: progressIfSync).
   */
  #probe(): void {
    const [watch] = this.#watches.keys();
    const { key, rangeEnd } = watch!.keys;
    const filters = [WatchCreateRequestFilterType.NOPUT, WatchCreateRequestFilterType.NODELETE];
    this.#send(WatchCreateRequest.create({ key, rangeEnd, filters, watchId: ++this.#lastId }));
  }
}
