// Checks KV requests before anything is queued. These are pure functions of the request and throw
// etcd's errors (etcd api/v3rpc/key.go). Apply checks what depends on the state.

import { releaseRefusal } from '../../common/version.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  RangeRequestSortOrder,
  RangeRequestSortTarget,
  type RequestOp,
  type TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import { isFiltered } from '../../common/wire/api/range-filters.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { agentHolder, leaseRecords } from '../../registry/records/leases/lease-record.ts';
import { CoveredKeys } from '../mvcc/covered-keys.ts';
import { type KeyRange, keyRange, keyString } from '../mvcc/key-range.ts';

const sortOrders = new Set<number>(Object.values(RangeRequestSortOrder));
const sortTargets = new Set<number>(Object.values(RangeRequestSortTarget));
/**
 * How deeply transactions may be nested. Each level is two messages deep, and in the log and in
 * responses all of them are nested more deeply than in the request. Whatever is accepted here must
 * be decodable there too (see nestingDepthMax in common/wire/protobuf).
 */
export const txnNestingMax = 40;

export function checkRange(request: RangeRequest): void {
  if (request.key.length === 0) throw apiError('emptyKey');
  if (!sortOrders.has(request.sortOrder) || !sortTargets.has(request.sortTarget)) throw apiError('invalidSortOption');
}

/**
 * A stream returns keys in order and unfiltered: anything else would have to hold the whole range
 * in memory first.
 */
export function checkRangeStream(request: RangeRequest): void {
  checkRange(request);
  const { sortOrder, sortTarget } = request;
  const keyOrder =
    sortOrder === RangeRequestSortOrder.NONE ||
    (sortOrder === RangeRequestSortOrder.ASCEND && sortTarget === RangeRequestSortTarget.KEY);
  if (!keyOrder) throw new ApiError(Status.UNIMPLEMENTED, 'RangeStream does not support custom sort orders');
  if (isFiltered(request)) throw new ApiError(Status.UNIMPLEMENTED, 'RangeStream does not support revision filters');
}

export function checkPut(request: PutRequest): void {
  if (request.key.length === 0) throw apiError('emptyKey');
  if (request.ignoreValue && request.value.length > 0) throw apiError('valueProvided');
  if (request.ignoreLease && request.lease !== 0n) throw apiError('leaseProvided');
  if (request.lease !== 0n) refuseOldAgent(request);
}

const leasePrefix = Buffer.from(leaseRecords.prefix);

/** The record of its lease is where an agent names its release. */
function refuseOldAgent({ key, value }: PutRequest): void {
  const isRecord = leasePrefix.compare(key, 0, Math.min(key.length, leasePrefix.length)) === 0;
  const record = isRecord ? leaseRecords.parse(value) : undefined;
  const refusal = record?.holder === agentHolder ? releaseRefusal(record.release) : undefined;
  if (refusal !== undefined) throw new ApiError(Status.FAILED_PRECONDITION, `rollcall: ${refusal}`);
}

export function checkDeleteRange(request: DeleteRangeRequest): void {
  if (request.key.length === 0) throw apiError('emptyKey');
}

/** `opsMax` limits each list of operations; nested transactions share what remains of it. */
export function checkTxn(request: TxnRequest, opsMax: number): void {
  checkOps(request, opsMax, txnNestingMax);
  // After the size checks, which bound its cost.
  changedKeys(request.success);
  changedKeys(request.failure);
}

function checkOps(request: TxnRequest, opsMax: number, nestingMax: number): void {
  const ops = Math.max(request.compare.length, request.success.length, request.failure.length);
  if (ops > opsMax || nestingMax === 0) throw apiError('tooManyOps');
  for (const compare of request.compare) if (compare.key.length === 0) throw apiError('emptyKey');
  for (const op of request.success) checkOp(op, opsMax - ops, nestingMax - 1);
  for (const op of request.failure) checkOp(op, opsMax - ops, nestingMax - 1);
}

function checkOp(op: RequestOp, opsMax: number, nestingMax: number): void {
  if (op.requestRange !== undefined) checkRange(op.requestRange);
  else if (op.requestPut !== undefined) checkPut(op.requestPut);
  else if (op.requestDeleteRange !== undefined) checkDeleteRange(op.requestDeleteRange);
  else if (op.requestTxn !== undefined) checkOps(op.requestTxn, opsMax, nestingMax);
  // An operation without content: etcd answers "key not found".
  else throw apiError('keyNotFound');
}

interface ChangedKeys {
  readonly puts: Set<string>;
  readonly deletes: KeyRange[];
}

/**
 * Refuses a list that changes a key twice. Only one branch of a nested transaction is executed, so
 * its branches may overlap. This is stricter than etcd, which ignores deletes without an end (and
 * panics if such a key is put with ignore_value).
 */
function changedKeys(ops: readonly RequestOp[]): ChangedKeys {
  const deletes: KeyRange[] = [];
  const deleted = new CoveredKeys();
  const addDelete = (range: KeyRange): void => {
    deletes.push(range);
    deleted.add(range);
  };
  for (const { requestDeleteRange: request } of ops) {
    if (request !== undefined) addDelete(keyRange(request.key, request.rangeEnd));
  }
  const puts = new Set<string>();
  const addPut = (key: string, exempt?: ReadonlySet<string>): void => {
    if (puts.has(key) && !exempt?.has(key)) throw apiError('duplicateKey');
    if (deleted.has(key)) throw apiError('duplicateKey');
    puts.add(key);
  };
  for (const { requestTxn: nested } of ops) {
    if (nested === undefined) continue;
    const success = changedKeys(nested.success);
    const failure = changedKeys(nested.failure);
    for (const key of success.puts) addPut(key);
    for (const key of failure.puts) addPut(key, success.puts);
    success.deletes.forEach(addDelete);
    failure.deletes.forEach(addDelete);
  }
  for (const { requestPut: request } of ops) if (request !== undefined) addPut(keyString(request.key));
  return { puts, deletes };
}

/**
 * Whether a transaction can only read, so that it needs no log entry. As in etcd, a nested
 * transaction counts as a change.
 */
export function isReadOnly(request: TxnRequest): boolean {
  return [...request.success, ...request.failure].every((op) => op.requestRange !== undefined);
}

/** Whether it may be answered from this member's state without asking the leader. */
export function isSerializable(request: TxnRequest): boolean {
  return [...request.success, ...request.failure].every((op) => op.requestRange?.serializable === true);
}
