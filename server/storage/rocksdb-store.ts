// KeyValueStore on RocksDB: the only file that imports the binding. Writes are unsynced and
// ordered: one batch is written at a time, and queued ones are combined into the next. flush()
// makes them durable. A store opens with its tables only, because RocksDB's own logs may have gaps
// after a crash (rocksdb-logs.ts). The node replays the rest from the write-ahead log.
//
// The binding (3.18) does not offer synced writes, compression (none is compiled in), or a block
// cache of any size other than 32 MiB.

import type RocksDB from 'rocksdb';
import type { NativeIterator, OpenOptions } from 'rocksdb';
import { assert } from '../../common/runtime/assert.ts';
import { ensureDirectory } from '../../common/runtime/disk/durable-files.ts';
import type { KeyValueSnapshot, KeyValueStore, Row, RowChange, ScanOptions } from './key-value-store.ts';
import { explainLoadFailure, explainOpenFailure, explainReadFailure, messageOf } from './rocksdb-errors.ts';
import { discardLogs, pruneInfoLogs } from './rocksdb-logs.ts';
import type { LogPosition } from './wal/log-entry.ts';

export interface RocksdbStoreOptions {
  /** Created if it does not exist. */
  readonly path: string;
  /** False makes a missing store an error instead of creating it. Default true. */
  readonly createIfMissing?: boolean;
  /** Receives the time that each batch took to write. */
  readonly onWrite?: (durationMs: number) => void;
}

interface QueuedWrite {
  readonly changes: readonly RowChange[];
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

const mebibyte = 1024 * 1024;
/** Most rows in one native write, unless a single batch is larger. */
const rowsPerWriteMax = 8192;
/**
 * Most rows that may be queued when another write arrives; beyond that, the store fails. A single
 * batch may have any size.
 */
const queuedRowsMax = 1_000_000;
/** Rows per native read. Reading more at once is hardly faster. */
const rowsPerRead = 256;
const keysPerRead = 1024;
/** A value may have 1.5 MiB, so the first rows of a scan decide how many later reads may have. */
const firstRows = 4;
const bytesPerRead = 2 * mebibyte;
/**
 * Values of at least this size are stored in files of their own (RocksDB's blob files). The tree
 * then has only references to them, so its compactions no longer copy them: without this, a value
 * was written to disk five times, not twice.
 */
const blobBytesMin = 4096;
/**
 * The share of the blob files, oldest first, whose remaining values a compaction copies into new
 * files, so that the old ones can be deleted. A higher share wastes less space, but copies more.
 */
const blobShareCopied = 0.1;

/**
 * Throws DirectoryNotWritable, DataDirectoryLocked, StoreCorrupted, or an Error naming a missing
 * system library.
 */
export async function openRocksdbStore(options: RocksdbStoreOptions): Promise<KeyValueStore> {
  // The binding's open never settles if it cannot create its directory.
  await ensureDirectory(options.path);
  const { default: Native } = await import('rocksdb').catch((error: unknown) => {
    throw explainLoadFailure(error);
  });
  const tuning = {
    maxBackgroundJobs: 2,
    maxOpenFiles: 512,
    bytesPerSync: mebibyte,
    skipStatsUpdateOnOpen: true,
    writeBufferSize: 16 * mebibyte,
    // Hot rows are in the value cache, the rest in the system's page cache: see DESIGN.md.
    blockCache: false,
    tableCacheIndexAndFilterBlocks: false,
    // Reads ask for revisions that exist, so the last level needs no filter.
    filterPolicy: new Native.RibbonFilterPolicy(10),
    optimizeFiltersForHits: true,
    enableBlobFiles: true,
    minBlobSize: blobBytesMin,
    blobFileSize: 64 * mebibyte,
    blobGarbageCollectionAgeCutOff: blobShareCopied,
  };
  const open = async (mode: OpenOptions): Promise<RocksDB> => {
    const db = new Native(options.path, { ...tuning, createIfMissing: false, ...mode });
    await db.ready().catch((error: unknown) => {
      throw explainOpenFailure(error, options.path);
    });
    return db;
  };
  const reached = await discardLogs(options.path, {
    // The binding cannot take the lock alone. RocksDB refuses to open a store without its default
    // column family, after it has taken the lock and before it reads a log.
    checkLock: () =>
      open({ columnFamily: new Native.ColumnFamily('none'), createMissingColumnFamilies: false }).then(
        () => assert(false, 'RocksDB has opened a store without its default column family'),
        (error: Error) => {
          if (!error.message.includes('Default column family not specified')) throw error;
        },
      ),
    readWithLogs: async (keys) => {
      const db = await open({ readOnly: true });
      return readMany(db, keys, options.path).finally(() => db.close());
    },
  });
  const db = await open({ createIfMissing: options.createIfMissing ?? true });
  await pruneInfoLogs(options.path);
  return new RocksdbStore(db, Native.constants, options, reached);
}

class RocksdbStore implements KeyValueStore {
  readonly reached: LogPosition;
  readonly #db: RocksDB;
  readonly #constants: typeof RocksDB.constants;
  readonly #path: string;
  readonly #onWrite: ((durationMs: number) => void) | undefined;
  readonly #iterators = new Set<NativeIterator>();
  readonly #snapshots = new Set<KeyValueSnapshot>();
  #queue: QueuedWrite[] = [];
  #queuedRows = 0;
  #writing: Promise<void> | null = null;
  #failure: Error | null = null;
  #closing: Promise<void> | null = null;

