// Decides which errors of a watch or lease stream are worth another attempt. A member that is down,
// restarting or without a leader will recover; a refusal (wrong permission, malformed request)
// would only be repeated.

import { errorTable } from '../wire/api/errors.ts';
import { ApiError, Status } from '../wire/api/status.ts';

const lasting: ReadonlySet<Status> = new Set([
  Status.INVALID_ARGUMENT,
  Status.PERMISSION_DENIED,
  Status.UNAUTHENTICATED,
  Status.UNIMPLEMENTED,
  Status.FAILED_PRECONDITION,
]);

/** Whether opening the same stream again would fail in the same way. */
export function isLasting(error: Error | undefined): boolean {
  return error instanceof ApiError && lasting.has(error.status);
}

/**
 * The error that a watch's `cancel_reason` describes. Servers send the message alone, or Go's text
 * for the whole status (`rpc error: code = PermissionDenied desc = etcdserver: permission denied`).
 */
export function cancelReasonError(reason: string): ApiError {
  for (const row of Object.values(errorTable)) {
    if (reason.endsWith(row.message)) return new ApiError(row.status, row.message);
  }
  return new ApiError(Status.UNKNOWN, reason === '' ? 'watch cancelled by the server without a reason' : reason);
}

/**
 * The stream has worked, and the cluster does not accept its token any more. The next stream gets a
 * new one, so this is no trouble. UNAVAILABLE makes clients open another stream.
 */
export class TokenEnded extends ApiError {
  constructor(refusal: Error) {
    super(Status.UNAVAILABLE, `authenticating again: ${refusal.message}`, { cause: refusal });
  }
}
