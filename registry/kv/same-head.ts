// Conditions for a write that replaces the value of an entry and depends only on its flags and lock.
// Both are in the first line of the stored value (../records/kv/kv-entry.ts), and etcd compares values in
// byte order, so two bounds pin that line and leave the rest free.

import {
  Compare,
  CompareCompareResult,
  CompareCompareTarget,
  type KeyValue,
} from '../../common/wire/api/generated/messages.ts';
import { createdAt, isUnchanged } from '../../common/wire/api/txn.ts';
import { mark, readStoredValue } from '../records/kv/kv-entry.ts';

const { GREATER, LESS } = CompareCompareResult;

/**
 * Met only if the key has not been deleted, and has the flags and the lock with which it was read.
 * They can also fail for a plain value that has moved to the other side of the mark.
 */
export function hasSameHead(kv: Pick<KeyValue, 'key' | 'value' | 'createRevision' | 'modRevision'>): Compare[] {
  const { key, value } = kv;
  const bound = (result: Compare['result'], limit: Buffer): Compare =>
    Compare.create({ key, target: CompareCompareTarget.VALUE, result, value: limit });
  const isSameKey = createdAt(key, kv.createRevision);
  const head = value.subarray(0, value.length - readStoredValue(value).value.length);
  if (head.length > 0) return [isSameKey, bound(GREATER, head.subarray(0, -1)), bound(LESS, successorOf(head))];
  if (value.compare(mark) < 0) return [isSameKey, bound(LESS, mark)];
  if (value.compare(successorOf(mark)) > 0) return [isSameKey, bound(GREATER, successorOf(mark))];
  return [isUnchanged(key, kv.modRevision)];
}

/** The least text after all that begin with `prefix`, whose last byte is below 255. */
function successorOf(prefix: Buffer): Buffer {
  return Buffer.concat([prefix.subarray(0, -1), Buffer.of(prefix.at(-1)! + 1)]);
}
