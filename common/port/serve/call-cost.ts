// Estimates how much work a call is before it is admitted (admission.ts). The unit is one key that
// is written, which takes a member about 10 µs. Pure.

import type * as m from '../../wire/api/generated/messages.ts';
import type { MethodName } from '../../wire/api/generated/service.ts';

/** What every call costs, whatever it does. */
export const baseCost = 2;
const bytesPerUnit = 2_048;

/** What only the server knows. The results may stop at any number above its window. */
export interface Sizes {
  keysIn(range: { readonly key: Buffer; readonly rangeEnd: Buffer }): number;
  keysOfLease(id: bigint): number;
}

/** Undefined for calls that write no keys or leases. */
export function writeCostOf(name: MethodName, sizes: Sizes): ((request: never) => number | undefined) | undefined {
  const costs: Partial<Record<MethodName, (request: never) => number | undefined>> = {
    put: (request: m.PutRequest) => baseCost + putCost(request),
    deleteRange: (request: m.DeleteRangeRequest) => baseCost + rangeCost(request, sizes),
    txn: (request: m.TxnRequest) => (writes(request) ? baseCost + txnCost(request, sizes) : undefined),
    leaseGrant: () => baseCost + 1,
    leaseRevoke: ({ id }: m.LeaseRevokeRequest) => baseCost + 1 + sizes.keysOfLease(id),
  };
  return costs[name];
}

function putCost({ key, value }: m.PutRequest): number {
  return 1 + Math.floor((key.length + value.length) / bytesPerUnit);
}

function rangeCost(range: { readonly key: Buffer; readonly rangeEnd: Buffer }, sizes: Sizes): number {
  return 1 + (range.rangeEnd.length === 0 ? 0 : sizes.keysIn(range));
}

/** Both branches count, because both are checked, logged and sent to every member. */
function txnCost({ compare, failure, success }: m.TxnRequest, sizes: Sizes): number {
  let cost = 0;
  for (const each of compare) cost += rangeCost(each, sizes);
  for (const { requestDeleteRange, requestPut, requestRange, requestTxn } of success.concat(failure)) {
    const range = requestRange ?? requestDeleteRange;
    if (range !== undefined) cost += rangeCost(range, sizes);
    else if (requestPut !== undefined) cost += putCost(requestPut);
    else if (requestTxn !== undefined) cost += txnCost(requestTxn, sizes);
  }
  return cost;
}

function writes({ failure, success }: m.TxnRequest): boolean {
  const isWrite = ({ requestRange, requestTxn }: m.RequestOp): boolean =>
    requestTxn === undefined ? requestRange === undefined : writes(requestTxn);
  return success.some(isWrite) || failure.some(isWrite);
}
