// Appends to the log. Everything that is appended while one write + fdatasync is in progress goes
// into the next one (group commit); `done` is called only after that sync. The first failed
// operation is final: a page that could not be synced may be marked clean, so a retry would report
// durability that does not exist (ATC '20). The node has to stop. Reading the log back is
// open-log.ts; the ordering rules are in log-extent.ts.

import { assert } from '../../../common/runtime/assert.ts';
import type { LogDisk, LogDiskOperation } from './log-disk.ts';
import type { LogAppend, LogPosition, StoredHardState } from './log-entry.ts';
import type { LogExtent } from './log-extent.ts';
import { encodeGroup, type LogRecord, recordBytes, type SegmentHeader } from './record.ts';
import { segmentFile, temporarySegmentFile } from './segment-file.ts';

export interface LogOptions {
  /** The log takes ownership of it. */
  readonly disk: LogDisk;
  /** A segment that has reached this size is followed by a new one. Default 64 MiB. */
  readonly segmentBytes?: number;
  /** Most bytes in one write + fdatasync, unless a single append is larger. Default 8 MiB. */
  readonly groupBytesMax?: number;
  /**
   * Most bytes that may wait for the disk; beyond that, the log fails (callers check pendingBytes).
   * Default 512 MiB.
   */
  readonly pendingBytesMax?: number;
}

export type LogCallback = (error: Error | null) => void;

/** A segment's bookkeeping for appending. */
export interface Segment {
  readonly file: string;
  readonly sequence: number;
  /** Index of the last entry when the segment was started. */
  readonly baseIndex: number;
  /** Where the next group goes. */
  end: number;
  nextGroup: number;
  /** The file's length. The bytes after `end` read as zeros. */
  reserved: number;
  /** The highest index in any of its records, including replaced ones; 0 if none. */
  highestIndex: number;
}

/** The state that openLog and createLog pass on. */
export interface LogState {
  readonly extent: LogExtent;
  readonly metadata: Buffer;
  /** Oldest first; never empty. */
  readonly segments: Segment[];
  /** The newest segment was repaired, so nothing more is appended to it. */
  readonly sealed: boolean;
}

interface QueuedAppend {
  readonly kind: 'append';
  readonly records: readonly LogRecord[];
  readonly bytes: number;
  readonly highestIndex: number;
  /** The log's state after this append: the header of a segment that begins after it. */
  readonly after: { readonly last: LogPosition; readonly hardState: StoredHardState };
  readonly done: LogCallback;
}

interface QueuedRelease {
  readonly kind: 'release';
  readonly index: number;
  readonly bytes: 0;
  readonly done: LogCallback;
}

const mebibyte = 1024 * 1024;
const segmentBytesDefault = 64 * mebibyte;
/**
 * A segment's file grows in steps of this size: an fdatasync that need not record a new length
 * takes two thirds of the time (test/server/storage/storage-bench.ts). The space is sparse until it
 * is written.
 */
const reserveBytes = mebibyte;
const groupBytesMaxDefault = 8 * mebibyte;
const pendingBytesMaxDefault = 512 * mebibyte;

/**
 * The operations that create a segment. A file with the final name is complete and synced (see
 * segment-file.ts).
 */
export function beginSegment(
  header: SegmentHeader,
  hardState: StoredHardState,
  segmentBytes = segmentBytesDefault,
): { segment: Segment; operations: LogDiskOperation[] } {
  const { sequence, base } = header;
  const file = segmentFile(sequence, base.index + 1);
  const records: LogRecord[] = [
    { type: 'header', header },
    { type: 'hardState', hardState },
  ];
  const data = encodeRecords(records, { sequence, offset: 0, group: 0 });
  const end = data.length;
  const reserved = reservedFor(end, segmentBytes);
  const operations: LogDiskOperation[] = [
    { kind: 'create', file: temporarySegmentFile },
    { kind: 'truncate', file: temporarySegmentFile, length: reserved },
    { kind: 'write', file: temporarySegmentFile, offset: 0, data },
    { kind: 'sync', file: temporarySegmentFile },
    { kind: 'rename', file: temporarySegmentFile, to: file },
    { kind: 'syncDirectory' },
  ];
  const segment = { file, sequence, baseIndex: base.index, end, nextGroup: 1, reserved, highestIndex: 0 };
  return { segment, operations };
}

function reservedFor(bytes: number, segmentBytes: number): number {
  const step = Math.min(reserveBytes, segmentBytes);
  return Math.ceil(bytes / step) * step;
}

