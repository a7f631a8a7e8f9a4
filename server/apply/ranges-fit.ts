// Whether the results of one transaction's reads fit into memory together. It may have a hundred
// ranges, and each may return every key, so a request of a few bytes could crash the node.

import type { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { keyRange } from '../mvcc/key-range.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';

/**
 * Limit for all ranges but the last: a transaction with a single range is answered like that range.
 */
export const rangesBytesMax = 512 * 1024 * 1024;
/** Memory that a key in an answer takes in addition to its row. */
export const keyOverheadBytes = 256;

export function rangesFit(
  store: MvccStore,
  requests: Iterable<RangeRequest>,
  bytesMax: number = rangesBytesMax,
): boolean {
  let left = bytesMax;
  let before: RangeRequest | undefined;
  for (const request of requests) {
    if (before !== undefined) left -= rangeBytes(store, before, left);
    if (left < 0) return false;
    before = request;
  }
  return true;
}

/**
 * Approximate size of the answer, judged by the newest values; stops counting once it exceeds
 * `bytesMax`.
 */
export function rangeBytes(store: MvccStore, request: RangeRequest, bytesMax: number): number {
  if (request.countOnly) return 0;
  const keysMax = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  let keys = 0;
  let bytes = 0;
  store.keys.visit(keyRange(request.key, request.rangeEnd), (record) => {
    if (!record.live) return true;
    keys++;
    bytes += record.rowBytes + keyOverheadBytes;
    return keys < keysMax && bytes <= bytesMax;
  });
  return bytes;
}
