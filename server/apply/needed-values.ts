// Values that apply needs for a decision (value comparisons) or a write (ignore_value), but that
// may no longer be in memory. They are read before the entry is applied, so that apply itself stays
// synchronous. All other values are needed only for answers and are read afterwards.

import { assert } from '../../common/runtime/assert.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import {
  CompareCompareTarget,
  type PutRequest,
  type RequestOp,
  type TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import { type KeyRange, keyRange } from '../mvcc/key-range.ts';
import type { KeyRecord, RevisionRef } from '../mvcc/key-record.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import { decodeRow } from '../mvcc/revision-row.ts';

/**
 * Approximate limit for the values that the comparisons of a batch may need together. Every member
 * holds all of them in memory until they are applied, and does so again after a restart. Without a
 * limit, one comparison with every key would crash all members, again and again.
 */
const comparedBytesMax = 128 * 1024 * 1024;
/** Memory that a held value takes in addition to its row. */
const heldOverheadBytes = 256;

/** Values that were kept or read in advance, by `main.sub` of their rows. */
export type FetchedValues = Map<string, Buffer>;

const refId = (ref: RevisionRef): string => `${ref.main}.${ref.sub}`;

export class NeededValues {
  readonly #store: MvccStore;
  readonly #have: FetchedValues;
  readonly #missing = new Map<string, { readonly record: KeyRecord; readonly ref: RevisionRef }>();
  #comparedBytesLeft: number;

  constructor(store: MvccStore, have: FetchedValues, bytesMax = comparedBytesMax) {
    this.#store = store;
    this.#have = have;
    this.#comparedBytesLeft = bytesMax;
  }

  put(request: PutRequest): void {
    if (request.ignoreValue) this.#range(keyRange(request.key, Buffer.alloc(0)));
  }

  /**
   * Throws `requestTooLarge` if it compares too much. This depends only on state that is equal on
   * every member, not on what is cached.
   */
  txn(request: TxnRequest): void {
    for (const compare of request.compare) {
      if (compare.target === CompareCompareTarget.VALUE) this.#range(keyRange(compare.key, compare.rangeEnd));
    }
    const op = ({ requestPut, requestTxn }: RequestOp): void => {
      if (requestPut !== undefined) this.put(requestPut);
      if (requestTxn !== undefined) this.txn(requestTxn);
    };
    request.success.forEach(op);
    request.failure.forEach(op);
  }

  /**
   * Values in memory are kept too. Before the entry is applied, or because of an earlier command in
   * it, they may leave the cache and the overlay of unwritten rows.
   */
  #range(range: KeyRange): void {
    this.#store.keys.visit(range, (record) => {
      if (!record.live) return true;
      if (!range.single) this.#comparedBytesLeft -= record.rowBytes + heldOverheadBytes;
      if (this.#comparedBytesLeft < 0) throw apiError('requestTooLarge');
      const ref = { main: record.modRevision, sub: record.modSub };
      const id = refId(ref);
      if (this.#have.has(id)) return true;
      const value = valueInMemory(this.#store, record);
      if (value === undefined) this.#missing.set(id, { record, ref });
      else this.#have.set(id, value);
      return true;
    });
  }

  /** Reads the missing values into `have`; returns undefined if none are missing. */
  fetch(): Promise<void> | undefined {
    if (this.#missing.size === 0) return undefined;
    const missing = [...this.#missing.values()];
    return this.#store.rows.fetch(missing.map(({ ref }) => ref)).then((rows) => {
      for (const [at, { record, ref }] of missing.entries()) {
        const { value } = decodeRow(rows[at]!);
        this.#have.set(refId(ref), value);
        this.#store.remember(record, ref, value);
      }
    });
  }
}

function valueInMemory(store: MvccStore, record: KeyRecord): Buffer | undefined {
  const { value } = record;
  if (value !== null) return value;
  const row = store.rows.overlayRow(record.modRevision, record.modSub);
  return row === undefined ? undefined : decodeRow(row).value;
}

/** The value of a live key: cached, unwritten, or read in advance. */
export function presentValue(store: MvccStore, record: KeyRecord, fetched: FetchedValues): Buffer {
  const value = valueInMemory(store, record) ?? fetched.get(refId({ main: record.modRevision, sub: record.modSub }));
  assert(value !== undefined, `value of ${record.modRevision}.${record.modSub} was not read ahead`);
  return value;
}
