// The state machine's rows between memory and RocksDB. Changes made by apply are visible here at
// once (the overlay) and reach RocksDB later, in large atomic batches off the hot path. Each batch
// ends with the index of the last entry applied in it, so that a restart replays from exactly there
// (etcd-io/etcd#13766). One batch is being written while the next one fills.
//
// The binding takes a batch in one turn. So the revision rows of a very large one are written ahead, in parts,
// under a mark that the rest of the batch removes. Nobody reads rows beyond the stored revision.

import { assert } from '../../common/runtime/assert.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { KeyValueStore, RowChange } from './key-value-store.ts';
import { encodeMetaKey, encodeRevisionKey, encodeSafeU64, revisionRange } from './keys.ts';

export const appliedIndexKey = encodeMetaKey('appliedIndex');
export const appliedTermKey = encodeMetaKey('appliedTerm');
/** If it exists, a start must delete the rows beyond the stored revision. */
export const rowsAheadKey = encodeMetaKey('rowsAhead');

export interface RowStoreOptions {
  readonly store: KeyValueStore;
  readonly clock: Clock;
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  /** The newest revision whose rows are in the store. */
  readonly writtenRevision: number;
  /** Above this many unwritten bytes, `congested` asks apply to wait. */
  readonly pendingBytesMax: number;
  /**
   * How long rows wait to share a write with others. Nothing depends on the store's speed: the log
   * has the rows.
   */
  readonly gatherMs: number;
  /** A batch with more rows is written in parts. Default: none is. */
  readonly rowsPerWrite?: number;
  /** A failed write is fatal for the node. */
  readonly onFailure: (error: Error) => void;
}

interface Batch {
  readonly changes: RowChange[];
  /** Revision rows by main revision, indexed by sub. */
  readonly revisions: Map<number, Buffer[]>;
  bytes: number;
  lastRevision: number;
}

const emptyBatch = (): Batch => ({ changes: [], revisions: new Map(), bytes: 0, lastRevision: 0 });
const changeOverheadBytes = 64;
/** With this many bytes, a batch is written without waiting for more. */
const gatherBytesMax = 256 * 1024;

export class RowStore {
  readonly #options: RowStoreOptions;
  #backing: KeyValueStore;
  #filling: Batch = emptyBatch();
  #writing: Batch | null = null;
  #scheduled = false;
  #gathering: Timer | undefined;
  #failure: Error | undefined;
  /** The batch that is filling has only a part of an entry. */
  #isMidEntry = false;
  /** Batches handed to the store, and batches that it has completed. */
  #batchesBegun = 0;
  #batchesWritten = 0;
  /**
   * The applied index in the last batch handed over, and whether a batch with only a newer index is
   * needed.
   */
  #begunIndex: number;
  #indexDue = false;
  #waiters: (() => void)[] = [];
  readonly #fetches = new Set<Promise<unknown>>();
  /** Every revision <= this is in the store; newer ones are in the overlay. */
  writtenRevision: number;
  appliedIndex: number;
  appliedTerm: number;

  constructor(options: RowStoreOptions) {
    this.#options = options;
    this.#backing = options.store;
    this.writtenRevision = options.writtenRevision;
    this.appliedIndex = options.appliedIndex;
    this.#begunIndex = options.appliedIndex;
    this.appliedTerm = options.appliedTerm;
  }

  get store(): KeyValueStore {
    return this.#backing;
  }

  get pendingBytes(): number {
    return this.#filling.bytes + (this.#writing?.bytes ?? 0);
  }

  /** Nothing is being written or waiting to be written. */
  get isIdle(): boolean {
    return this.#writing === null && this.#filling.changes.length === 0;
  }

  /** Apply should wait for `drained` before it continues. */
  get congested(): boolean {
    return this.pendingBytes > this.#options.pendingBytesMax;
  }