export class WriteAheadLog {
  readonly #disk: LogDisk;
  readonly #metadata: Buffer;
  readonly #segmentBytes: number;
  readonly #groupBytesMax: number;
  readonly #pendingBytesMax: number;
  /** The log's extent including queued appends, so it runs ahead of the disk. */
  readonly #extent: LogExtent;
  readonly #segments: Segment[];
  #sealed: boolean;
  /** The log's state after the groups handed to the disk so far. */
  #written: QueuedAppend['after'];
  #queue: (QueuedAppend | QueuedRelease)[] = [];
  #inFlight = false;
  #pendingBytes = 0;
  #failure: Error | null = null;
  #closed = false;
  #onIdle: (() => void) | null = null;

  constructor(options: LogOptions, state: LogState) {
    this.#disk = options.disk;
    this.#segmentBytes = options.segmentBytes ?? segmentBytesDefault;
    this.#groupBytesMax = options.groupBytesMax ?? groupBytesMaxDefault;
    this.#pendingBytesMax = options.pendingBytesMax ?? pendingBytesMaxDefault;
    this.#metadata = state.metadata;
    this.#extent = state.extent;
    this.#segments = state.segments;
    this.#sealed = state.sealed;
    this.#written = { last: state.extent.last, hardState: state.extent.hardState };
  }

  /** Appended bytes that are not synced yet; used for back-pressure. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** The last entry, including queued ones. */
  get last(): LogPosition {
    return this.#extent.last;
  }

  /** Number of segments on disk, for metrics. */
  get segmentCount(): number {
    return this.#segments.length;
  }

