// Builds the conditions and operations of transactions. A key or value that is a string is encoded
// as UTF-8, so keys of arbitrary bytes must be passed as buffers.

import * as m from './generated/messages.ts';

type Bytes = string | Buffer;
type Keys = Pick<m.RangeRequest, 'key' | 'rangeEnd'>;

const { EQUAL, LESS } = m.CompareCompareResult;
const { CREATE, LEASE, MOD, VALUE } = m.CompareCompareTarget;

function bytes(text: Bytes): Buffer {
  return typeof text === 'string' ? Buffer.from(text) : text;
}

/** A string or buffer means one key. */
function keys<Request extends Partial<Keys>>(which: Bytes | Request): Request | Pick<Keys, 'key'> {
  return typeof which === 'string' || Buffer.isBuffer(which) ? { key: bytes(which) } : which;
}

export function get(which: Bytes | Partial<m.RangeRequest>): m.RequestOp {
  return m.RequestOp.create({ requestRange: m.RangeRequest.create(keys(which)) });
}

/** Fails if there is no such lease; 0n for none. */
export function put(key: Bytes, value: Bytes, lease = 0n): m.RequestOp {
  return putWith({ key: bytes(key), value: bytes(value), lease });
}

export function putWith(request: Partial<m.PutRequest>): m.RequestOp {
  return m.RequestOp.create({ requestPut: m.PutRequest.create(request) });
}

export function remove(which: Bytes | Partial<m.DeleteRangeRequest>): m.RequestOp {
  return m.RequestOp.create({ requestDeleteRange: m.DeleteRangeRequest.create(keys(which)) });
}

export function onlyIf(compare: readonly m.Compare[], ...success: readonly m.RequestOp[]): m.RequestOp {
  return eitherOr(compare, success, []);
}

export function eitherOr(
  compare: readonly m.Compare[],
  success: readonly m.RequestOp[],
  failure: readonly m.RequestOp[],
): m.RequestOp {
  const requestTxn = m.TxnRequest.create({ compare: [...compare], success: [...success], failure: [...failure] });
  return m.RequestOp.create({ requestTxn });
}

export function createdAt(which: Bytes | Partial<Keys>, createRevision: number): m.Compare {
  return m.Compare.create({ ...keys(which), target: CREATE, result: EQUAL, createRevision });
}

export function isAbsent(which: Bytes | Partial<Keys>): m.Compare {
  return createdAt(which, 0);
}

/** The key was not written since it was read; `modRevision` is 0 if it was absent. */
export function isUnchanged(key: Bytes, modRevision: number): m.Compare {
  return m.Compare.create({ key: bytes(key), target: MOD, result: EQUAL, modRevision });
}

/** None of the keys was written at or after this revision. */
export function isOlder(which: Bytes | Keys, modRevision: number): m.Compare {
  return m.Compare.create({ ...keys(which), target: MOD, result: LESS, modRevision });
}

export function hasLease(key: Bytes, lease: bigint): m.Compare {
  return m.Compare.create({ key: bytes(key), target: LEASE, result: EQUAL, lease });
}

export function hasValue(key: Bytes, value: Bytes): m.Compare {
  return m.Compare.create({ key: bytes(key), target: VALUE, result: EQUAL, value: bytes(value) });
}

export interface TxnParts {
  readonly compare: readonly m.Compare[];
  readonly success: readonly m.RequestOp[];
}

export const noParts: TxnParts = { compare: [], success: [] };
