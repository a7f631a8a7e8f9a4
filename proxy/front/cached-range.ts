// One range that clients read again and again. A shared watch keeps it current. While it is in use,
// the cluster is also asked about it regularly, for three reasons: permissions may have been
// revoked, the watch may be silent because its connection is dead, and a client may have seen a
// newer revision elsewhere.

import { copyOfKeyValue } from '../../common/client/watch/event-copy.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import {
  type KeyValue,
  RangeRequest,
  type RangeResponse,
  type ResponseHeader,
  type WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import { CachedRows, isComplete } from './cached-rows.ts';
import type { EventBatch } from './recent-events.ts';
import type { Follower, SharedWatch } from './shared-watch.ts';
import type { WatchGroup } from './watch-group.ts';

/** No answer is given more than this after the cluster last confirmed the range. */
export const confirmationMs = 1_000;
/** After this time, the next read has the range confirmed, without waiting for it. */
const agingMs = 500;
/** A range that has not been read for so long is dropped when it changes. */
const unusedMs = 60_000;
/** Larger ranges are not read again just for a confirmation; counting them is enough. */
const rereadBytesMax = 64 * 1024;

export interface CachedRangeOptions {
  readonly clock: Clock;
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
  readonly group: WatchGroup;
  /**
   * Reads from the cluster with the credentials of the range's readers. The answer is not older
   * than `revision`.
   */
  readonly read: (request: RangeRequest, revision: number) => Promise<RangeResponse>;
  /** The range can no longer be kept current. */
  readonly lost: () => void;
  /** The memory that the range takes has changed by this many bytes. */
  readonly resized: (bytes: number) => void;
}

export class CachedRange implements Follower {
  /** The next revision that the watch has to deliver. */
  next = 0;
  /** `rows` are the state of the range at this revision. */
  revision = 0;
  readonly #options: CachedRangeOptions;
  #rows = new CachedRows([]);
  #header: ResponseHeader;
  #confirmedMs: number;
  #isLive = false;
  #shared: SharedWatch | undefined;
  /** The read of the whole range in its present state; most clients ask for nothing else. */
  #whole: RangeResponse | undefined;
  #confirmation: Promise<void> | undefined;
  #isClosed = false;

  /** `response`: the answer to a read of the whole range that was sent at `sentMs`. */
  constructor(options: CachedRangeOptions, response: RangeResponse, sentMs: number) {
    this.#options = options;
    this.#header = response.header!;
    this.#confirmedMs = sentMs;
    this.#fill(response.kvs, this.#header);
  }

  get bytes(): number {
    return this.#rows.bytes;
  }

  /** Starts to watch. Returns false if that is not possible from the revision of its rows. */
  open(): boolean {
    const { key, rangeEnd, group } = this.#options;
    const range = { key, rangeEnd, prevKv: false };
    this.next = this.revision + 1;
    if (!group.canShare(range, this.next)) return false;
    group.follow(range, this, (shared) => {
      this.#shared = shared;
    });
    return !this.#isClosed;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#shared?.remove(this);
  }

  /** Whether the range should be confirmed before its answers end. */
  isAging(nowMs: number): boolean {
    return nowMs - this.#confirmedMs >= agingMs && this.#confirmation === undefined;
  }

  /** The answer, if it can be given now to a client that has seen `seenRevision`. */
  answerAt(nowMs: number, request: RangeRequest, seenRevision: number): RangeResponse | undefined {
    const isCurrent = this.#isLive && this.revision >= seenRevision && nowMs - this.#confirmedMs < confirmationMs;
    return isCurrent ? this.#answer(request) : undefined;
  }

  #answer(request: RangeRequest): RangeResponse {
    const isPlain = isComplete(request) && request.sortOrder === 0 && request.sortTarget === 0;
    if (isPlain && this.#whole !== undefined) return this.#whole;
    const header = { ...this.#header, revision: this.revision };
    const response = { header, ...this.#rows.answer(request) };
    if (isPlain) this.#whole = response;
    return response;
  }

  /**
   * Asks the cluster, and brings the range to at least this revision. Rejects if the cluster
   * refuses or does not answer.
   */
  async confirm(revision: number): Promise<void> {
    while (this.#confirmation !== undefined && this.revision < revision) {
      await this.#confirmation;
      if (this.revision >= revision) return;
    }
    this.#confirmation ??= this.#confirm(revision).finally(() => {
      this.#confirmation = undefined;
    });
    return this.#confirmation;
  }

  async #confirm(revision: number): Promise<void> {
    const { clock, key, rangeEnd, read } = this.#options;
    const sentMs = clock.monotonicMs();
    const countOnly = this.bytes > rereadBytesMax && this.revision >= revision;
    const response = await read(
      RangeRequest.create({ key, rangeEnd, serializable: true, countOnly }),
      Math.max(revision, this.revision),
    );
    if (this.#isClosed) return;
    this.#confirmedMs = sentMs;
    // The watch may have delivered later changes in the meantime.
    if (!countOnly && response.header!.revision > this.revision) this.#fill(response.kvs, response.header!);
  }

  #fill(kvs: readonly KeyValue[], header: ResponseHeader): void {
    const before = this.bytes;
    this.#rows = new CachedRows(kvs.map(copyOfKeyValue));
    this.#header = header;
    this.revision = header.revision;
    this.#whole = undefined;
    this.#options.resized(this.bytes - before);
  }

  // ---- the watch

  opened(): void {
    this.#isLive = true;
  }

  take(batch: EventBatch): void {
    if (this.#options.clock.monotonicMs() - this.#confirmedMs > unusedMs) {
      this.#lose();
      return;
    }
    if (batch.last > this.revision) {
      const before = this.bytes;
      this.#rows.apply(batch, this.revision);
      this.revision = batch.last;
      this.#whole = undefined;
      this.#options.resized(this.bytes - before);
    }
    this.next = Math.max(this.next, batch.last + 1);
  }

  progress({ revision }: ResponseHeader): void {
    if (revision <= this.revision) return;
    this.revision = revision;
    this.next = revision + 1;
    this.#whole = undefined;
  }

  missed(): void {
    this.#lose();
  }

  ended(_response: WatchResponse): void {
    this.#lose();
  }

  failed(_error: Error): void {
    this.#lose();
  }

  #lose(): void {
    if (this.#isClosed) return;
    this.close();
    this.#options.lost();
  }
}