  /**
   * Queues one durable step (see LogAppend). `done` is called after its fdatasync, in call order,
   * never from within this call. An append that breaks the rules of a Raft log fails an assertion;
   * a disk error is final for the whole log.
   */
  append(batch: LogAppend, done: LogCallback): void {
    if (this.#refuses(done)) return;
    const records = this.#take(batch);
    if (records.length === 0) records.push({ type: 'hardState', hardState: this.#extent.hardState });
    let bytes = 0;
    for (const record of records) bytes += recordBytes(record);
    const highestIndex = Math.max(batch.snapshot?.index ?? 0, batch.entries?.at(-1)?.index ?? 0);
    const after = { last: this.#extent.last, hardState: this.#extent.hardState };
    this.#pendingBytes += bytes;
    this.#queue.push({ kind: 'append', records, bytes, highestIndex, after, done });
    if (this.#inFlight && this.#pendingBytes > this.#pendingBytesMax) {
      const failure = new Error(`${this.#disk.path}: the disk is behind by ${this.#pendingBytes} bytes of log`);
      this.#failure = failure;
      queueMicrotask(() => this.#refuseQueued(failure));
    }
    this.#pump();
  }

  /**
   * Deletes whole segments whose entries are all <= `index` (the state machine has been flushed
   * past it). The newest segment stays. Runs after all earlier appends, so the hard state in a
   * deleted segment has been synced elsewhere first (etcd-io/etcd#10219).
   */
  release(index: number, done: LogCallback): void {
    if (this.#refuses(done)) return;
    const { hardState, base } = this.#extent;
    assert(index <= Math.max(hardState.commit, base.index), `released ${index} beyond the commit index`);
    this.#queue.push({ kind: 'release', index, bytes: 0, done });
    this.#pump();
  }

  /** Waits for queued appends, then closes the disk. */
  async close(): Promise<void> {
    if (!this.#closed) {
      this.#closed = true;
      if (this.#inFlight) await new Promise<void>((resolve) => (this.#onIdle = resolve));
    }
    await this.#disk.close();
  }

  #refuses(done: LogCallback): boolean {
    const reason = this.#failure ?? (this.#closed ? new Error('the write-ahead log is closed') : null);
    if (reason === null) return false;
    queueMicrotask(() => done(reason));
    return true;
  }

  /** Checks the batch against the log's extent and adds it. */
  #take(batch: LogAppend): LogRecord[] {
    const records: LogRecord[] = [];
    const check = (problem: string | null): void => assert(problem === null, `append to the log: ${problem}`);
    if (batch.snapshot !== undefined) {
      const discards = this.#extent.discardedBy(batch.snapshot);
      check(this.#extent.snapshot(batch.snapshot, discards));
      records.push({ type: 'snapshot', snapshot: batch.snapshot, discards });
    }
    for (const [position, entry] of (batch.entries ?? []).entries()) {
      const previous = batch.entries![position - 1];
      assert(previous === undefined || entry.index === previous.index + 1, `append to the log: entries out of order`);
      check(this.#extent.entry(entry));
      records.push({ type: 'entry', entry });
    }
    if (batch.hardState !== undefined) {
      check(this.#extent.setHardState(batch.hardState));
      records.push({ type: 'hardState', hardState: batch.hardState });
    }
    return records;
  }

  /** Hands the next group to the disk unless one is in progress. */
  #pump(): void {
    if (this.#inFlight || this.#failure !== null) return;
    const first = this.#queue[0];
    if (first === undefined) {
      this.#onIdle?.();
      return;
    }
    this.#inFlight = true;
    if (first.kind === 'release') {
      this.#queue.shift();
      this.#submit(this.#removals(first.index), [first]);
    } else {
      const group = this.#nextGroup();
      this.#submit(this.#groupOperations(group), group);
    }
  }

  #submit(operations: readonly LogDiskOperation[], items: readonly (QueuedAppend | QueuedRelease)[]): void {
    this.#disk.submit(operations, (error) => {
      this.#inFlight = false;
      for (const item of items) this.#pendingBytes -= item.bytes;
      if (error !== null) this.#failure ??= error;
      // Submit the next group before any callback runs, so that the disk is never idle because of a
      // callback.
      this.#pump();
      for (const item of items) item.done(error);
      if (this.#failure !== null) this.#refuseQueued(this.#failure);
    });
  }

  #refuseQueued(error: Error): void {
    const items = this.#queue;
    this.#queue = [];
    for (const item of items) {
      this.#pendingBytes -= item.bytes;
      item.done(error);
    }
    if (!this.#inFlight) this.#onIdle?.();
  }

  /** Takes appends off the queue, up to the next release or the group's limit; at least one. */
  #nextGroup(): QueuedAppend[] {
    const group: QueuedAppend[] = [];
    let bytes = 0;
    for (const item of this.#queue) {
      if (item.kind !== 'append' || (group.length > 0 && bytes + item.bytes > this.#groupBytesMax)) break;
      bytes += item.bytes;
      group.push(item);
    }
    this.#queue.splice(0, group.length);
    return group;
  }

  #groupOperations(group: readonly QueuedAppend[]): LogDiskOperation[] {
    const operations: LogDiskOperation[] = [];
    if (this.#sealed || this.#segments.at(-1)!.end >= this.#segmentBytes) {
      const { last, hardState } = this.#written;
      const sequence = this.#segments.at(-1)!.sequence + 1;
      const header = { sequence, base: last, metadata: this.#metadata };
      const begun = beginSegment(header, hardState, this.#segmentBytes);
      operations.push(...begun.operations);
      this.#segments.push(begun.segment);
      this.#sealed = false;
    }
    const segment = this.#segments.at(-1)!;
    const records = group.flatMap((item) => item.records);
    const { file, sequence, end: offset, nextGroup } = segment;
    const data = encodeRecords(records, { sequence, offset, group: nextGroup });
    segment.end += data.length;
    if (segment.end > segment.reserved) {
      segment.reserved = reservedFor(segment.end, this.#segmentBytes);
      operations.push({ kind: 'truncate', file, length: segment.reserved });
    }
    operations.push({ kind: 'write', file, offset, data }, { kind: 'sync', file });
    segment.nextGroup++;
    for (const item of group) segment.highestIndex = Math.max(segment.highestIndex, item.highestIndex);
    this.#written = group.at(-1)!.after;
    return operations;
  }

  /** Removes segments one at a time, each synced, so that no crash leaves a gap. */
  #removals(index: number): LogDiskOperation[] {
    const operations: LogDiskOperation[] = [];
    while (this.#segments.length > 1 && this.#segments[0]!.highestIndex <= index) {
      const { file } = this.#segments.shift()!;
      operations.push({ kind: 'remove', file }, { kind: 'syncDirectory' });
    }
    this.#extent.advanceBase(Math.min(index, this.#segments[0]!.baseIndex));
    return operations;
  }
}

function encodeRecords(
  records: readonly LogRecord[],
  place: { sequence: number; offset: number; group: number },
): Buffer {
  let bytes = 0;
  for (const record of records) bytes += recordBytes(record);
  // A buffer of its own, not a slice of Node's pool, because it may be transferred to another
  // thread.
  const data = Buffer.allocUnsafeSlow(bytes);
  encodeGroup(records, data, place);
  return data;
}

/** For the entries that are written before a member starts. */
export function appendDurably(log: WriteAheadLog, batch: LogAppend): Promise<void> {
  return new Promise((resolve, reject) => {
    log.append(batch, (error) => (error === null ? resolve() : reject(error)));
  });
}
