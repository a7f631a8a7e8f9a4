// Answers the most common kind of range from the index: all keys of a prefix, or a page of them, few enough
// for one turn, with their newest values in memory. It records the current state of each key and encodes
// the answer from that. mvcc-reader.ts and range-chunks.ts handle everything else.

import {
  ResponseHeader as headerCodec,
  type KeyValue,
  type RangeRequest,
  type RangeResponse,
  type ResponseHeader,
} from '../../common/wire/api/generated/messages.ts';
import { isFiltered, isKeyOrder } from '../../common/wire/api/range-filters.ts';
import { SelfEncoded } from '../../common/wire/protobuf/self-encoded.ts';
import {
  delimitedSize,
  emptyBytes,
  varintSize,
  varintSize64,
  writeVarint,
  writeVarint64,
} from '../../common/wire/protobuf/wire.ts';
import { keyBytes, keyRange } from './key-range.ts';
import type { KeyRecord, Slab } from './key-record.ts';
import { sliceLimits, talliedBlocksMax } from './kv-slice.ts';
import { checkReadRevision } from './mvcc-reader.ts';
import type { MvccStore } from './mvcc-store.ts';

/** Field numbers and wire types of RangeResponse and KeyValue. */
const tag = { header: 0x0a, kvs: 0x12, more: 0x18, count: 0x20 };
const kvTag = { key: 0x0a, createRevision: 0x10, modRevision: 0x18, version: 0x20, value: 0x2a, lease: 0x30 };

/**
 * The state of a key at the time of the read. The part of a slab that holds a value is never
 * overwritten.
 */
interface IndexedKey {
  readonly key: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
  readonly slab: Slab | null;
  readonly valueOffset: number;
  readonly valueBytes: number;
  /** Size of its encoded KeyValue. */
  readonly encodedBytes: number;
}

interface IndexedPage {
  readonly keys: readonly IndexedKey[];
  /** Of the whole range. */
  readonly count: number;
}

/**
 * Returns undefined if the range needs more than one turn, another order, an older revision or the
 * disk. Throws the errors of checkReadRevision.
 */
export function readIndexed(store: MvccStore, request: RangeRequest): IndexedPage | undefined {
  const { keysOnly, limit } = request;
  if (!isKeyOrder(request) || isFiltered(request)) return undefined;
  const revision = request.revision > 0 ? request.revision : store.readRevision;
  checkReadRevision(store, revision);
  const range = keyRange(request.key, request.rangeEnd);
  const keys: IndexedKey[] = [];
  let bytes = 0;
  let complete = true;
  store.keys.visit(range, (record) => {
    if (limit > 0 && keys.length === limit) return false;
    if (record.modRevision <= revision && !record.live) return true;
    const isKnown = record.modRevision <= revision && (keysOnly || record.slab !== null);
    complete = isKnown && keys.length < sliceLimits.keysMax && bytes < sliceLimits.bytesMax;
    if (!complete) return false;
    record.recentlyUsed = true;
    const key = indexedKey(record, keysOnly);
    bytes += key.encodedBytes;
    keys.push(key);
    return true;
  });
  if (!complete) return undefined;
  const counted = limit > 0 && keys.length === limit ? store.keys.tally(range, revision, talliedBlocksMax) : undefined;
  if (counted?.rest !== undefined) return undefined;
  store.counts.ranges++;
  return { keys, count: counted?.tally.count ?? keys.length };
}

function indexedKey(record: KeyRecord, keysOnly: boolean): IndexedKey {
  const { key, createRevision, modRevision, version, lease, slab, valueOffset } = record;
  const valueBytes = keysOnly ? 0 : record.valueBytes;
  let encodedBytes = 4 + delimitedSize(key.length) + varintSize(createRevision) + varintSize(modRevision);
  encodedBytes += varintSize(version);
  if (valueBytes > 0) encodedBytes += 1 + delimitedSize(valueBytes);
  if (lease !== 0n) encodedBytes += 1 + varintSize64(lease);
  return { key, createRevision, modRevision, version, lease, slab, valueOffset, valueBytes, encodedBytes };
}

/**
 * `kvs` is computed on access and is not an own property, so copy the answer with
 * `RangeResponse.create(answer)`.
 */
export class IndexedRange extends SelfEncoded implements RangeResponse {
  readonly header: ResponseHeader;
  readonly more: boolean;
  readonly count: number;
  readonly encodedBytes: number;
  readonly #keys: readonly IndexedKey[];
  #kvs: KeyValue[] | undefined;

  constructor(header: ResponseHeader, { count, keys }: IndexedPage) {
    super();
    this.header = header;
    this.count = count;
    this.more = count > keys.length;
    this.#keys = keys;
    let bytes = 1 + delimitedSize(headerCodec.size(header));
    for (const key of keys) bytes += 1 + delimitedSize(key.encodedBytes);
    this.encodedBytes = bytes + (this.more ? 2 : 0) + (count > 0 ? 1 + varintSize(count) : 0);
  }

  get kvs(): KeyValue[] {
    this.#kvs ??= this.#keys.map(
      ({ key, createRevision, modRevision, version, lease, slab, valueOffset, valueBytes }) => ({
        key: keyBytes(key),
        createRevision,
        modRevision,
        version,
        value: slab === null || valueBytes === 0 ? emptyBytes : slab.view(valueOffset, valueBytes),
        lease,
      }),
    );
    return this.#kvs;
  }

  encodeTo(target: Buffer, offset: number): number {
    let at = offset;
    target[at++] = tag.header;
    at = headerCodec.write(this.header, target, writeVarint(target, at, headerCodec.size(this.header)));
    for (const key of this.#keys) {
      target[at++] = tag.kvs;
      at = writeKey(key, target, writeVarint(target, at, key.encodedBytes));
    }
    if (this.more) {
      target[at++] = tag.more;
      target[at++] = 1;
    }
    if (this.count === 0) return at;
    target[at++] = tag.count;
    return writeVarint(target, at, this.count);
  }
}

function writeKey(from: IndexedKey, target: Buffer, offset: number): number {
  const { key, slab, valueOffset, valueBytes, lease } = from;
  let at = offset;
  target[at++] = kvTag.key;
  at = writeVarint(target, at, key.length);
  at = writeLatin1(target, at, key);
  target[at++] = kvTag.createRevision;
  at = writeVarint(target, at, from.createRevision);
  target[at++] = kvTag.modRevision;
  at = writeVarint(target, at, from.modRevision);
  target[at++] = kvTag.version;
  at = writeVarint(target, at, from.version);
  if (valueBytes > 0) {
    target[at++] = kvTag.value;
    at = writeVarint(target, at, valueBytes);
    at += slab!.bytes.copy(target, at, valueOffset, valueOffset + valueBytes);
  }
  if (lease === 0n) return at;
  target[at++] = kvTag.lease;
  return writeVarint64(target, at, lease);
}

/** Most keys are short: for those, a loop is cheaper than a call out of JavaScript. */
function writeLatin1(target: Buffer, offset: number, text: string): number {
  if (text.length > 48) return offset + target.write(text, offset, 'latin1');
  for (let i = 0; i < text.length; i++) target[offset + i] = text.charCodeAt(i);
  return offset + text.length;
}
