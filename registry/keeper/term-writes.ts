// Builds the keeper's conditional writes, and sends many of them in calls that any etcd accepts.

import { prefixRange } from '../../common/client/prefix-range.ts';
import * as m from '../../common/wire/api/generated/messages.ts';

/** etcd's default --max-txn-ops is 128. */
const writesPerCall = 50;
/** etcd's default --max-request-bytes is 1.5 MiB. A larger write gets a call of its own. */
const bytesPerCall = 256 * 1024;

const { EQUAL, LESS } = m.CompareCompareResult;
const { CREATE, LEASE, MOD } = m.CompareCompareTarget;

export function put(key: string | Buffer, value: string | Buffer, lease = 0n): m.RequestOp {
  const requestPut = m.PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value), lease });
  return m.RequestOp.create({ requestPut });
}

export function remove(key: string | Buffer): m.RequestOp {
  return m.RequestOp.create({ requestDeleteRange: m.DeleteRangeRequest.create({ key: Buffer.from(key) }) });
}

export function onlyIf(compare: readonly m.Compare[], ...success: readonly m.RequestOp[]): m.RequestOp {
  return m.RequestOp.create({ requestTxn: m.TxnRequest.create({ compare: [...compare], success: [...success] }) });
}

export function eitherOr(compare: readonly m.Compare[], success: m.RequestOp, failure: m.RequestOp): m.RequestOp {
  const requestTxn = m.TxnRequest.create({ compare: [...compare], success: [success], failure: [failure] });
  return m.RequestOp.create({ requestTxn });
}

export function isAbsent(key: string): m.Compare {
  return m.Compare.create({ key: Buffer.from(key), target: CREATE, result: EQUAL, createRevision: 0 });
}

export function isEmpty(prefix: Buffer): m.Compare {
  return m.Compare.create({ ...prefixRange(prefix), target: CREATE, result: EQUAL, createRevision: 0 });
}

export function isOlder(key: string, modRevision: number): m.Compare {
  return m.Compare.create({ key: Buffer.from(key), target: MOD, result: LESS, modRevision });
}

export function hasLease(key: string, lease: bigint): m.Compare {
  return m.Compare.create({ key: Buffer.from(key), target: LEASE, result: EQUAL, lease });
}

/** The items of each call. */
export function* callsOf<T>(items: Iterable<T>, bytesOf: (item: T) => number = () => 0): Generator<readonly T[]> {
  let part: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const size = bytesOf(item);
    if (part.length === writesPerCall || (part.length > 0 && bytes + size > bytesPerCall)) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push(item);
    bytes += size;
  }
  if (part.length > 0) yield part;
}
