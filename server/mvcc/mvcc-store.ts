// The multi-version key-value state, as a synchronous state machine: put and deleteRange inside a
// transaction, compact, and the index for reads. Everything here is deterministic: the same calls
// produce the same revisions, rows and events on every member. mvcc-reader.ts reads values that are
// no longer in memory; RowStore writes the rows to RocksDB.

import { assert } from '../../common/runtime/assert.ts';
import { encodeMetaKey, encodeSafeU64 } from '../storage/keys.ts';
import type { RowStore } from '../storage/row-store.ts';
import { IndexPages } from './index-pages.ts';
import type { KeyRange } from './key-range.ts';
import type { KeyRecord, RevisionRef, Slab } from './key-record.ts';
import { LogicalSize, rowKeyBytes } from './logical-size.ts';
import { PageCounts } from './page-counts.ts';
import { decodeRow, encodePutRow, encodeTombstoneRow } from './revision-row.ts';
import { SortedKeys } from './sorted-keys.ts';
import { ValueCache } from './value-cache.ts';

export const currentRevisionKey = encodeMetaKey('currentRevision');
export const compactRevisionKey = encodeMetaKey('compactRevision');
export const raisedRevisionKey = encodeMetaKey('raisedRevision');
export const scrubbedRevisionKey = encodeMetaKey('scrubbedRevision');

/** The state of a key before a change. */
export class PreviousValue {
  readonly createRevision: number;
  readonly modRevision: number;
  readonly modSub: number;
  readonly version: number;
  readonly lease: bigint;
  readonly #slab: Slab | null;
  readonly #valueOffset: number;
  readonly #valueBytes: number;

  constructor(record: KeyRecord) {
    this.createRevision = record.createRevision;
    this.modRevision = record.modRevision;
    this.modSub = record.modSub;
    this.version = record.version;
    this.lease = record.lease;
    this.#slab = record.slab;
    this.#valueOffset = record.valueOffset;
    this.#valueBytes = record.valueBytes;
  }

  /** Null if the value was no longer in memory: then read the row. Few callers need it. */
  get value(): Buffer | null {
    return this.#slab === null ? null : this.#slab.view(this.#valueOffset, this.#valueBytes);
  }
}

export interface Deleted {
  readonly key: string;
  readonly previous: PreviousValue;
}

/** One change, as watches see it. */
export interface StoreEvent {
  readonly type: 'put' | 'delete';
  readonly key: string;
  readonly revision: number;
  readonly sub: number;
  /** The change's row: an encoded mvccpb.KeyValue. */
  readonly row: Buffer;
  readonly previous: PreviousValue | null;
}

/** Operations on this member since it started; for metrics. */
export interface MvccCounts {
  ranges: number;
  puts: number;
  /** Total size of their keys and values. */
  putBytes: number;
  deletes: number;
  txns: number;
}

export interface MvccOptions {
  readonly rows: RowStore;
  readonly valueCacheBytesMax: number;
  /** When an index page reaches this size, the next one is started. */
  readonly indexPageBytes: number;
  /** Called when a key is attached to a lease or detached from one. */
  readonly onLeaseChange: (key: string, from: bigint, to: bigint) => void;
}

export class MvccStore {
  keys = new SortedKeys();
  cache: ValueCache;
  readonly rows: RowStore;
  readonly pages: IndexPages;
  readonly #onLeaseChange: MvccOptions['onLeaseChange'];
  /** Revision of the newest transaction; 1 for an empty store, as in etcd. */
  currentRevision = 1;
  /**
   * Reads before this revision are refused; 0 if nothing was ever compacted (a compaction at 1 is
   * possible).
   */
  compactRevision = 0;
  /** The revision to which a restore has last jumped; 0 if none has. It has no rows, like those that were skipped. */
  raisedRevision = 0;
  /** Number of live keys. */
  liveKeys = 0;
  readonly counts: MvccCounts = { ranges: 0, puts: 0, putBytes: 0, deletes: 0, txns: 0 };
  readonly pageCounts = new PageCounts();
  /** Size of keys and history, equal on every member. */
  size = new LogicalSize();
  /** Set while an entry is interrupted, and resolves at its end. Only reads at a revision are right meanwhile. */
  whenWhole: Promise<void> | undefined;
  #events: StoreEvent[] = [];

