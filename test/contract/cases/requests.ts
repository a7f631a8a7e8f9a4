// Short forms of requests for the cases: strings instead of bytes, everything else as in the API.

import {
  Compare,
  type CompareCompareResult,
  type CompareCompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  WatchCancelRequest,
  WatchCreateRequest,
  WatchProgressRequest,
} from '../../../common/wire/api/generated/messages.ts';
import { type Ask, ask } from '../contract-case.ts';

/** Range end that means "every key from here on". */
export const toTheEnd = '\0';

export const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

type Texts<T> = { [K in keyof T]?: T[K] extends Buffer ? Buffer | string : T[K] };

/** `rangeEnd` and similar fields may be strings. */
function withBytes<T>(fields: Texts<T>): Partial<T> {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [name, typeof value === 'string' ? bytes(value) : value]),
  ) as Partial<T>;
}

const rangeRequest = (key: string, rest: Texts<RangeRequest>): RangeRequest =>
  RangeRequest.create({ key: bytes(key), ...withBytes<RangeRequest>(rest) });
const putRequest = (key: string, value: string, rest: Texts<PutRequest>): PutRequest =>
  PutRequest.create({ key: bytes(key), value: bytes(value), ...withBytes<PutRequest>(rest) });
const deleteRequest = (key: string, rest: Texts<DeleteRangeRequest>): DeleteRangeRequest =>
  DeleteRangeRequest.create({ key: bytes(key), ...withBytes<DeleteRangeRequest>(rest) });

export const range = (key: string, rest: Texts<RangeRequest> = {}): Ask => ask('range', rangeRequest(key, rest));
export const rangeStream = (key: string, rest: Texts<RangeRequest> = {}): Ask =>
  ask('rangeStream', rangeRequest(key, rest));
export const put = (key: string, value: string, rest: Texts<PutRequest> = {}): Ask =>
  ask('put', putRequest(key, value, rest));
export const del = (key: string, rest: Texts<DeleteRangeRequest> = {}): Ask =>
  ask('deleteRange', deleteRequest(key, rest));
export const compact = (revision: number, physical = false): Ask => ask('compact', { revision, physical });

// ---- transactions

export const rangeOp = (key: string, rest: Texts<RangeRequest> = {}): RequestOp =>
  RequestOp.create({ requestRange: rangeRequest(key, rest) });
export const putOp = (key: string, value: string, rest: Texts<PutRequest> = {}): RequestOp =>
  RequestOp.create({ requestPut: putRequest(key, value, rest) });
export const deleteOp = (key: string, rest: Texts<DeleteRangeRequest> = {}): RequestOp =>
  RequestOp.create({ requestDeleteRange: deleteRequest(key, rest) });
export const txnOp = (request: Partial<TxnRequest>): RequestOp =>
  RequestOp.create({ requestTxn: TxnRequest.create(request) });
export const txn = (request: Partial<TxnRequest>): Ask => ask('txn', request);

/** `what` selects the target by its field: `{ version: 3 }`. */
export function when(
  key: string,
  target: CompareCompareTarget,
  result: CompareCompareResult,
  what: Texts<Compare> = {},
): Compare {
  return Compare.create({ key: bytes(key), target, result, ...withBytes<Compare>(what) });
}

// ---- watches

export const watch = (key: string, rest: Texts<WatchCreateRequest> = {}): Ask =>
  ask('watch', {
    createRequest: WatchCreateRequest.create({ key: bytes(key), ...withBytes<WatchCreateRequest>(rest) }),
  });
export const cancelWatch = (watchId: number): Ask =>
  ask('watch', { cancelRequest: WatchCancelRequest.create({ watchId }) });
export const watchProgress = (): Ask => ask('watch', { progressRequest: WatchProgressRequest.create() });
