// An etcd in memory that implements `Service`, with the faults that tests need: streams cut,
// silence, a wiped or compacted store. `KvModel`, which tests compare with a real etcd, decides
// what keys, transactions and watches do. Calls that it does not have fail the test by throwing.

import type { Clock } from '../../common/runtime/clock.ts';
import type { Call, Inbound, Outbound } from '../../common/wire/api/call.ts';
import { apiError, type ErrorKey, errorTable } from '../../common/wire/api/errors.ts';
import {
  DeleteRangeRequest,
  type Event,
  EventEventType,
  type KeyValue,
  LeaseGrantResponse,
  type LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  PutRequest,
  type RangeRequest,
  type RangeResponse,
  RequestOp,
  ResponseHeader,
  TxnRequest,
  type TxnResponse,
  type WatchCreateRequest,
  type WatchRequest,
  WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import { methods, type Service } from '../../common/wire/api/generated/service.ts';
import { TransportError } from '../../common/wire/grpc/transport-error.ts';
import { KvModel, Refusal } from '../server/model/kv-model.ts';

interface ModelWatch {
  readonly request: WatchCreateRequest;
  readonly id: number;
  nextRevision: number;
}

export interface ModelWatchStream {
  readonly call: Call;
  readonly out: Outbound<WatchResponse>;
  readonly watches: Map<number, ModelWatch>;
  readonly requests: WatchRequest[];
  /** Swallows requests and events, as a half-open connection does. */
  silent: boolean;
}

export interface ModelLeaseStream {
  readonly call: Call;
  readonly out: Outbound<LeaseKeepAliveResponse>;
  readonly requests: LeaseKeepAliveRequest[];
  silent: boolean;
}

export class ModelEtcd {
  model = new KvModel();
  clusterId = 7n;
  /** While set, every call and every new stream fails with it. */
  down: Error | undefined;
  /** Events of one response beyond this many are sent in fragments to watches that allow them. */
  fragmentEvents = Number.POSITIVE_INFINITY;
  /** Cuts all streams after this many more answers on watch streams, even between two fragments. */
  answersUntilCut = Number.POSITIVE_INFINITY;
  /** Answers progress requests also on a stream without watches, as etcd up to 3.4.24 does. */
  hasUnorderedProgress = false;
  /** Answers no progress request, as etcd does while a watch catches up. */
  dropsProgress = false;
  readonly watchStreams = new Set<ModelWatchStream>();
  readonly leaseStreams = new Set<ModelLeaseStream>();
  /** Tests may change it; the model follows at the next call. */
  readonly leases = new Map<bigint, { ttl: number; expiresMs: number }>();
  /** Names of the calls so far. */
  readonly calls: string[] = [];
  readonly service: Service;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** For clients that leave the choice of the id to the server. */
  #nextLease = 1_000_000n;

  /** Without a clock, leases do not expire. */
  constructor(clock: Pick<Clock, 'monotonicMs'> = { monotonicMs: () => 0 }) {
    this.#clock = clock;
    this.service = this.#build();
  }

  get revision(): number {
    return this.model.revision;
  }

  /** Continues at a later revision, as a cluster with another history. */
  set revision(revision: number) {
    while (this.model.revision < revision) {
      this.model.states.push(this.model.states.at(-1)!);
      this.model.events.push([]);
    }
  }

  /** All events so far, including those that compaction has removed. */
  get history(): Event[] {
    return this.model.events.flat();
  }

  /** The stored keys, in key order. */
  get rows(): ReadonlyMap<string, KeyValue> {
    this.#followLeases();
    return new Map([...this.model.states.at(-1)!].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  get values(): Readonly<Record<string, string>> {
    return Object.fromEntries([...this.rows].map(([key, { value }]) => [key, value.toString()]));
  }

  get watches(): number {
    return [...this.watchStreams].reduce((sum, { watches }) => sum + watches.size, 0);
  }

  header(): ResponseHeader {
    return ResponseHeader.create({ clusterId: this.clusterId, memberId: 1n, revision: this.revision, raftTerm: 2 });
  }

  put(key: string, value: string, lease = 0n): number {
    return this.#change(() => this.model.put(putRequest(key, value, lease)));
  }

  /** Several keys in one revision. */
  putAll(pairs: readonly (readonly [string, string])[]): number {
    const success = pairs.map(([key, value]) => RequestOp.create({ requestPut: putRequest(key, value, 0n) }));
    return this.#change(() => this.model.txn(TxnRequest.create({ success })));
  }

  delete(key: string): number {
    return this.#change(() => this.model.deleteRange(DeleteRangeRequest.create({ key: Buffer.from(key) })));
  }

  deleteAll(): number {
    const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };
    return this.#change(() => this.model.deleteRange(DeleteRangeRequest.create(everything)));
  }

  grant(id: bigint, ttl: number): void {
    this.leases.set(id, { ttl, expiresMs: this.#clock.monotonicMs() + ttl * 1000 });
  }

  compact(revision: number): void {
    this.model.compact(revision);
  }

  /** Ends all streams, as a crash does. */
  cut(error: Error | undefined = new TransportError('connection lost', false)): void {
    const streams = [...this.watchStreams, ...this.leaseStreams];
    this.watchStreams.clear();
    this.leaseStreams.clear();
    for (const { out } of streams) {
      if (error === undefined) out.end();
      else out.fail(error);
    }
  }

  /** Ends all streams with `etcdserver: server stopped`. */
  stop(): void {
    this.cut(apiError('stopped'));
  }

  /**
   * Starts history again, as if the data directory had been removed. The cluster id stays the same,
   * because etcd computes it from its bootstrap settings.
   */
  wipe(): void {
    this.model = new KvModel();
    this.leases.clear();
  }

  /** Sends every watch with progress_notify its notification. */
  notifyProgress(): void {
    for (const stream of this.watchStreams) {
      for (const { id, request } of stream.watches.values()) {
        if (request.progressNotify) this.#answer(stream, { watchId: id });
      }
    }
  }

  // ---- the model

  /** Runs a call of the model, sends the events to watches, and returns the revision. */
  #change(run: () => unknown): number {
    this.#carryOut(run);
    return this.revision;
  }

  #carryOut<T>(run: () => T): T {
    this.#followLeases();
    try {
      const answer = run();
      this.#deliverAll();
      return answer;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      const key = (Object.keys(errorTable) as ErrorKey[]).find((name) => errorTable[name].message === error.message)!;
      throw apiError(key);
    }
  }

  #followLeases(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [id, { expiresMs }] of this.leases) if (expiresMs <= nowMs) this.leases.delete(id);
    for (const id of [...this.model.leases.keys()]) if (!this.leases.has(id)) this.model.revoke(id);
    for (const [id, { ttl }] of this.leases) if (!this.model.leases.has(id)) this.model.grant(id, ttl);
  }

  // ---- watches

  #deliverAll(): void {
    for (const stream of this.watchStreams) for (const watch of stream.watches.values()) this.#deliver(stream, watch);
  }

  /** One response for each revision. */
  #deliver(stream: ModelWatchStream, watch: ModelWatch): void {
    const { request, id } = watch;
    const size = request.fragment ? this.fragmentEvents : Number.POSITIVE_INFINITY;
    const wanted = this.model.watch(request, watch.nextRevision);
    watch.nextRevision = Math.max(watch.nextRevision, this.revision + 1);
    for (let start = 0; start < wanted.length;) {
      const events = wanted.slice(start, Math.min(wanted.length, start + size));
      start += events.length;
      this.#answer(stream, { watchId: id, events, fragment: start < wanted.length });
    }
  }

  #answer(stream: ModelWatchStream, response: Partial<WatchResponse>): void {
    if (stream.silent || !this.watchStreams.has(stream)) return;
    stream.out.send(WatchResponse.create({ header: this.header(), ...response }));
    if (--this.answersUntilCut === 0) this.cut();
  }

  #watch(call: Call, out: Outbound<WatchResponse>): Inbound<WatchRequest> {
    this.calls.push('watch');
    const stream: ModelWatchStream = { call, out, watches: new Map(), requests: [], silent: false };
    if (this.down !== undefined) out.fail(this.down);
    else this.watchStreams.add(stream);
    call.onCancel(() => this.watchStreams.delete(stream));
    return {
      message: (request) => {
        stream.requests.push(request);
        if (!stream.silent && this.watchStreams.has(stream)) this.#watchRequest(stream, request);
      },
      end: () => {},
      cancel: () => this.watchStreams.delete(stream),
    };
  }

  #watchRequest(stream: ModelWatchStream, { createRequest, cancelRequest, progressRequest }: WatchRequest): void {
    if (createRequest !== undefined) this.#createWatch(stream, createRequest);
    if (cancelRequest !== undefined && stream.watches.delete(cancelRequest.watchId)) {
      this.#answer(stream, { watchId: cancelRequest.watchId, canceled: true });
    }
    const startsLater = [...stream.watches.values()].some(({ request }) => request.startRevision > this.revision + 1);
    const answersProgress =
      this.hasUnorderedProgress || (stream.watches.size > 0 && !startsLater && !this.dropsProgress);
    if (progressRequest !== undefined && answersProgress) this.#answer(stream, { watchId: -1 });
  }

  #createWatch(stream: ModelWatchStream, request: WatchCreateRequest): void {
    let id = request.watchId;
    if (id === 0) while (stream.watches.has(id)) id++;
    const cancelReason = stream.watches.has(id)
      ? 'mvcc: duplicate watch ID provided on the WatchStream'
      : request.key.toString() === 'forbidden'
        ? 'etcdserver: permission denied'
        : undefined;
    if (cancelReason !== undefined) {
      this.#answer(stream, { watchId: -1, created: true, canceled: true, cancelReason });
      return;
    }
    const watch = { request, id, nextRevision: request.startRevision || this.revision + 1 };
    stream.watches.set(id, watch);
    this.#answer(stream, { watchId: id, created: true });
    const { compactRevision } = this.model;
    if (watch.nextRevision < compactRevision) {
      stream.watches.delete(id);
      this.#answer(stream, { watchId: id, canceled: true, compactRevision });
      return;
    }
    this.#deliver(stream, watch);
  }

  // ---- leases

  #leaseKeepAlive(call: Call, out: Outbound<LeaseKeepAliveResponse>): Inbound<LeaseKeepAliveRequest> {
    this.calls.push('leaseKeepAlive');
    const stream: ModelLeaseStream = { call, out, requests: [], silent: false };
    if (this.down !== undefined) out.fail(this.down);
    else this.leaseStreams.add(stream);
    return {
      message: (request) => {
        stream.requests.push(request);
        if (stream.silent || !this.leaseStreams.has(stream)) return;
        this.#followLeases();
        const lease = this.leases.get(request.id);
        if (lease !== undefined) lease.expiresMs = this.#clock.monotonicMs() + lease.ttl * 1000;
        out.send(LeaseKeepAliveResponse.create({ header: this.header(), id: request.id, ttl: lease?.ttl ?? 0 }));
      },
      end: () => {},
      cancel: () => this.leaseStreams.delete(stream),
    };
  }

  // ---- the service

  #build(): Service {
    const own: Partial<Service> = {
      watch: (call, out) => this.#watch(call, out),
      leaseKeepAlive: (call, out) => this.#leaseKeepAlive(call, out),
      range: (request) => this.#unary('range', () => asNewestEtcd(request, this.model.range(request))),
      put: (request) => this.#unary('put', () => this.model.put(request)),
      deleteRange: (request) => this.#unary('deleteRange', () => this.model.deleteRange(request)),
      txn: (request) => this.#unary('txn', () => txnAsNewestEtcd(request, this.model.txn(request))),
      leaseGrant: ({ id: wanted, ttl }) =>
        this.#unary('leaseGrant', () => {
          const id = wanted || this.#nextLease++;
          this.model.grant(id, ttl);
          this.grant(id, ttl);
          return LeaseGrantResponse.create({ id, ttl });
        }),
      leaseTimeToLive: ({ id, keys: wantsKeys }) =>
        this.#unary('leaseTimeToLive', () => {
          const lease = this.leases.get(id);
          const ttl = lease === undefined ? -1 : Math.floor((lease.expiresMs - this.#clock.monotonicMs()) / 1000);
          const keys = wantsKeys ? [...this.rows.values()].filter((row) => row.lease === id).map(({ key }) => key) : [];
          return LeaseTimeToLiveResponse.create({ id, ttl, grantedTtl: lease?.ttl ?? 0, keys });
        }),
      leaseRevoke: ({ id }) =>
        this.#unary('leaseRevoke', () => {
          this.model.revoke(id);
          this.leases.delete(id);
          return LeaseRevokeResponse.create();
        }),
    };
    const missing = Object.keys(methods).filter((name) => !(name in own));
    const refuse = (name: string) => (): never => {
      throw new Error(`ModelEtcd has no ${name}`);
    };
    return { ...own, ...Object.fromEntries(missing.map((name) => [name, refuse(name)])) } as Service;
  }

  async #unary<T extends { header: ResponseHeader | undefined }>(name: string, run: () => T): Promise<T> {
    this.calls.push(name);
    if (this.down !== undefined) throw this.down;
    return { ...this.#carryOut(run), header: this.header() };
  }
}

