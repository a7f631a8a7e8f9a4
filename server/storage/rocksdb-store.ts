// KeyValueStore on RocksDB: the only file that imports the binding. Writes are unsynced and
// ordered: one batch is written at a time, and queued ones are combined into the next. flush()
// makes them durable. RocksDB's own recovery stops at the first bad record of its log, so a crash
// keeps a prefix of the batches. That is enough for a state machine whose commands are replayed
// from the write-ahead log.
//
// The binding (3.18) does not offer synced writes, compression (none is compiled in), or a block
// cache of any size other than 32 MiB.

import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import type RocksDB from 'rocksdb';
import type { NativeIterator } from 'rocksdb';
import { ensureDirectory } from '../../common/runtime/durable-files.ts';
import { StartError } from '../../common/runtime/role.ts';
import type { KeyValueSnapshot, KeyValueStore, Row, RowChange, ScanOptions } from './key-value-store.ts';
import { DataDirectoryLocked, StoreCorrupted } from './key-value-store.ts';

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
/** Info logs of earlier starts to keep; RocksDB itself would keep a thousand. */
const oldInfoLogsMax = 5;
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
  const db = new Native(options.path, {
    createIfMissing: options.createIfMissing ?? true,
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
  });
  try {
    await db.ready();
  } catch (error) {
    throw explainOpenFailure(error, options.path);
  }
  await pruneInfoLogs(options.path);
  return new RocksdbStore(db, Native.constants, options);
}

/** The binding needs system libraries that slim container images and older systems lack. */
export function explainLoadFailure(error: unknown): Error {
  const reasons: string[] = [];
  for (let at = error; at instanceof Error; at = at.cause) reasons.push(at.message);
  const reason = reasons.join(': ');
  const missing = /Cannot find (?:module|package) '?(rollcall-store-[a-z0-9-]+)/.exec(reason)?.[1];
  if (missing !== undefined) {
    const advice = `npm install -g rollcall ${missing}`;
    return new StartError(`this installation has no store, which a core node needs; install it: ${advice}`);
  }
  const version = /version [`'](GLIBC(?:XX)?_[\d.]+)' not found/.exec(reason)?.[1];
  if (version !== undefined) {
    const advice = version.startsWith('GLIBCXX')
      ? 'use the archive rollcall-VERSION-linux-ARCH.tar.gz, which has its own libstdc++'
      : 'use the container image';
    return new StartError(
      `a core node needs glibc 2.34 and the libstdc++ of GCC 12 or newer, but this system lacks ${version}; ` +
        `${advice}: see docs/reference/packages.md`,
    );
  }
  const advice = reason.includes('libatomic') ? '; install libatomic1 (apt-get install libatomic1)' : '';
  return new Error(`the RocksDB binding cannot be loaded${advice}: ${reason}`, { cause: error });
}

/** RocksDB distinguishes kinds of failure only in the message text. */
export function explainOpenFailure(error: unknown, directory: string): Error {
  const message = messageOf(error);
  if (/lock hold by current process|While lock file/.test(message)) {
    return new DataDirectoryLocked(`${directory} is in use by another process (or by this one)`, { cause: error });
  }
  if (isCorruption(message)) {
    return new StoreCorrupted(`the state store ${directory} is damaged: ${message}`, { cause: error });
  }
  return new Error(`the state store ${directory} cannot be opened: ${message}`, { cause: error });
}

class RocksdbStore implements KeyValueStore {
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

  constructor(db: RocksDB, constants: typeof RocksDB.constants, { path, onWrite }: RocksdbStoreOptions) {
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

function explainReadFailure(error: unknown, directory: string): Error {
  const message = messageOf(error);
  return isCorruption(message)
    ? new StoreCorrupted(`the state store ${directory} is damaged: ${message}`, { cause: error })
    : new Error(`the state store ${directory} cannot be read: ${message}`, { cause: error });
}

function isCorruption(message: string): boolean {
  return /corrupt|checksum|mismatch|CURRENT file|MANIFEST|truncated|bad (block|magic|entry)/i.test(message);
}

/**
 * The binding wraps the reason: in the cause of a write error, in the first error of a read error's
 * list.
 */
function messageOf(error: unknown): string {
  if (error instanceof AggregateError) return messageOf(error.errors.find((each) => each !== undefined));
  if (error instanceof Error) return error.cause instanceof Error ? messageOf(error.cause) : error.message;
  return String(error);
}

async function pruneInfoLogs(directory: string): Promise<void> {
  const names = await fs.readdir(directory);
  const old = names.filter((name) => name.startsWith('LOG.old.')).sort();
  for (const name of old.slice(0, -oldInfoLogsMax)) await fs.rm(path.join(directory, name), { force: true });
}
