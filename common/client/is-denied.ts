// With authentication, members refuse some calls to users who are not root, and all to nobody. etcd
// 3.6 does so with `status`. Such an answer proves that the member works.

import { ApiError, Status } from '../wire/api/status.ts';

const refusals: ReadonlySet<Status> = new Set([
  Status.PERMISSION_DENIED,
  Status.UNAUTHENTICATED,
  // etcd: the user name is empty.
  Status.INVALID_ARGUMENT,
]);

export function isDenied(error: unknown): boolean {
  return error instanceof ApiError && refusals.has(error.status);
}
