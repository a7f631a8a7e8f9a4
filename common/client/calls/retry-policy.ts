// Decides whether a failed call may be sent again. Reads may be repeated after any UNAVAILABLE.
// Mutations may be repeated only if the request provably reached no handler; if the outcome is
// unknown, the error goes to the caller, because sending the request again could apply it twice
// (Jepsen's report on jetcd 0.8.2). The classes are those of etcd's clientv3 (client/v3/retry.go),
// but stricter for leaseGrant and leaseRevoke, which clientv3 repeats.

import { isApiError } from '../../wire/api/errors.ts';
import {
  type AlarmRequest,
  AlarmRequestAlarmAction,
  type RequestOp,
  type TxnRequest,
} from '../../wire/api/generated/messages.ts';
import type { MethodName } from '../../wire/api/generated/service.ts';
import { ApiError, Status } from '../../wire/api/status.ts';
import { TransportError } from '../../wire/grpc/transport-error.ts';

const reads: ReadonlySet<MethodName> = new Set<MethodName>([
  'range',
  'leaseTimeToLive',
  'leaseLeases',
  'leader',
  'memberList',
  'status',
  'hash',
  'hashKv',
  'authStatus',
  'userGet',
  'userList',
  'roleGet',
  'roleList',
]);

/** Whether the call changes nothing, so that it may be repeated. */
export function isRead(method: MethodName, request: unknown): boolean {
  if (reads.has(method)) return true;
  if (method === 'txn') return onlyReads(request as TxnRequest);
  return method === 'alarm' && (request as AlarmRequest).action === AlarmRequestAlarmAction.GET;
}

function onlyReads(txn: TxnRequest): boolean {
  return [...txn.success, ...txn.failure].every(isReadOp);
}

function isReadOp(op: RequestOp): boolean {
  if (op.requestTxn !== undefined) return onlyReads(op.requestTxn);
  return op.requestPut === undefined && op.requestDeleteRange === undefined;
}

/**
 * Whether sending the call twice does no harm. Two logins create two tokens, and both expire.
 * etcd's clientv3 does not repeat them, but a call that waits for a token would fail with them.
 */
export function isRepeatable(method: MethodName, request: unknown): boolean {
  return method === 'authenticate' || isRead(method, request);
}

/** The error of a request that the client gave up, to send it to another member. */
export function movedAway(): TransportError {
  return new TransportError('the member does not answer', false);
}

/** `others`: whether there is another endpoint to try. */
export function mayRetry(error: unknown, { repeatable, others }: { repeatable: boolean; others: boolean }): boolean {
  if (error instanceof TransportError && error.notSent) return true;
  // A learner refuses before it does anything; a voter may accept the call.
  if (others && isApiError(error, 'notSupportedForLearner')) return true;
  return repeatable && error instanceof ApiError && error.status === Status.UNAVAILABLE;
}
