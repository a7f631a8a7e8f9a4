// Lets a core node remove expired earlier values while it leads, by ordinary calls as root.

import { rootName } from '../../access/etcd-roles/wanted-access.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Task, TaskEnvironment } from '../../common/runtime/task.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { sweepOnCore } from '../../registry/kv/kept-sweep.ts';
import type { CoreNode } from './core-node.ts';

export function startSweep(node: CoreNode, environment: TaskEnvironment): Task {
  const call = (): Call => Object.assign(outgoingCall({ peer: 'sweep' }), { localUser: rootName });
  return sweepOnCore({ service: node.service, call }, () => node.raft.role === 'leader', environment);
}
