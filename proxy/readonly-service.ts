// A read-only view of a service (etcd's `--proxy readonly`): reads and watches pass, and every call
// that changes the cluster is refused before it is sent. Logging in is not a change: without it,
// nobody could read from a cluster that has users.

import { isRead } from '../common/client/calls/retry-policy.ts';
import { failedStream } from '../common/wire/api/call.ts';
import { decorated } from '../common/wire/api/decorated-service.ts';
import { apiError } from '../common/wire/api/errors.ts';
import {
  DowngradeRequestDowngradeAction as DowngradeAction,
  type DowngradeRequest,
} from '../common/wire/api/generated/messages.ts';
import type { MethodName, Service } from '../common/wire/api/generated/service.ts';

type Rule = 'passes' | 'refused' | ((request: unknown) => boolean);

/** Complete, so that a new call needs a decision. */
const rules: Readonly<Record<MethodName, Rule>> = {
  range: 'passes',
  rangeStream: 'passes',
  put: 'refused',
  deleteRange: 'refused',
  txn: (request) => isRead('txn', request),
  compact: 'refused',
  watch: 'passes',
  leaseGrant: 'refused',
  leaseRevoke: 'refused',
  leaseKeepAlive: 'refused',
  leaseTimeToLive: 'passes',
  leaseLeases: 'passes',
  campaign: 'refused',
  proclaim: 'refused',
  leader: 'passes',
  observe: 'passes',
  resign: 'refused',
  lock: 'refused',
  unlock: 'refused',
  memberAdd: 'refused',
  memberRemove: 'refused',
  memberUpdate: 'refused',
  memberList: 'passes',
  memberPromote: 'refused',
  alarm: (request) => isRead('alarm', request),
  status: 'passes',
  defragment: 'refused',
  hash: 'passes',
  hashKv: 'passes',
  snapshot: 'passes',
  moveLeader: 'refused',
  downgrade: (request) => (request as DowngradeRequest).action === DowngradeAction.VALIDATE,
  authEnable: 'refused',
  authDisable: 'refused',
  authStatus: 'passes',
  authenticate: 'passes',
  userAdd: 'refused',
  userGet: 'passes',
  userList: 'passes',
  userDelete: 'refused',
  userChangePassword: 'refused',
  userGrantRole: 'refused',
  userRevokeRole: 'refused',
  roleAdd: 'refused',
  roleGet: 'passes',
  roleList: 'passes',
  roleDelete: 'refused',
  roleGrantPermission: 'refused',
  roleRevokePermission: 'refused',
};

export function readonlyService(service: Service): Service {
  return decorated(service, {
    unary(call, name) {
      const rule = rules[name];
      if (typeof rule === 'string') return rule === 'passes' ? call : refuse;
      return (request, context) => (rule(request) ? call(request, context) : refuse());
    },
    stream: (open, name) =>
      rules[name] === 'passes' ? open : (_call, out) => failedStream(out, apiError('readonlyProxy')),
  });
}

async function refuse(): Promise<never> {
  throw apiError('readonlyProxy');
}