function putRequest(key: string, value: string, lease: bigint): PutRequest {
  return PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value), lease });
}

/** An event in a form that `t.deepEqual` prints well: `put a=1 @2`. */
export function describeEvent({ type, kv }: Event): string {
  const what = type === EventEventType.PUT ? `put ${kv!.key}=${kv!.value}` : `delete ${kv!.key}`;
  return `${what} @${kv!.modRevision}`;
}

/** etcd 3.7 leaves the lease out of keys-only reads, so no code may depend on it. */
function asNewestEtcd<Answer extends Pick<RangeResponse, 'kvs'>>({ keysOnly }: RangeRequest, answer: Answer): Answer {
  return keysOnly ? { ...answer, kvs: answer.kvs.map((kv) => ({ ...kv, lease: 0n })) } : answer;
}

function txnAsNewestEtcd<Answer extends Pick<TxnResponse, 'succeeded' | 'responses'>>(
  request: TxnRequest,
  answer: Answer,
): Answer {
  const operations = answer.succeeded ? request.success : request.failure;
  const responses = answer.responses.map((response, index) => {
    const range = operations[index]?.requestRange;
    return range === undefined
      ? response
      : { ...response, responseRange: asNewestEtcd(range, response.responseRange!) };
  });
  return { ...answer, responses };
}
