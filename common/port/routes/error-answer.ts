// The JSON of a failed call: the body of grpc-gateway v2 (code, message, details) and its HTTP
// status. etcd 3.6 omits an empty `details`; we include it, as grpc-gateway does by default, so
// that clients can iterate over it unchecked. As in 3.6, there is no `error` text as in
// grpc-gateway v1 (etcd 3.4, 3.5).

import type { Logger } from '../../log.ts';
import { AssertionError } from '../../runtime/assert.ts';
import { messageOf } from '../../runtime/error-text.ts';
import { httpStatus } from '../../wire/api/errors.ts';
import { JsonError } from '../../wire/api/json.ts';
import { ApiError, Status } from '../../wire/api/status.ts';

export interface ErrorAnswer {
  readonly status: Status;
  readonly message: string;
  /** Usually the status that the gRPC code maps to. */
  readonly httpStatus: number;
}

/**
 * The response to send for `error`. An error that does not belong to the API is logged, because it
 * is our bug.
 */
export function errorAnswer(error: unknown, log: Logger, where: string): ErrorAnswer {
  if (error instanceof ApiError) return answer(error.status, error.message);
  if (error instanceof JsonError) return answer(Status.INVALID_ARGUMENT, error.message);
  if (error instanceof AssertionError) throw error;
  const message = messageOf(error);
  log.error('a call failed unexpectedly', { where, error: error instanceof Error ? error.stack : message });
  return answer(Status.UNKNOWN, message);
}

export function answer(status: Status, message: string, http: number = httpStatus(status)): ErrorAnswer {
  return { status, message, httpStatus: http };
}

/** The JSON object in the body of a failed call and in the `error` line of a stream. */
export function errorJson({ status, message }: ErrorAnswer): string {
  return `{"code":${status},"message":${JSON.stringify(message)},"details":[]}`;
}
