// Types of the parts of rocksdb-native 3.18 that rocksdb-store.ts uses. The package, installed as
// `rocksdb`, has none.

declare module 'rocksdb' {
  import type { EventEmitter } from 'node:events';

  interface Range {
    gte: Buffer;
    lt: Buffer;
  }

  interface NativeRow {
    key: Buffer;
    /** Null when the iterator was asked for keys only. */
    value: Buffer | null;
  }

  /** A streamx Readable: `readable` means that read() has rows, `close` that it has been freed. */
  export interface NativeIterator extends EventEmitter {
    read(): NativeRow | null;
    destroy(): void;
    readonly destroyed: boolean;
  }

  interface ReadBatch {
    get(key: Buffer): Promise<Buffer | null>;
    flush(): Promise<void>;
  }

  interface WriteBatch {
    tryPut(key: Buffer, value: Buffer): void;
    tryDelete(key: Buffer): void;
    tryDeleteRange(gte: Buffer, lt: Buffer): void;
    flush(): Promise<void>;
  }

  interface BatchOptions {
    /** How many operations fit without growing the batch. */
    capacity: number;
    /** Free the batch once it is flushed. */
    autoDestroy: true;
  }

  export interface OpenOptions {
    /** Takes no lock, and replays the logs into memory only. */
    readOnly?: boolean;
    /** Replaces the default column family. */
    columnFamily?: object;
    createMissingColumnFamilies?: boolean;
    createIfMissing?: boolean;
    maxBackgroundJobs?: number;
    maxOpenFiles?: number;
    bytesPerSync?: number;
    skipStatsUpdateOnOpen?: boolean;
    filterPolicy?: object;
    optimizeFiltersForHits?: boolean;
    writeBufferSize?: number;
    tableBlockSize?: number;
    blockCache?: boolean;
    /** Must be false without a block cache. */
    tableCacheIndexAndFilterBlocks?: boolean;
    /** Values of at least `minBlobSize` are stored in blob files. */
    enableBlobFiles?: boolean;
    minBlobSize?: number;
    /** Without it, each value gets a file. */
    blobFileSize?: number;
    blobGarbageCollectionAgeCutOff?: number;
  }

  interface CompactOptions {
    exclusive: boolean;
    blobGarbageCollectionPolicy: number;
    /** The share of the blob files to empty, oldest first. */
    blobGarbageCollectionAgeCutoff: number;
    bottommostLevelCompaction: number;
  }

  class RocksDB {
    static RibbonFilterPolicy: new (
      bloomEquivalentBitsPerKey: number,
      bloomBeforeLevel?: number,
    ) => object;
    static ColumnFamily: new (
      name: string,
    ) => object;
    static constants: {
      garbageCollectionPolicy: { FORCE: number };
      bottommostLevelCompaction: { FORCE: number };
    };
    constructor(path: string, options?: OpenOptions);
    /** Never settles when the directory cannot be made. */
    ready(): Promise<void>;
    read(options: BatchOptions): ReadBatch;
    write(options: BatchOptions): WriteBatch;
    iterator(
      range: Range,
      options: { reverse: boolean; limit: number; values: boolean; capacity: number },
    ): NativeIterator;
    /** A session on a consistent view; the caller must close it. */
    snapshot(): RocksDB;
    flush(): Promise<void>;
    compact(options: CompactOptions): Promise<void>;
    getProperty(name: string): Promise<string>;
    approximateSize(gte: Buffer, lt: Buffer, options: { includeMemtables: boolean }): Promise<number>;
    /** Waits for batches, iterators and sessions to end. */
    close(): Promise<void>;
  }

  export default RocksDB;
}