  putRevision(main: number, sub: number, row: Buffer): void {
    const batch = this.#filling;
    // Most revisions have one row, and an array that grows makes room for 17.
    if (sub === 0) batch.revisions.set(main, [row]);
    else batch.revisions.get(main)![sub] = row;
    batch.lastRevision = main;
    this.put(encodeRevisionKey(main, sub), row);
  }

  put(key: Buffer, value: Buffer): void {
    this.#filling.changes.push({ kind: 'put', key, value });
    this.#filling.bytes += key.length + value.length + changeOverheadBytes;
  }

  delete(key: Buffer): void {
    this.#filling.changes.push({ kind: 'delete', key });
    this.#filling.bytes += key.length + changeOverheadBytes;
  }

  /** Call this before an entry is interrupted. Nothing is written until it has been applied. */
  entryInterrupted(): void {
    this.#isMidEntry = true;
  }

  /** Call this when all changes of the entry at `index` have been made. */
  entryApplied(index: number, term: number): void {
    this.#isMidEntry = false;
    this.appliedIndex = index;
    this.appliedTerm = term;
    this.#scheduleSoon();
  }

  #scheduleSoon(): void {
    const { clock, gatherMs } = this.#options;
    if (gatherMs === 0 || this.#filling.bytes >= gatherBytesMax || this.congested) {
      this.schedule();
      return;
    }
    if (this.#gathering !== undefined || this.#scheduled || this.#writing !== null || this.#failure) return;
    this.#gathering = clock.after(gatherMs, () => {
      this.#gathering = undefined;
      this.#writeNext();
    });
  }

  /** Writes changes that were made outside an entry (by compaction). */
  schedule(): void {
    if (this.#scheduled || this.#writing !== null || this.#failure) return;
    this.#scheduled = true;
    this.#options.clock.atTurnEnd(() => {
      this.#scheduled = false;
      this.#writeNext();
    });
  }

  #writeNext(): void {
    if (this.#writing !== null || this.#failure || this.#isMidEntry) return;
    if (this.#filling.changes.length === 0 && !this.#indexDue) return;
    this.#gathering?.cancel();
    this.#gathering = undefined;
    const batch = this.#filling;
    this.#filling = emptyBatch();
    this.#writing = batch;
    this.#begunIndex = this.appliedIndex;
    this.#indexDue = false;
    this.#batchesBegun++;
    batch.changes.push({ kind: 'put', key: appliedIndexKey, value: encodeSafeU64(this.appliedIndex) });
    batch.changes.push({ kind: 'put', key: appliedTermKey, value: encodeSafeU64(this.appliedTerm) });
    this.#write(batch).then(
      () => {
        this.#writing = null;
        this.#batchesWritten++;
        if (batch.lastRevision > 0) this.writtenRevision = batch.lastRevision;
        if (this.#filling.changes.length > 0 || this.#indexDue) this.#scheduleSoon();
        this.#wake();
      },
      (error: Error) => {
        this.#failure = error;
        this.#options.onFailure(error);
        this.#wake();
      },
    );
  }

  #write({ changes, lastRevision }: Batch): Promise<void> {
    const { rowsPerWrite = Number.POSITIVE_INFINITY } = this.#options;
    const isLarge = changes.length > rowsPerWrite && lastRevision > 0;
    return isLarge ? this.#writeInParts(changes, rowsPerWrite) : this.#backing.write(changes);
  }

  async #writeInParts(changes: readonly RowChange[], rowsPerWrite: number): Promise<void> {
    const rest: RowChange[] = [];
    const [revisionSpace] = revisionRange().gte;
    for (let start = 0; start < changes.length; start += rowsPerWrite) {
      const ahead: RowChange[] = [{ kind: 'put', key: rowsAheadKey, value: Buffer.alloc(0) }];
      for (const change of changes.slice(start, start + rowsPerWrite))
        (change.kind === 'put' && change.key[0] === revisionSpace ? ahead : rest).push(change);
      await this.#backing.write(ahead);
    }
    await this.#backing.write([...rest, { kind: 'delete', key: rowsAheadKey }]);
  }

  #wake(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) waiter();
  }

  /**
   * Resolves once the store is no longer congested. Rejects if writing has failed: the store then
   * stays congested, and a caller that asked again at once would never leave the turn.
   */
  async drained(): Promise<void> {
    while (this.congested && !this.#failure) await new Promise<void>((resolve) => this.#waiters.push(resolve));
    if (this.#failure) throw this.#failure;
  }

  /**
   * Resolves once everything handed over so far is in the store (not yet flushed to disk), even if
   * more changes keep arriving. Until the end of that turn, the store has only whole batches.
   * Rejects if the store has failed; `onFailure` has reported it.
   */
  async settled(): Promise<void> {
    // Entries that change no row advance the applied index too. It must be written: the log may be
    // deleted up to it, and snapshots are requested at it.
    if (this.appliedIndex > this.#begunIndex) this.#indexDue = true;
    const last = this.#batchesBegun + (this.#filling.changes.length > 0 || this.#indexDue ? 1 : 0);
    while (this.#batchesWritten < last && !this.#failure) {
      this.schedule();
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
    if (this.#failure) throw new Error('the state store has failed');
  }

  /** Resolves when everything up to the returned applied index is on disk. */
  async flush(): Promise<number> {
    const index = this.appliedIndex;
    await this.settled();
    await this.#backing.flush();
    return index;
  }

  /** Frees the space of deleted rows, including rows whose deletion has not been written yet. */
  async reclaim(): Promise<void> {
    await this.flush();
    await this.#backing.reclaim();
  }

  /**
   * Switches to the store and the applied index of `other`. Unwritten changes belonged to the old
   * state and are dropped. Only reads may still be in progress on the old store.
   */
  adopt(other: RowStore): void {
    assert(this.#writing === null, 'the store is exchanged while a batch is being written');
    this.#filling = emptyBatch();
    // The batch that a caller may be waiting for will never be written.
    this.#batchesWritten = ++this.#batchesBegun;
    this.#backing = other.#backing;
    this.appliedIndex = other.appliedIndex;
    this.#begunIndex = other.appliedIndex;
    this.#indexDue = false;
    this.appliedTerm = other.appliedTerm;
    this.writtenRevision = other.writtenRevision;
    this.#wake();
  }

  /** A revision row that has not reached the store yet. */
  overlayRow(main: number, sub: number): Buffer | undefined {
    return this.overlayRows(main)?.[sub];
  }

  /** All rows of a revision, if it has not reached the store yet. */
  overlayRows(main: number): readonly Buffer[] | undefined {
    return this.#filling.revisions.get(main) ?? this.#writing?.revisions.get(main);
  }

  /**
   * Reads revision rows; each must exist. Compaction waits for reads in progress
   * (`fetchesSettled`).
   */
  fetch(refs: readonly { readonly main: number; readonly sub: number }[]): Promise<Buffer[]> {
    const rows: (Buffer | undefined)[] = refs.map((ref) => this.overlayRow(ref.main, ref.sub));
    const missing = refs.filter((_, i) => rows[i] === undefined);
    const promise = this.#backing.getMany(missing.map((ref) => encodeRevisionKey(ref.main, ref.sub))).then((found) => {
      let next = 0;
      return rows.map((row, i) => {
        const result = row ?? found[next++];
        if (result === null || result === undefined) {
          throw new Error(`revision row ${refs[i]!.main}.${refs[i]!.sub} is in the index but not in the store`);
        }
        return result;
      });
    });
    // The caller of fetch gets the error; `fetchesSettled` only needs to know that the read has
    // ended.
    const tracked = promise.catch(() => undefined).finally(() => this.#fetches.delete(tracked));
    this.#fetches.add(tracked);
    return promise;
  }

  /** Resolves when all reads that are in progress now have ended. */
  async fetchesSettled(): Promise<void> {
    await Promise.all(this.#fetches);
  }
}
