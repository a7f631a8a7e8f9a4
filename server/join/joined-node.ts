// Gives the duties of a core node that has joined (core-duties.ts) their sockets and threads: the join
// routes, the guests, the probes of removed hosts, and the candidacy for the keeper.

import type { TLSSocket } from 'node:tls';
import type { JoinStore } from '../../access/join/join-store.ts';
import { dropLeftEndpoints, leftEndpointsEveryMs, type Silences } from '../../access/join/left-endpoints.ts';
import type { JoinEnvironment } from '../../access/trust/join-exchange.ts';
import { joinedEndpoints } from '../../access/trust/join-records.ts';
import { joinPaths } from '../../access/trust/join-routes.ts';
import { formatToken } from '../../access/trust/join-token.ts';
import { endpointUrl } from '../../access/trust/machine-files.ts';
import { serverFacts } from '../../common/client/server-facts.ts';
import { formatHostPort } from '../../common/config/host-port.ts';
import { plainAddress } from '../../common/host/address-octets.ts';
import { hostNetwork } from '../../common/host/host-network.ts';
import type { MetricsRegistry } from '../../common/metrics/metrics.ts';
import { type BodyProblem, BodyReader } from '../../common/port/gateway/request-body.ts';
import { Routes } from '../../common/port/routes/routes.ts';
import { smallBodyBytesMax } from '../../common/port/serve/small-sides.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import type { ClientTls } from '../../common/tls/client-tls.ts';
import type { leftPortReach } from '../../network/intentions/left-port-probe.ts';
import { registerHealthMetrics } from '../../registry/health-counter.ts';
import { passwordsRecord } from '../../registry/records/access/join-records.ts';
import { registerVacancyMetric } from '../../registry/usage/vacancy-metric.ts';
import type { LoginLanes } from '../auth/login-lanes.ts';
import type { CoreNode } from '../node/core-node.ts';
import type { ServerConfig } from '../options/server-config.ts';
import { openCoreDuties } from './core-duties.ts';
import { asCoreNode } from './core-probe.ts';
import type { EnteredCluster } from './enter-cluster.ts';
import { type Entrance, machinePaths } from './entrance.ts';
import { GuestAccess } from './guest-access.ts';
import type { HostConnections } from './host-connections.ts';
import { startKeeperThread } from './keeper-thread.ts';
import { Logins } from './logins.ts';
import { offerToOwnHost } from './own-host.ts';

export interface JoinedNodeOptions extends EnteredCluster, JoinEnvironment {
  readonly probeLeftPort: typeof leftPortReach;
  readonly node: CoreNode;
  readonly connections: HostConnections;
  readonly lanes: LoginLanes;
  /** With the certificate of this member. */
  readonly tls: ClientTls;
  readonly metrics: MetricsRegistry;
  readonly isConnected: (member: bigint) => boolean;
}

export interface JoinedNode {
  /** For clients without a certificate. */
  readonly routes: Routes;
  readonly guests: GuestAccess;
  /** The text for `rollcall login` that has this secret. */
  readonly loginCode: (secret: string) => string;
  /** Resolves when this node votes, and others can join through it. */
  readonly ready: Promise<void>;
  /** Resolves with the reason if this node cannot be part of its cluster. */
  readonly failed: Promise<Error>;
  close(): Promise<void>;
}

