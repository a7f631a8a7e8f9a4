// Some keys as they were at one revision, as many as one turn of the event loop can handle. Values
// in memory are used directly; the others are read together.

import type { MaybePromise } from '../../common/wire/api/call.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { emptyBytes } from '../../common/wire/protobuf/wire.ts';
import { keyBytes } from './key-range.ts';
import type { KeyRecord, RevisionRef } from './key-record.ts';
import { placeholder } from './mvcc-reader.ts';
import type { MvccStore } from './mvcc-store.ts';
import { decodeRow } from './revision-row.ts';

export interface SliceLimits {
  readonly keysMax: number;
  /**
   * Older values must be read from disk and count as `unreadBytes`: only the newest value's size is
   * known in advance.
   */
  readonly bytesMax: number;
  readonly unreadBytes: number;
}

/** Half a mebibyte of values, or a millisecond or two of work. */
export const sliceLimits: SliceLimits = { keysMax: 1000, bytesMax: 512 * 1024, unreadBytes: 8 * 1024 };
/** The blocks of keys that one turn counts. Each may have changed, and must then be walked. */
export const talliedBlocksMax = 200;

export interface KvSliceOptions {
  readonly store: MvccStore;
  readonly revision: number;
  readonly keysOnly: boolean;
  readonly limits: SliceLimits;
}

interface MissingValue {
  readonly record: KeyRecord;
  readonly ref: RevisionRef;
  /** Position in the slice. */
  readonly index: number;
}

export class KvSlice {
  readonly #options: KvSliceOptions;
  readonly #kvs: KeyValue[] = [];
  readonly #missing: MissingValue[] = [];
  #bytes = 0;

  constructor(options: KvSliceOptions) {
    this.#options = options;
  }

  get isFull(): boolean {
    const { keysMax, bytesMax } = this.#options.limits;
    return this.#kvs.length >= keysMax || this.#bytes >= bytesMax;
  }

  /** The key must exist at the revision. */
  add(record: KeyRecord): void {
    const known = this.#known(record);
    if (known === undefined) {
      const ref = record.at(this.#options.revision)!;
      this.#missing.push({ record, ref, index: this.#kvs.length });
      this.#bytes += ref.main === record.modRevision ? record.rowBytes : this.#options.limits.unreadBytes;
    } else this.#bytes += record.key.length + known.value.length;
    this.#kvs.push(known ?? placeholder);
  }

  loaded(): MaybePromise<KeyValue[]> {
    const kvs = this.#kvs;
    const missing = this.#missing;
    if (missing.length === 0) return kvs;
    const { store, keysOnly } = this.#options;
    return store.rows.fetch(missing.map(({ ref }) => ref)).then((rows) => {
      for (const [at, { record, ref, index }] of missing.entries()) {
        const kv = decodeRow(rows[at]!);
        store.remember(record, ref, kv.value);
        kvs[index] = keysOnly ? { ...kv, value: emptyBytes } : kv;
      }
      return kvs;
    });
  }

  /**
   * The key's newest change, if it is the one visible at the revision and its value is in memory or
   * not needed.
   */
  #known(record: KeyRecord): KeyValue | undefined {
    const { revision, keysOnly } = this.#options;
    if (record.modRevision > revision) return undefined;
    const value = keysOnly ? emptyBytes : record.value;
    if (value === null) return undefined;
    record.recentlyUsed = true;
    return {
      key: keyBytes(record.key),
      createRevision: record.createRevision,
      modRevision: record.modRevision,
      version: record.version,
      value,
      lease: record.lease,
    };
  }
}
