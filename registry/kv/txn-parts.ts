// The parts of the transactions that change keys, locks and sessions. Keys are in latin1.

import { prefixRange } from '../../common/client/prefix-range.ts';
import {
  Compare,
  CompareCompareResult,
  CompareCompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RequestOp,
} from '../../common/wire/api/generated/messages.ts';

export interface TxnParts {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
}

export const noParts: TxnParts = { compare: [], success: [] };

/** The key was not written since it was read; `modRevision` is 0 if it was absent. */
export function isUnchanged(key: string, modRevision: number): Compare {
  return Compare.create({
    key: bytes(key),
    target: CompareCompareTarget.MOD,
    result: CompareCompareResult.EQUAL,
    modRevision,
  });
}

export function isAbsent(key: string): Compare {
  return isUnchanged(key, 0);
}

/** No key with the prefix was created or written after `revision`. */
export function hasNothingNewer(prefix: string, revision: number): Compare {
  return Compare.create({
    ...prefixRange(bytes(prefix)),
    target: CompareCompareTarget.MOD,
    result: CompareCompareResult.LESS,
    modRevision: revision + 1,
  });
}

/** Fails if there is no such lease; 0n for none. */
export function put(key: string, value: Buffer, lease = 0n): RequestOp {
  return RequestOp.create({ requestPut: PutRequest.create({ key: bytes(key), value, lease }) });
}

export function remove(key: string): RequestOp {
  return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key: bytes(key) }) });
}

export function removeTree(prefix: string): RequestOp {
  return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create(prefixRange(bytes(prefix))) });
}

function bytes(key: string): Buffer {
  return Buffer.from(key, 'latin1');
}
