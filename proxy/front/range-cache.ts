// Answers serializable reads from ranges that are read repeatedly, and sends all others to the
// cluster. It guarantees that no connection goes back in time, whichever member answers. Readers
// share a range only with equal credentials.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { RangeRequest, RangeResponse } from '../../common/wire/api/generated/messages.ts';
import type { ProxyMetrics } from '../proxy-metrics.ts';
import { CachedRange } from './cached-range.ts';
import { isCacheable, isComplete } from './cached-rows.ts';
import { callerKey, rangeName } from './caller-key.ts';
import type { SeenRevisions } from './seen-revisions.ts';
import type { WatchHub } from './watch-hub.ts';

/** A range is cached when it is read a second time within this period. */
const repeatedMs = 10_000;
/** Limits for the cached ranges of all clients, and for one of them. */
const rangesMax = 10_000;
const bytesMax = 64 * 1024 * 1024;
const rangeBytesMax = 8 * 1024 * 1024;
/** How many ranges to remember that were read once. */
const candidatesMax = 10_000;
const confirmationTimeoutMs = 5_000;

type ReadRange = (request: RangeRequest, call: Call) => Promise<RangeResponse>;

export interface RangeCacheOptions {
  /** Reads from the cluster on behalf of a client. */
  readonly read: ReadRange;
  readonly clock: Clock;
  readonly hub: WatchHub;
  readonly seen: SeenRevisions;
  readonly metrics: ProxyMetrics;
}

interface Entry {
  readonly range: CachedRange;
  readonly close: () => void;
}

export class RangeCache {
  readonly #options: RangeCacheOptions;
  /** Those that were confirmed the longest ago first. */
  readonly #entries = new Map<string, Entry>();
  /** When ranges that are not cached were last read, the oldest first. */
  readonly #candidates = new Map<string, number>();
  #bytes = 0;
  /** Changes whenever everything cached so far must no longer be used. */
  #generation = 0;

  constructor(options: RangeCacheOptions) {
    this.#options = options;
    options.seen.onReset(() => this.clear());
  }

  /** For serializable reads. Answers in this turn if it can. */
  read(request: RangeRequest, call: Call): MaybePromise<RangeResponse> {
    const { seen, metrics } = this.#options;
    const seenRevision = seen.of(call.peer);
    if (!isCacheable(request)) return this.#forward(request, call, seenRevision);
    const name = callerKey(call.metadata) + rangeName(request.key, request.rangeEnd);
    const entry = this.#entries.get(name);
    if (entry === undefined) return this.#readThrough(name, request, call, seenRevision);
    const nowMs = this.#options.clock.monotonicMs();
    if (entry.range.isAging(nowMs)) void this.#confirm(name, entry, seenRevision);
    const answer = entry.range.answerAt(nowMs, request, seenRevision);
    if (answer === undefined) return this.#readConfirmed(name, entry, request, call);
    metrics.cachedReads.increment();
    if (answer.header!.revision > seenRevision) seen.saw(call.peer, answer.header!.revision);
    return answer;
  }

  /** Permissions or the history of the cluster have changed. */
  clear(): void {
    this.#generation++;
    this.#candidates.clear();
    for (const name of [...this.#entries.keys()]) this.#remove(name);
  }

  /** The range exists, but the cluster has to be asked first. */
  async #readConfirmed(name: string, entry: Entry, request: RangeRequest, call: Call): Promise<RangeResponse> {
    const { seen, metrics, clock } = this.#options;
    await this.#confirm(name, entry, seen.of(call.peer));
    const seenRevision = seen.of(call.peer);
    const isThere = this.#entries.get(name) === entry;
    const answer = isThere ? entry.range.answerAt(clock.monotonicMs(), request, seenRevision) : undefined;
    if (answer === undefined) return this.#forward(request, call, seenRevision);
    metrics.cachedReads.increment();
    seen.saw(call.peer, answer.header!.revision);
    return answer;
  }

  /**
   * Never rejects. Drops a range that the cluster refuses to confirm; the client's own request then
   * gets the cluster's error.
   */
  async #confirm(name: string, entry: Entry, revision: number): Promise<void> {
    this.#entries.delete(name);
    this.#entries.set(name, entry);
    try {
      await entry.range.confirm(revision);
    } catch {
      if (this.#entries.get(name) === entry) this.#remove(name);
    }
  }

  async #readThrough(name: string, request: RangeRequest, call: Call, seenRevision: number): Promise<RangeResponse> {
    const sentMs = this.#options.clock.monotonicMs();
    const generation = this.#generation;
    const isRepeated = sentMs - (this.#candidates.get(name) ?? Number.NEGATIVE_INFINITY) < repeatedMs;
    this.#candidates.delete(name);
    this.#candidates.set(name, sentMs);
    dropOldest(this.#candidates, candidatesMax);
    const response = await this.#forward(request, call, seenRevision);
    const mayKeep = isRepeated && isComplete(request) && generation === this.#generation && !this.#entries.has(name);
    if (mayKeep) this.#add(name, request, { call, response, sentMs });
    return response;
  }

  #add(
    name: string,
    request: RangeRequest,
    { call, response, sentMs }: { readonly call: Call; readonly response: RangeResponse; readonly sentMs: number },
  ): void {
    const { clock, hub, metrics } = this.#options;
    const { metadata } = call;
    const { group, release } = hub.use(metadata);
    const range = new CachedRange(
      {
        clock,
        group,
        key: Buffer.from(request.key),
        rangeEnd: Buffer.from(request.rangeEnd),
        read: (again, revision) =>
          this.#forward(again, outgoingCall({ metadata, timeoutMs: confirmationTimeoutMs, peer: 'proxy' }), revision),
        lost: () => this.#remove(name),
        resized: (bytes) => {
          this.#bytes += bytes;
        },
      },
      response,
      sentMs,
    );
    this.#candidates.delete(name);
    this.#entries.set(name, {
      range,
      close: () => {
        this.#bytes -= range.bytes;
        metrics.cachedRanges.add(-1);
        range.close();
        release();
      },
    });
    metrics.cachedRanges.add(1);
    if (range.bytes > rangeBytesMax || !range.open()) this.#remove(name);
    for (const [oldest] of this.#entries) {
      if (this.#entries.size <= rangesMax && this.#bytes <= bytesMax) break;
      this.#remove(oldest);
    }
  }

  #remove(name: string): void {
    const entry = this.#entries.get(name);
    if (entry === undefined) return;
    this.#entries.delete(name);
    entry.close();
  }

  /** Asks the cluster, and asks again for a linearizable answer if the first one is too old. */
  async #forward(request: RangeRequest, call: Call, seenRevision: number): Promise<RangeResponse> {
    const { read, seen } = this.#options;
    let response: RangeResponse | undefined;
    try {
      response = await read(request, call);
    } catch (error) {
      const lags = isApiError(error, 'futureRevision') && request.revision <= seenRevision;
      if (!lags) throw error;
    }
    if (response === undefined || (response.header?.revision ?? 0) < seenRevision) {
      response = await read({ ...request, serializable: false }, call);
    }
    const { header } = response;
    // Older than what was acknowledged: the cluster has another history (wiped, or restored).
    if (header !== undefined && header.revision < seenRevision) seen.reset(header);
    if (header !== undefined) seen.saw(call.peer, header.revision);
    return response;
  }
}
