// Puts together what a core node does because it has joined, without any socket or thread: its entrance,
// its upkeep and its links. joined-node.ts adds the rest; the simulator runs this part as it is.

import { rootName } from '../../access/etcd-roles/wanted-access.ts';
import { JoinStore } from '../../access/join/join-store.ts';
import type { JoinEnvironment } from '../../access/trust/join-exchange.ts';
import { joinedEndpoints } from '../../access/trust/join-records.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Mirror } from '../../common/client/watch/mirror.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task, type TaskOptions } from '../../common/runtime/tasks/task.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { decorated, withCaller } from '../../common/wire/api/decorated-service.ts';
import { authorityRecord, coreRecords, expulsionRecord } from '../../registry/records/access/join-records.ts';
import type { CoreNode } from '../node/core-node.ts';
import { joinPeer } from '../service/fleet-calls.ts';
import type { CoreParts } from './core-admission.ts';
import { Entrance, type EntranceParts } from './entrance.ts';
import type { HostConnections } from './host-connections.ts';
import { updateRoles } from './host-role.ts';
import { JoinView } from './join-view.ts';
import { linkRounds, linksEveryMs } from './links.ts';
import { RoleSweeps } from './role-sweeps.ts';
import { questionPauses, Upkeep, type UpkeepParts } from './upkeep.ts';

const upkeepEveryMs = 250;
/** The leader looks at every host in each pass. */
const upkeepPerHostMs = 0.1;
/** The view has usually seen the last steps by then. */
const hurriedMs = 20;
const usualRetry = { minMs: upkeepEveryMs, maxMs: 1_000 } as const;

export interface CoreDutiesOptions
  extends JoinEnvironment,
    Pick<UpkeepParts, 'identity' | 'firstTokens' | 'certificateLifeMs' | 'given' | 'foreignPrefixes'>,
    Pick<EntranceParts, 'logins'>,
    Pick<CoreParts, 'learnersMax' | 'isConnected' | 'responds'> {
  readonly node: CoreNode;
  readonly connections: HostConnections;
  /** Is called again and again once the node votes and agrees with its cluster. */
  readonly onSettled: () => void;
  readonly onRecords: () => void;
  /** This node cannot be part of its cluster. */
  readonly onFailure: (error: Error) => void;
}

export interface CoreDuties {
  readonly entrance: Entrance;
  readonly view: JoinView;
  readonly store: JoinStore;
  close(): Promise<void>;
}

export function openCoreDuties(options: CoreDutiesOptions): CoreDuties {
  const { connections, identity, log, node } = options;
  const service = decorated(node.service, {
    unary: (handler) => async (request, call) => handler(request, asRoot(call)),
    stream: (open) => (call, out) => open(asRoot(call), out),
  });
  const store = new JoinStore(service, () => outgoingCall({ peer: joinPeer }), log);
  const view = new JoinView();
  connections.store = store;
  const endpoints = () => joinedEndpoints(node.membership.members, (id) => view.records.coreOf(id) !== undefined);
  const parts = { ...options, store, view, endpoints, onLargeRole: (name: string): void => sweeps.note(name) };
  const sweeps: RoleSweeps = new RoleSweeps(parts);
  const upkeep = new Upkeep(parts);
  let hostKeys: Mirror | undefined;
  /** The hosts that had joined when this node started, perhaps under an older release. */
  let outdated: Set<string> | undefined;
  const roles = new Task(options, {
    name: 'update the roles of hosts',
    isPatient: true,
    run: () => updateRoles(parts, outdated!),
  });
  const onRecords = (keys: readonly string[] | undefined): void => {
    if (
      keys?.some(
        (key) => key === expulsionRecord.key() || key === authorityRecord.key() || key.startsWith(coreRecords.prefix),
      )
    )
      links.hurry();
    options.onRecords();
  };
  const follow = async (): Promise<number | undefined> => {
    const conflict = await upkeep.authorityConflict();
    if (conflict !== undefined) return void options.onFailure(new Error(conflict));
    if (links.isStopped) return undefined;
    if (node.membership.voters.includes(node.identity.memberId)) {
      hostKeys ??= connections.follow(service, options);
      view.follow(service, options, onRecords);
    }
    const hasMore = await upkeep.pass();
    if (upkeep.isSettled && !links.isStopped) options.onSettled();
    if (upkeep.isSettled && outdated === undefined) {
      outdated = new Set(view.records.hosts.keys());
      if (outdated.size > 0) roles.want();
    }
    return hasMore ? hurriedMs : Math.max(upkeepEveryMs, view.records.hosts.size * upkeepPerHostMs);
  };
  const renewLinks = linkRounds(parts);
  const tendLinks = async (): Promise<number> => {
    if (node.raft.role === 'leader' && view.isLive) await renewLinks();
    return linksEveryMs;
  };
  // Each has a loop of its own, so that a slow cluster does not delay a certificate. Links keep their pace after a
  // failure: the next answer may be the only one that names the successors of a core node.
  const links = repeat('renew the links to other datacenters', tendLinks, options, {
    minMs: linksEveryMs,
    maxMs: linksEveryMs,
  });
  const loops = [
    links,
    roles,
    connections.handMade.startNoting(parts),
    repeat('renew the certificates of this node', () => identity.renewIfDue(), options),
    repeat('get the CA from another core node', () => upkeep.fetchKeys(), options, questionPauses),
    repeat('keep the records of joined machines', follow, options),
  ];
  return {
    entrance: new Entrance({ ...parts, isSettled: () => upkeep.isSettled }),
    view,
    store,
    close() {
      for (const loop of loops) void loop.stop();
      outdated?.clear();
      sweeps.close();
      view.close();
      hostKeys?.close();
      return identity.files.close();
    },
  };
}

/** An election makes steps fail for a moment, which is not worth a line in the log. */
function repeat(
  name: string,
  step: () => Promise<unknown>,
  environment: RoleEnvironment,
  retry: Required<TaskOptions>['retry'] = usualRetry,
): Task {
  const task = new Task(environment, {
    name,
    retry,
    isPatient: true,
    run: () => step().then((pauseMs) => pauseMs ?? upkeepEveryMs),
  });
  task.want(upkeepEveryMs);
  return task;
}

function asRoot(call: Call): Call {
  return withCaller(call, { certificateName: rootName });
}
