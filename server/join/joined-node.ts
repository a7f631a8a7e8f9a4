// Puts together what a core node does because it has joined: the entrance for other machines, its
// upkeep, and its candidacy for the keeper.

import { serverFacts } from '../../common/client/server-facts.ts';
import { formatHostPort } from '../../common/config/host-port.ts';
import { JoinDelayed } from '../../common/join/join-routes.ts';
import { endpointUrl } from '../../common/join/machine-files.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { TaskOptions } from '../../common/runtime/task.ts';
import { Task } from '../../common/runtime/task.ts';
import type { ClientTls } from '../../common/tls/client-tls.ts';
import { joinedEndpoints } from '../../registry/model/join-records.ts';
import type { CoreNode } from '../node/core-node.ts';
import type { ServerConfig } from '../options/server-config.ts';
import { CoreAdmission } from './core-admission.ts';
import type { EnteredCluster } from './enter-cluster.ts';
import { openEntrance } from './entrance.ts';
import { admitHost, grantServices } from './host-admission.ts';
import type { HostConnections } from './host-connections.ts';
import { JoinStore } from './join-store.ts';
import { JoinView } from './join-view.ts';
import { startKeeperThread } from './keeper-thread.ts';
import { questionPauses, Upkeep } from './upkeep.ts';

const upkeepEveryMs = 250;
const usualRetry = { minMs: upkeepEveryMs, maxMs: 1_000 } as const;

const withoutLeader = 'it has no leader; if that lasts, see "When the majority is lost" in docs/recovery.md';

export interface JoinedNodeOptions extends EnteredCluster, RoleEnvironment {
  readonly node: CoreNode;
  readonly connections: HostConnections;
  /** With the certificate of this member. */
  readonly tls: ClientTls;
  readonly isConnected: (member: bigint) => boolean;
}

export interface JoinedNode {
  /** For clients without a certificate. */
  readonly routes: Routes;
  /** Resolves when this node votes, and others can join through it. */
  readonly ready: Promise<void>;
  /** Resolves with the reason if this node cannot be part of its cluster. */
  readonly failed: Promise<Error>;
  close(): Promise<void>;
}

export function openJoinedNode(options: JoinedNodeOptions): JoinedNode {
  const { config, connections, files, identity, node, tls } = options;
  const [store, view] = [new JoinStore(node.service), new JoinView()];
  connections.store = store;
  const parts = {
    ...options,
    store,
    view,
    foreignPrefixes: config.foreignLayouts.map(({ prefix }) => prefix),
    learnersMax: config.node.learnersMax,
    endpoints: () => joinedEndpoints(node.membership.members, (id) => view.coreOf(id) !== undefined),
    responds: async (url: string) => (await serverFacts(url, tls)).clockMs !== undefined,
  };
  const [upkeep, cores] = [new Upkeep(parts), new CoreAdmission(parts)];
  const entrance = openEntrance({
    ...options,
    certificates: () => identity.state.authority.lineage.map(({ certificate }) => certificate),
    whyNotReady: () => (node.raft.leader === 0n ? withoutLeader : upkeep.isSettled ? undefined : 'it is starting'),
    host: async (request, key) => {
      if (request.secret !== undefined) awaitAllMembers(node, view);
      return admitHost(parts, request, key);
    },
    rights: (request, key) => grantServices(parts, request, key),
    core: (request, key) => cores.admit(request, key),
  });
  let keeper: ReturnType<typeof startKeeperThread> | undefined;
  let onReady = (): void => {};
  const ready = new Promise<void>((resolve) => {
    onReady = resolve;
  });
  let onFailure = (_error: Error): void => {};
  const failed = new Promise<Error>((resolve) => {
    onFailure = resolve;
  });
  const follow = async (): Promise<void> => {
    const conflict = await upkeep.authorityConflict();
    if (conflict !== undefined) return onFailure(new Error(conflict));
    if (loops.length === 0) return;
    const { memberId } = node.identity;
    if (node.membership.voters.includes(memberId)) view.follow(store.service, connections, options);
    // An operator has added this learner, and decides when it votes.
    else if (options.place === undefined && node.membership.learners.includes(memberId)) onReady();
    await upkeep.followCluster();
    if (!upkeep.isSettled || loops.length === 0) return;
    keeper ??= startKeeperThread(
      { name: `server on ${config.name}`, endpoint: ownUrl(config), files: files.paths() },
      options,
    );
    onReady();
  };
  // Each has a loop of its own, so that a slow cluster does not delay a certificate.
  const loops = [
    repeat('renew the certificates of this node', () => identity.renewIfDue(), options),
    repeat('get the CA from another core node', () => upkeep.fetchKeys(), options, questionPauses),
    repeat('keep the records of joined machines', follow, options),
  ];
  return {
    routes: entrance.routes,
    ready,
    failed,
    async close() {
      for (const loop of loops.splice(0)) void loop.stop();
      entrance.close();
      view.close();
      await keeper?.close();
    },
  };
}

/** A member that was set up by hand would not take the certificate of the host for its user. */
function awaitAllMembers({ membership }: CoreNode, view: JoinView): void {
  const missing = membership.members.find(({ id, isLearner }) => !isLearner && view.coreOf(id) === undefined);
  if (missing !== undefined) throw new JoinDelayed(`the core node "${missing.name}" must be started with --join first`);
}

function ownUrl({ listenClients }: ServerConfig): string {
  const { host, port } = listenClients.find(({ path }) => path === undefined)!;
  return endpointUrl(formatHostPort({ host: ['', '0.0.0.0', '::'].includes(host) ? 'localhost' : host, port }));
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