  constructor(
    db: RocksDB,
    constants: typeof RocksDB.constants,
    { path, onWrite }: RocksdbStoreOptions,
    reached: LogPosition,
  ) {
    this.reached = reached;
    this.#db = db;
    this.#constants = constants;
    this.#path = path;
    this.#onWrite = onWrite;
  }

  write(changes: readonly RowChange[]): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#checkUsable();
      if (this.#queuedRows > queuedRowsMax)
        this.#fail(new Error(`${this.#path}: ${this.#queuedRows} rows are waiting to be written`));
      this.#queue.push({ changes, resolve, reject });
      this.#queuedRows += changes.length;
      this.#writing ??= this.#writeQueued();
    });
  }

  async getMany(keys: readonly Buffer[]): Promise<(Buffer | null)[]> {
    this.#checkUsable();
    return readMany(this.#db, keys, this.#path);
  }

  async *scan(options: ScanOptions): AsyncGenerator<Row[]> {
    // A long scan has two native iterators, which must see the same rows.
    const snapshot = this.snapshot();
    try {
      yield* snapshot.scan(options);
    } finally {
      await snapshot.release();
    }
  }

  snapshot(): KeyValueSnapshot {
    this.#checkUsable();
    const session = this.#db.snapshot();
    const snapshot: KeyValueSnapshot = {
      getMany: async (keys) => {
        this.#checkUsable();
        return readMany(session, keys, this.#path);
      },
      scan: (options) => this.#scanSession(session, options),
      release: async () => {
        if (this.#snapshots.delete(snapshot)) await session.close();
      },
    };
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  async flush(): Promise<void> {
    this.#checkUsable();
    if (this.#writing !== null) await this.#writing;
    this.#checkUsable();
    try {
      await this.#db.flush();
    } catch (error) {
      throw this.#fail(
        new Error(`the state store ${this.#path} cannot be flushed: ${messageOf(error)}`, { cause: error }),
      );
    }
  }

  /**
   * Compacts the whole tree. Compacting range by range, so that it could be stopped in between, is
   * not possible: the binding does not accept a Buffer as a bound.
   */
  async reclaim(): Promise<void> {
    this.#checkUsable();
    const { garbageCollectionPolicy, bottommostLevelCompaction } = this.#constants;
    await this.#db.compact({
      exclusive: false,
      blobGarbageCollectionPolicy: garbageCollectionPolicy.FORCE,
      blobGarbageCollectionAgeCutoff: 1,
      // Blob files may also have garbage when the tree has none.
      bottommostLevelCompaction: bottommostLevelCompaction.FORCE,
    });
  }

  async approximateBytes(): Promise<number> {
    this.#checkUsable();
    const bounds = [Buffer.alloc(0), Buffer.alloc(32, 0xff)] as const;
    const [tree, blobs] = await Promise.all([
      this.#db.approximateSize(...bounds, { includeMemtables: true }),
      this.#db.getProperty('rocksdb.total-blob-file-size'),
    ]);
    return tree + Number(blobs);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await this.#writing;
    await Promise.all([...this.#iterators].map(destroyed));
    for (const snapshot of this.#snapshots) await snapshot.release();
    await this.#db.close();
  }

  #checkUsable(): void {
    if (this.#failure !== null) throw this.#failure;
    if (this.#closing !== null) throw new Error(`the state store ${this.#path} is closed`);
  }

  #fail(error: Error): Error {
    this.#failure ??= error;
    return this.#failure;
  }

  async #writeQueued(): Promise<void> {
    while (this.#queue.length > 0) {
      const group = this.#takeGroup();
      try {
        if (this.#failure !== null) throw this.#failure;
        const beganMs = performance.now();
        await writeAtomically(this.#db, group);
        this.#onWrite?.(performance.now() - beganMs);
        for (const { resolve } of group) resolve();
      } catch (error) {
        const failure = this.#fail(
          new Error(`the state store ${this.#path} cannot be written: ${messageOf(error)}`, { cause: error }),
        );
        for (const { reject } of group) reject(failure);
      }
    }
    this.#writing = null;
  }

  /**
   * Takes queued writes, in order, for one native batch; each caller's batch stays atomic within
   * it.
   */
  #takeGroup(): QueuedWrite[] {
    const group: QueuedWrite[] = [];
    let rows = 0;
    for (const item of this.#queue) {
      if (group.length > 0 && rows + item.changes.length > rowsPerWriteMax) break;
      rows += item.changes.length;
      group.push(item);
    }
    this.#queue = this.#queue.slice(group.length);
    this.#queuedRows -= rows;
    return group;
  }

  async *#scanSession(session: RocksDB, options: ScanOptions): AsyncGenerator<Row[]> {
    this.#checkUsable();
    const { limit = Number.POSITIVE_INFINITY, reverse = false, values = true } = options;
    if (!values || limit <= firstRows) {
      yield* this.#rows(session, options, keysPerRead);
      return;
    }
    const first: Row[] = [];
    for await (const rows of this.#rows(session, { ...options, limit: firstRows }, firstRows)) first.push(...rows);
    if (first.length > 0) yield first;
    if (first.length < firstRows) return;
    const last = first.at(-1)!.key;
    const rest = reverse ? { lt: last } : { gte: Buffer.concat([last, Buffer.of(0)]) };
    const rowBytes = first.reduce((sum, { value }) => sum + value.length, 1) / firstRows;
    const rowsMax = Math.min(Math.max(firstRows, Math.floor(bytesPerRead / rowBytes)), rowsPerRead);
    yield* this.#rows(session, { ...options, ...rest, limit: limit - firstRows }, rowsMax);
  }

  async *#rows(session: RocksDB, options: ScanOptions, rowsMax: number): AsyncGenerator<Row[]> {
    const { gte, lt, reverse = false, limit = Number.POSITIVE_INFINITY, values = true } = options;
    if (limit <= 0 || Buffer.compare(gte, lt) >= 0) return;
    if (this.#closing !== null) throw new Error(`the state store ${this.#path} was closed during a scan`);
    const capacity = Math.min(rowsMax, limit);
    const iterator = session.iterator({ gte, lt }, { reverse, limit, values, capacity });
    this.#iterators.add(iterator);
    const arrivals = new RowArrivals(iterator);
    try {
      for (;;) {
        const rows = await arrivals.next();
        if (rows.length === 0) break;
        yield rows;
      }
      if (arrivals.failure !== null) throw explainReadFailure(arrivals.failure, this.#path);
      if (!arrivals.complete) throw new Error(`the state store ${this.#path} was closed during a scan`);
    } finally {
      await destroyed(iterator);
      this.#iterators.delete(iterator);
    }
  }
}

/**
 * Reads rows on the stream's `readable` events: one turn per native read instead of one per row.
 */
class RowArrivals {
  failure: Error | null = null;
  /** True if the last row was read; false if the stream was destroyed before that. */
  complete = false;
  readonly #iterator: NativeIterator;
  #wake: () => void = () => {};

  constructor(iterator: NativeIterator) {
    this.#iterator = iterator;
    iterator.on('readable', () => this.#wake());
    iterator.on('error', (error: Error) => {
      this.failure = error;
    });
    iterator.on('end', () => {
      this.complete = true;
    });
    iterator.on('close', () => this.#wake());
  }

  /** All rows that have arrived, at least one; an empty array at the end of the stream. */
  async next(): Promise<Row[]> {
    for (;;) {
      const rows: Row[] = [];
      for (let row = this.#iterator.read(); row !== null; row = this.#iterator.read()) {
        rows.push({ key: row.key, value: row.value ?? empty });
      }
      if (rows.length > 0 || this.#iterator.destroyed) return rows;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}

const empty = Buffer.alloc(0);

async function writeAtomically(db: RocksDB, group: readonly QueuedWrite[]): Promise<void> {
  const capacity = group.reduce((sum, { changes }) => sum + changes.length, 0);
  if (capacity === 0) return;
  const batch = db.write({ capacity, autoDestroy: true });
  for (const { changes } of group) {
    for (const change of changes) {
      if (change.kind === 'put') batch.tryPut(change.key, change.value);
      else if (change.kind === 'delete') batch.tryDelete(change.key);
      else if (Buffer.compare(change.gte, change.lt) < 0) batch.tryDeleteRange(change.gte, change.lt);
    }
  }
  await batch.flush();
}

async function readMany(db: RocksDB, keys: readonly Buffer[], directory: string): Promise<(Buffer | null)[]> {
  if (keys.length === 0) return [];
  const batch = db.read({ capacity: keys.length, autoDestroy: true });
  const values = Promise.all(keys.map((key) => batch.get(key)));
  try {
    const [answers] = await Promise.all([values, batch.flush()]);
    return answers;
  } catch (error) {
    throw explainReadFailure(error, directory);
  }
}

function destroyed(iterator: NativeIterator): Promise<void> {
  return new Promise((resolve) => {
    if (iterator.destroyed) resolve();
    else iterator.once('close', () => resolve()).destroy();
  });
}
