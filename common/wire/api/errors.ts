// Every error that a client may see: etcd's exact message and its gRPC code. Code throws errors by
// key with `apiError('…')`, never with strings of its own.
// Source: etcd api/v3rpc/rpctypes/error.go, version 3.6.

import { ApiError, Status } from './status.ts';

interface ErrorRow {
  readonly status: Status;
  readonly message: string;
}

const row = (status: Status, message: string): ErrorRow => ({ status, message: `etcdserver: ${message}` });

const invalid = (message: string): ErrorRow => row(Status.INVALID_ARGUMENT, message);
const precondition = (message: string): ErrorRow => row(Status.FAILED_PRECONDITION, message);
const unavailable = (message: string): ErrorRow => row(Status.UNAVAILABLE, message);

export const errorTable = {
  emptyKey: invalid('key is not provided'),
  keyNotFound: invalid('key not found'),
  valueProvided: invalid('value is provided'),
  leaseProvided: invalid('lease is provided'),
  tooManyOps: invalid('too many operations in txn request'),
  duplicateKey: invalid('duplicate key given in txn request'),
  invalidSortOption: invalid('invalid sort option'),
  invalidClientApiVersion: invalid('invalid client api version'),
  memberBadUrls: invalid('given member URLs are invalid'),
  requestTooLarge: invalid('request is too large'),
  userEmpty: invalid('user name is empty'),
  roleEmpty: invalid('role name is empty'),
  authFailed: invalid('authentication failed, invalid user ID or password'),
  permissionNotGiven: invalid('permission not given'),
  invalidAuthManagement: invalid('invalid auth management'),
  authOldRevision: invalid('revision of auth store is old'),
  wrongDowngradeVersionFormat: invalid('wrong downgrade target version format'),
  invalidDowngradeTargetVersion: invalid('invalid downgrade target version'),
  compacted: row(Status.OUT_OF_RANGE, 'mvcc: required revision has been compacted'),
  futureRevision: row(Status.OUT_OF_RANGE, 'mvcc: required revision is a future revision'),
  leaseTtlTooLarge: row(Status.OUT_OF_RANGE, 'too large lease TTL'),
  noSpace: row(Status.RESOURCE_EXHAUSTED, 'mvcc: database space exceeded'),
  /**
   * Not an etcd error: there, each member encodes the responses to its own clients, whatever their
   * size.
   */
  answerTooLarge: {
    status: Status.RESOURCE_EXHAUSTED,
    message: 'rollcall: the request was carried out, but its answer is too large to be sent',
  },
  /** Our own addition: etcd carries out such a transaction, however long that takes. */
  tooMuchWork: {
    status: Status.INVALID_ARGUMENT,
    message:
      'rollcall: the ranges of the transaction have too many keys together; split it, or read them outside of it',
  },
  tooManyRequests: row(Status.RESOURCE_EXHAUSTED, 'too many requests'),
  leaseNotFound: row(Status.NOT_FOUND, 'requested lease not found'),
  memberNotFound: row(Status.NOT_FOUND, 'member not found'),
  leaseExists: precondition('lease already exists'),
  memberExists: precondition('member ID already exist'),
  peerUrlsExist: precondition('Peer URLs already exists'),
  notEnoughStartedMembers: precondition('re-configuration failed due to not enough started members'),
  canOnlyPromoteLearner: precondition('can only promote a learner member'),
  learnerNotReady: precondition('can only promote a learner member which is in sync with leader'),
  tooManyLearners: precondition('too many learner members in cluster'),
  clusterIdMismatch: precondition('cluster ID mismatch'),
  rootUserNotExist: precondition('root user does not exist'),
  rootRoleNotExist: precondition('root user does not have root role'),
  userAlreadyExists: precondition('user name already exists'),
  userNotFound: precondition('user name not found'),
  roleAlreadyExists: precondition('role name already exists'),
  roleNotFound: precondition('role name not found'),
  roleNotGranted: precondition('role is not granted to the user'),
  permissionNotGranted: precondition('permission is not granted to the role'),
  authNotEnabled: precondition('authentication is not enabled'),
  notLeader: precondition('not leader'),
  notCapable: precondition('not capable'),
  notSupportedForLearner: precondition('rpc not supported for learner'),
  badLeaderTransferee: precondition('bad leader transferee'),
  clusterVersionUnavailable: precondition('cluster version not found during downgrade'),
  downgradeInProgress: precondition('cluster has a downgrade job in progress'),
  permissionDenied: row(Status.PERMISSION_DENIED, 'permission denied'),
  invalidAuthToken: row(Status.UNAUTHENTICATED, 'invalid auth token'),
  noLeader: unavailable('no leader'),
  leaderChanged: unavailable('leader changed'),
  stopped: unavailable('server stopped'),
  timeout: unavailable('request timed out'),
  timeoutDueToLeaderFail: unavailable('request timed out, possibly due to previous leader failure'),
  timeoutDueToConnectionLost: unavailable('request timed out, possibly due to connection lost'),
  timeoutWaitAppliedIndex: unavailable('request timed out, waiting for the applied index took too long'),
  unhealthy: unavailable('unhealthy cluster'),
  corrupt: row(Status.DATA_LOSS, 'corrupt cluster'),
  /**
   * Not an etcd error: a read-only proxy of etcd 3.3 answered writes with HTTP 501 and no text.
   * UNIMPLEMENTED is this status in JSON.
   */
  readonlyProxy: {
    status: Status.UNIMPLEMENTED,
    message: 'rollcall: this proxy is read-only (--proxy readonly); send writes to a member',
  },
  /** Not an etcd error: proxy/users-gate.ts. */
  portNotChosen: {
    status: Status.PERMISSION_DENIED,
    message:
      'rollcall: the cluster has no users, so this port would give you the rights of the certificate of its host; ' +
      'enable authentication, or start the host with --proxy-listen-addr to allow that',
  },
  /**
   * Not an etcd error: a proxy opened the stream of its client again, and the cluster refused the
   * token. UNAVAILABLE makes the client open another stream.
   */
  streamTokenEnded: {
    status: Status.UNAVAILABLE,
    message: 'rollcall proxy: the token of this stream is no longer valid',
  },
  watchCancelled: row(Status.CANCELLED, 'watch canceled'),
  requestCancelled: row(Status.CANCELLED, 'request canceled'),
} as const satisfies Record<string, ErrorRow>;

