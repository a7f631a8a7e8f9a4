// Lets a core node delete the keys that have ended while it leads, by ordinary calls as root.

import { rootName } from '../../access/etcd-roles/wanted-access.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { Sweep } from '../../registry/sweep/sweep.ts';
import type { CoreNode } from './core-node.ts';

export function startSweep(node: CoreNode, environment: TaskEnvironment): Sweep {
  const call = (): Call => Object.assign(outgoingCall({ peer: 'sweep' }), { localUser: rootName });
  const isInCharge = (): boolean => node.raft.role === 'leader';
  return new Sweep({ ...environment, service: node.service, call, role: 'core', isInCharge });
}
