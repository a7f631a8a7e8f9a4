// A rough upper bound for the share of the space quota that a write takes. It is needed before the
// write is proposed, when its revision, and so its row, are not known yet (etcd storage/quota.go).
// Deletes, revocations and compactions cost nothing, because they free space.

import type { PutRequest, RequestOp, TxnRequest } from '../../common/wire/api/generated/messages.ts';

/** A row's revisions, version, lease, tags and lengths. */
const rowOverheadBytes = 64;
/** Size of a lease's row. */
export const leaseCost = 64;

export function putCost({ key, value }: PutRequest): number {
  return rowOverheadBytes + key.length + value.length;
}

/** The cost of the more expensive branch; 0 if neither has a put. */
export function txnCost({ success, failure }: TxnRequest): number {
  return Math.max(opsCost(success), opsCost(failure));
}

/** The puts of both branches. */
export function putsOf({ success, failure }: TxnRequest): PutRequest[] {
  return [...success, ...failure].flatMap(
    ({ requestPut, requestTxn }) => requestPut ?? (requestTxn ? putsOf(requestTxn) : []),
  );
}

function opsCost(ops: readonly RequestOp[]): number {
  let bytes = 0;
  for (const { requestPut, requestTxn } of ops) {
    if (requestPut !== undefined) bytes += putCost(requestPut);
    else if (requestTxn !== undefined) bytes += txnCost(requestTxn);
  }
  return bytes;
}