export type ErrorKey = keyof typeof errorTable;

/** Creates an error from the table. `cause` is only for the log. */
export function apiError(key: ErrorKey, cause?: unknown): ApiError {
  const { status, message } = errorTable[key];
  return new ApiError(status, message, cause === undefined ? undefined : { cause });
}

/** Whether `error` is this error of the table, even if it was received from another process. */
export function isApiError(error: unknown, key: ErrorKey): boolean {
  return error instanceof ApiError && error.message === errorTable[key].message;
}

/** Undefined if the call fails with one of these errors. */
export async function unless<T>(errors: readonly ErrorKey[], ask: () => T | Promise<T>): Promise<T | undefined> {
  try {
    return await ask();
  } catch (error) {
    if (errors.some((key) => isApiError(error, key))) return undefined;
    throw error;
  }
}

const keysByMessage: ReadonlyMap<string, ErrorKey> = new Map(
  Object.entries(errorTable).map(([key, { message }]) => [message, key as ErrorKey]),
);

/**
 * The table key of an error, so that it can be sent between members; undefined for any other error.
 */
export function errorKeyOf(error: Error): ErrorKey | undefined {
  return error instanceof ApiError ? keysByMessage.get(error.message) : undefined;
}

/** `context deadline exceeded` is Go's message, which etcd clients compare with. */
export function deadlineExceeded(): ApiError {
  return new ApiError(Status.DEADLINE_EXCEEDED, 'context deadline exceeded');
}

const httpStatuses: Readonly<Record<Status, number>> = {
  0: 200,
  1: 499,
  2: 500,
  3: 400,
  4: 504,
  5: 404,
  6: 409,
  7: 403,
  8: 429,
  9: 400,
  10: 409,
  11: 400,
  12: 501,
  13: 500,
  14: 503,
  15: 500,
  16: 401,
};

/** Maps a gRPC code to an HTTP status, as gRPC-gateway does. */
export function httpStatus(status: Status): number {
  return httpStatuses[status];
}

/** Whether the request or its answer exceeds a limit, so that a part of it may pass. */
export function isTooLarge(error: unknown): boolean {
  if (!(error instanceof ApiError)) return false;
  const codes = ['tooManyOps', 'requestTooLarge', 'answerTooLarge'] as const;
  // The last is gRPC's own limit, which has no code in etcd's table.
  return codes.some((code) => isApiError(error, code)) || error.message.includes('larger than max');
}