export function openJoinedNode(options: JoinedNodeOptions): JoinedNode {
  const { clock, config, given, identity, node, place, tls } = options;
  let keeper: ReturnType<typeof startKeeperThread> | undefined;
  registerVacancyMetric(options.metrics, () => Array.from({ length: keeper?.vacantServices() ?? 0 }, () => ''));
  registerHealthMetrics(options.metrics, () => keeper?.healthCounts());
  let onReady = (): void => {};
  const ready = new Promise<void>((resolve) => {
    onReady = resolve;
  });
  let onFailure = (_error: Error): void => {};
  const failed = new Promise<Error>((resolve) => {
    onFailure = resolve;
  });
  const advertisedUrl = config.advertisePeerUrls[0]!;
  const foreignPrefixes = config.foreignLayouts.map(({ prefix }) => prefix);
  const endpoints = (): string[] =>
    joinedEndpoints(node.membership.members, (id) => duties.view.records.coreOf(id) !== undefined);
  // From the store, which has it also while there is no majority.
  const acceptsPasswords = (): boolean =>
    !given.clientCertAuth && node.store.keys.get(passwordsRecord.key())?.live === true;
  const connections = options.connections.logins;
  const logins = new Logins({ ...options, acceptsPasswords, connections, endpoints, foreignPrefixes });
  const duties = openCoreDuties({
    ...options,
    foreignPrefixes,
    logins,
    learnersMax: config.node.learnersMax,
    responds: async (url) => (await serverFacts(url, tls)).clockMs !== undefined,
    onSettled() {
      if (keeper !== undefined) return;
      const files = identity.files.paths();
      const name = `server on ${config.name}`;
      keeper = startKeeperThread({ name, endpoint: ownUrl(config), advertisedUrl, files }, options);
      void offerToken(options, duties.store).then(onReady);
    },
    onRecords() {
      guests.changed();
      logins.review();
    },
    onFailure,
  });
  const reach = asCoreNode(options.probeLeftPort, { advertisedUrl, clock, network: hostNetwork });
  let silences: Silences = new Map();
  const leftPlaces = new Task(options, {
    name: 'test the guarded ports of removed hosts',
    isPatient: true,
    async run() {
      const { store, view } = duties;
      const isRemoved = (name: string): boolean => view.records.removals.has(name) && !view.records.hosts.has(name);
      const facts = { isRemoved, log: options.log, nowMs: clock.monotonicMs(), reach };
      silences = node.raft.role === 'leader' ? await dropLeftEndpoints(store, silences, facts) : new Map();
      return leftEndpointsEveryMs;
    },
  });
  leftPlaces.want(leftEndpointsEveryMs);
  // An operator has added this learner, and decides when it votes.
  void node.joined.then(
    () => place === undefined && node.membership.learners.includes(node.identity.memberId) && onReady(),
  );
  const guests = new GuestAccess(node, options.lanes, acceptsPasswords);
  const bodies = new BodyReader(clock, smallBodyBytesMax);
  return {
    routes: joinRoutes(duties.entrance, bodies),
    guests,
    loginCode(secret) {
      const [{ cluster }, authority] = [identity.state.authority, identity.signer.digest];
      return formatToken({ kind: 'host', isLogin: true, cluster, authority, secret, endpoints: endpoints() });
    },
    ready,
    failed,
    async close() {
      bodies.close();
      logins.close();
      void leftPlaces.stop();
      await duties.close();
      await keeper?.close();
    },
  };
}

/** Never rejects: the core node works without its host. */
async function offerToken(
  { clock, endpoint, given, identity, log }: JoinedNodeOptions,
  store: JoinStore,
): Promise<void> {
  const { ownHostToken: path } = given;
  if (path === '' || identity.state.ownHost === undefined) return;
  await offerToOwnHost({ endpoint, identity, path, store, nowMs: clock.wallMs() }).catch((error: unknown) =>
    log.warn('cannot give the host of this machine a token; it needs one in ROLLCALL_HOST_JOIN', {
      reason: messageOf(error),
    }),
  );
}

function joinRoutes(entrance: Entrance, bodies: BodyReader): Routes {
  // The entrance judges the key.
  const routes = new Routes({ machine: (_, proceed) => proceed() });
  routes.get(joinPaths.authorities, 'public', (context) => {
    context.body = entrance.authorities();
  });
  for (const path of machinePaths) {
    routes.post(path, 'machine', async (context) => {
      const socket = context.req.socket as Partial<TLSSocket>;
      const caller = {
        publicKey: socket.getPeerX509Certificate?.()?.publicKey,
        from: plainAddress(socket.remoteAddress ?? ''),
      };
      const text = await new Promise<Buffer | BodyProblem>((resolve) => bodies.read(context.req, resolve));
      const { status, body } = await entrance.reply(
        path,
        typeof text === 'string' ? undefined : objectIn(text),
        caller,
      );
      Object.assign(context, { status, body });
    });
  }
  return routes;
}

function ownUrl({ listenClients }: ServerConfig): string {
  const { host, port } = listenClients.find(({ path }) => path === undefined)!;
  return endpointUrl(formatHostPort({ host: ['', '0.0.0.0', '::'].includes(host) ? 'localhost' : host, port }));
}