  constructor(options: MvccOptions) {
    this.rows = options.rows;
    this.pages = new IndexPages(options.rows, options.indexPageBytes);
    this.cache = new ValueCache(options.valueCacheBytesMax);
    this.#onLeaseChange = options.onLeaseChange;
  }

  /** Takes over the state of `other`; no transaction may be open. */
  adopt(other: MvccStore): void {
    assert(this.#events.length === 0, 'the state is replaced within a transaction');
    this.keys = other.keys;
    this.cache = other.cache;
    this.pages.adopt(other.pages);
    this.currentRevision = other.currentRevision;
    this.compactRevision = other.compactRevision;
    this.raisedRevision = other.raisedRevision;
    this.liveKeys = other.liveKeys;
    this.size = other.size;
  }

  /**
   * The revision that reads inside the transaction see: one higher once it has changed something.
   * While it is interrupted, only others can read, and they see nothing of it.
   */
  get readRevision(): number {
    return this.#events.length > 0 && this.whenWhole === undefined ? this.currentRevision + 1 : this.currentRevision;
  }

  /** The changes of the open transaction. */
  get changes(): readonly StoreEvent[] {
    return this.#events;
  }

  /**
   * Caches a value that was read from disk, if it is still its key's newest. Every read does this,
   * so that reads become as fast as they were before a restart.
   */
  remember(record: KeyRecord | undefined, { main, sub }: RevisionRef, value: Buffer): void {
    if (record !== undefined && record.modRevision === main && record.modSub === sub) this.cache.offer(record, value);
  }

  /**
   * Sets a key within the open transaction. Returns its previous state, or null. Copies the bytes
   * of `key`.
   */
  put(key: string, value: Buffer, lease: bigint): PreviousValue | null {
    const main = this.currentRevision + 1;
    const sub = this.#events.length;
    const record = this.keys.getOrInsert(key);
    const previous = previousOf(record);
    this.counts.puts++;
    this.counts.putBytes += key.length + value.length;
    record.pushHistory();
    if (previous === null) {
      record.createRevision = main;
      this.liveKeys++;
    }
    record.version++;
    record.modRevision = main;
    record.modSub = sub;
    if (record.lease !== lease) record.lease = lease;
    const row = encodePutRow({
      key: Buffer.from(key, 'latin1'),
      createRevision: record.createRevision,
      modRevision: main,
      version: record.version,
      value,
      lease,
    });
    // A large value is cached as part of its row. A small one is copied out of the log entry, which
    // is not kept.
    this.cache.set(record, this.cache.isLarge(value) ? decodeRow(row).value : value);
    this.count(record, previous !== null, rowKeyBytes + row.length);
    this.pages.add(record);
    this.rows.putRevision(main, sub, row);
    const oldLease = previous?.lease ?? 0n;
    if (oldLease !== lease) this.#onLeaseChange(record.key, oldLease, lease);
    this.#events.push({ type: 'put', key: record.key, revision: main, sub, row, previous });
    return previous;
  }

  /**
   * Deletes the live keys of a range within the open transaction. Returns them with their previous
   * states.
   */
  deleteRange(range: KeyRange): Deleted[] {
    this.counts.deletes++;
    const found: KeyRecord[] = [];
    this.keys.visit(range, (record) => {
      if (record.live) found.push(record);
      return true;
    });
    return found.map((record) => ({ key: record.key, previous: this.#deleteRecord(record) }));
  }

  /** Like `deleteRange`, for the keys with this lease if one is given. Each step looks at `keysMax` keys. */
  *deleteInSteps(range: KeyRange, keysMax: number, lease?: bigint): Generator<Deleted[]> {
    this.counts.deletes++;
    for (let start: string | undefined = range.start; start !== undefined;) {
      const [rest, found] = [{ ...range, start }, [] as KeyRecord[]];
      let looked = 0;
      start = undefined;
      this.keys.visit(rest, (record) => {
        if (looked++ === keysMax) start = record.key;
        else if (record.live && (lease ?? record.lease) === record.lease) found.push(record);
        return start === undefined;
      });
      yield found.map((record) => ({ key: record.key, previous: this.#deleteRecord(record) }));
    }
  }

  #deleteRecord(record: KeyRecord): PreviousValue {
    const main = this.currentRevision + 1;
    const sub = this.#events.length;
    const previous = previousOf(record);
    assert(previous !== null, 'deleting a key that does not exist');
    this.keys.changed(record.key);
    record.pushHistory();
    record.createRevision = 0;
    record.version = 0;
    record.modRevision = main;
    record.modSub = sub;
    record.lease = 0n;
    this.cache.drop(record);
    this.liveKeys--;
    const row = encodeTombstoneRow(Buffer.from(record.key, 'latin1'), main);
    this.count(record, true, rowKeyBytes + row.length);
    this.pages.add(record);
    this.rows.putRevision(main, sub, row);
    if (previous.lease !== 0n) this.#onLeaseChange(record.key, previous.lease, 0n);
    this.#events.push({ type: 'delete', key: record.key, revision: main, sub, row, previous });
    return previous;
  }

  /**
   * Counts the record's newest row, which takes `bytes` including its key. `supersedes` means that
   * it replaces a live row. (Replacing a tombstone changes nothing: the tombstone is removed by a
   * compaction after it anyway, and request-checks.ts refuses transactions that change a key
   * twice.)
   */
  count(record: KeyRecord, supersedes: boolean, bytes: number): void {
    const { size } = this;
    if (supersedes) size.doom(record.modRevision, record.rowBytes);
    record.rowBytes = bytes;
    size.add(bytes);
    if (record.version === 0) size.doom(record.modRevision + 1, bytes);
  }

  /**
   * Ends the transaction. All its changes get one revision; without changes, there is no new
   * revision. Returns its events.
   */
  commit(): readonly StoreEvent[] {
    const events = this.#events;
    if (events.length === 0) return events;
    this.#events = [];
    this.currentRevision++;
    return events;
  }

  /**
   * Writes the current revision to the store, once per log entry. It is stored separately because
   * compaction may delete the newest row (etcd-io/etcd#17780).
   */
  persistRevision(): void {
    this.rows.put(currentRevisionKey, encodeSafeU64(this.currentRevision));
  }

  /** A watch that begins earlier is told that it was compacted. Reads at an earlier revision may still work. */
  get firstWatchable(): number {
    return Math.max(this.compactRevision, this.raisedRevision);
  }

  /** Jumps to a later revision. The history stays, but no watch gets across the jump. */
  raise(revision: number): void {
    assert(revision > this.currentRevision && this.#events.length === 0, `raise to ${revision}`);
    [this.currentRevision, this.raisedRevision] = [revision, revision];
    this.rows.put(raisedRevisionKey, encodeSafeU64(revision));
  }

  /**
   * Logical compaction: from now on, reads before `revision` are refused. compactor.ts deletes the
   * rows later.
   */
  compact(revision: number): void {
    assert(revision > this.compactRevision && revision <= this.currentRevision, `compaction at ${revision}`);
    this.compactRevision = revision;
    this.size.compact(revision);
    this.pages.cover(this.currentRevision);
    this.rows.put(compactRevisionKey, encodeSafeU64(revision));
  }
}

function previousOf(record: KeyRecord): PreviousValue | null {
  return record.version === 0 ? null : new PreviousValue(record);
}
