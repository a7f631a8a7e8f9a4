// The store of the state machine: ordered rows, changed in atomic batches. rocksdb-store.ts and the simulator's
// store in memory share one contract suite. The store does not know what a row means (keys.ts does), apart from
// the applied position, or when to flush (the replica does). Keys are ordered bytewise. The caller
// must not change a buffer that it has passed in until the call's promise settles; a buffer that
// the store returns belongs to the caller.

import type { LogPosition } from './wal/log-entry.ts';

export type RowChange =
  | { readonly kind: 'put'; readonly key: Buffer; readonly value: Buffer }
  | { readonly kind: 'delete'; readonly key: Buffer }
  /** Deletes gte <= key < lt; an empty range is allowed and does nothing. */
  | { readonly kind: 'deleteRange'; readonly gte: Buffer; readonly lt: Buffer };

export interface Row {
  readonly key: Buffer;
  /** Empty when the scan asked for keys only. */
  readonly value: Buffer;
}

export interface ScanOptions {
  readonly gte: Buffer;
  readonly lt: Buffer;
  /** Starts at the highest key. */
  readonly reverse?: boolean;
  /** Maximum number of rows; unlimited when absent. */
  readonly limit?: number;
  /** False returns keys only, with an empty `value`. */
  readonly values?: boolean;
}

export interface KeyValueReader {
  /** One result per key, in order; null if the key does not exist. */
  getMany(keys: readonly Buffer[]): Promise<(Buffer | null)[]>;
  /**
   * Rows in key order, in non-empty arrays of bounded length. Leaving the loop early frees
   * everything.
   */
  scan(options: ScanOptions): AsyncIterable<Row[]>;
}

/**
 * The rows as they were when the snapshot was taken, unaffected by later writes. Uses disk space
 * until it is released.
 */
export interface KeyValueSnapshot extends KeyValueReader {
  release(): Promise<void>;
}

export interface KeyValueStore extends KeyValueReader {
  /**
   * An entry that had been applied before a crash, although the rows may no longer have it. The
   * write-ahead log must contain it. Index 0 if none is known.
   */
  readonly reached: LogPosition;
  /**
   * Applies the changes in order and atomically, even across a crash. Calls take effect in call
   * order. The changes are visible to reads once the promise resolves, and durable after the next
   * flush. Of the batches since then, the next open finds a prefix, which is often empty, even after
   * `close`. A failure is final: every later call rejects.
   */
  write(changes: readonly RowChange[]): Promise<void>;
  /** A consistent view of whole batches: all those whose write had resolved. */
  snapshot(): KeyValueSnapshot;
  /** Resolves when everything passed to `write` before this call is on disk. */
  flush(): Promise<void>;
  /**
   * Frees the space of deleted rows now instead of gradually; may take a long time. Reads and
   * writes continue meanwhile; `close` waits for it.
   */
  reclaim(): Promise<void>;
  /**
   * Rough number of bytes that the rows take on disk and in memory; for metrics and quotas, never
   * for replicated decisions.
   */
  approximateBytes(): Promise<number>;
  /** Waits for operations in progress; ends open scans and snapshots. */
  close(): Promise<void>;
}

/** Another process (or another store of this one) has the directory open. */
export class DataDirectoryLocked extends Error {
  override readonly name = 'DataDirectoryLocked';
}

/** Bytes in the store contradict each other. Nothing is repaired silently. */
export class StoreCorrupted extends Error {
  override readonly name = 'StoreCorrupted';
}
