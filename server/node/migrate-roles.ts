// Once for each release, the leader gives the roles that Rollcall has made the permissions that they now need. What an
// operator revokes afterwards stays revoked. A backup of an earlier release lacks the mark, so a restore repeats this.

import { takeStep } from '../../access/etcd-roles/change-access.ts';
import { isOwnRole, lackingGrants } from '../../access/etcd-roles/complete-roles.ts';
import { rootName } from '../../access/etcd-roles/wanted-access.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { productVersion } from '../../common/version.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { unless } from '../../common/wire/api/errors.ts';
import { migrationRecord } from '../../registry/records/access/migration-record.ts';
import type { CoreNode } from './core-node.ts';

const lookEveryMs = 1_000;

export function migrateRoles(node: Pick<CoreNode, 'raft' | 'service' | 'users'>, environment: TaskEnvironment): Task {
  const { service } = node;
  const call = (): Call => Object.assign(outgoingCall({ peer: 'migration' }), { localUser: rootName });
  const run = async (): Promise<number | undefined> => {
    // A cluster that only serves as an etcd gets no key of ours.
    if (node.raft.role !== 'leader' || !node.users.roleNames().some(isOwnRole)) return lookEveryMs;
    if ((await migrationRecord.get({ service, call }, ''))?.record.release === productVersion) return undefined;
    const steps = await lackingGrants(service, call);
    for (const step of steps) await unless(['roleNotFound'], () => takeStep(service, step, call()));
    await migrationRecord.put({ service, call }, '', { release: productVersion });
    if (steps.length > 0)
      environment.log.info('gave the roles the permissions of this release', { added: steps.length });
    return undefined;
  };
  const task = new Task(environment, { name: 'give the roles new permissions', isPatient: true, run });
  task.want(lookEveryMs);
  return task;
}
