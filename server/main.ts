// The server role: a core node with the real clock, disk and sockets. This file starts and stops
// them; open-store.ts opens the node's files, first-start.ts or join/ finds the cluster, and
// peer-links.ts connects to the other members.

import { openProvider } from '../access/sign-on/provider.ts';
import { exchange } from '../access/trust/join-exchange.ts';
import { remoteAccess } from '../access/trust/remote-access.ts';
import type { Logger } from '../common/log.ts';
import { registerLimitMetric } from '../common/metrics/limit-metrics.ts';
import { registerTaskMetrics } from '../common/metrics/task-metrics.ts';
import { keepForNext } from '../common/port/listener/kept-sockets.ts';
import type { HealthChecks } from '../common/port/operations/operations-routes.ts';
import { urlOf } from '../common/port/serve/client-port.ts';
import { warnOfExposure } from '../common/port/serve/exposure.ts';
import type { OperationsPort } from '../common/port/serve/operations-port.ts';
import { type ServedService, serveService } from '../common/port/serve/serve-service.ts';
import { addV2KeysRoutes } from '../common/port/v2-api/keys/v2-keys-routes.ts';
import { addV2MembersRoutes } from '../common/port/v2-api/v2-members-routes.ts';
import { collectGarbage } from '../common/runtime/process/collect-garbage.ts';
import type { RoleEnvironment, RunningRole } from '../common/runtime/role.ts';
import type { ServerTls } from '../common/tls/server-tls.ts';
import { apiVersion, productVersion } from '../common/version.ts';
import { apiError } from '../common/wire/api/errors.ts';
import { leftPortReach } from '../network/intentions/left-port-probe.ts';
import { LoginLanes } from './auth/login-lanes.ts';
import { passwordThread } from './auth/password-thread.ts';
import { bcryptCosts, Passwords } from './auth/passwords.ts';
import type { SigningKeys } from './auth/signed-tokens.ts';
import { readSigningKeys } from './auth/signing-keys.ts';
import { ignoredFlags } from './bootstrap/ignored-flags.ts';
import { serverNames, systemNames } from './bootstrap/node-names.ts';
import { openDashboardPort } from './dashboard/dashboard-port.ts';
import { type NodeDashboard, nodeDashboard } from './dashboard/node-dashboard.ts';
import { ClusterIsFull, planEnvironment, planFirstStart } from './first-start.ts';
import { forcedStart } from './forced-start.ts';
import { hadNotStarted } from './join/core-entry.ts';
import { type EnteredCluster, enterCluster } from './join/enter-cluster.ts';
import { HostConnections } from './join/host-connections.ts';
import { type JoinedNode, openJoinedNode } from './join/joined-node.ts';
import { type RunningMember, rejoining } from './join/rejoining.ts';
import { listenAddress, metricsAddress } from './listen-address.ts';
import { ServerMetrics } from './metrics/server-metrics.ts';
import { addV2StatsRoutes } from './metrics/v2-stats-routes.ts';
import { type CoreNode, openCoreNode } from './node/core-node.ts';
import { migrateRoles } from './node/migrate-roles.ts';
import { startSweep } from './node/start-sweep.ts';
import { openListenerTls, openPeerTls } from './node-tls.ts';
import { type OpenedAudit, openAuditLog } from './open-audit-log.ts';
import { type NodeFiles, openStore, startError } from './open-store.ts';
import { checkJoining, urlsAt, wantsToJoin, withOwnCertificates } from './options/joining.ts';
import { proxyModeConfig } from './options/proxy-mode-config.ts';
import { dataDirOf, type ServerConfig, serverConfig } from './options/server-config.ts';
import type { ServerValues } from './options/server-options.ts';
import { openPeerPort, type PeerPort, peerRoutes } from './peer/peer-port.ts';
import type { PeerTransport } from './peer/peer-transport.ts';
import { PeerLinks } from './peer-links.ts';
import { runsAsProxy } from './proxy-mode/choose-mode.ts';
import { proxyInstead } from './proxy-mode/proxy-instead.ts';

export { adaptSettings as adapt } from './options/adapt-settings.ts';
export { options } from './options/server-options.ts';

/** For `rollcall validate`: throws if the settings are invalid. Placeholders stand in for the files of a join. */
export function check(values: ServerValues): void {
  if (!wantsToJoin(values)) return void (values.proxy === 'off' ? serverConfig : proxyModeConfig)(values);
  checkJoining(values);
  const placed = { ...values, ...urlsAt(values.address || 'localhost', values) };
  serverConfig(withOwnCertificates(placed, { cacert: 'ca.pem', cert: 'cert.pem', key: 'key.pem' }, 'ca.pem'));
}

/**
 * How long calls in progress may continue after a stop was requested; longer than `CoreNode.settle`
 * takes with the default election timeout.
 */
const closeGraceMs = 5_000;
const versions = { etcdserver: apiVersion, etcdcluster: apiVersion, storage: apiVersion, rollcall: productVersion };

interface Setup {
  readonly config: ServerConfig;
  readonly tls: ServerTls | undefined;
  readonly signingKeys: SigningKeys | undefined;
  readonly environment: RoleEnvironment;
  readonly metrics: ServerMetrics;
  readonly audit: OpenedAudit;
  /** The identity and settings that `--init` or `--join` gave this node. Undefined if it was set up by hand. */
  readonly entered: EnteredCluster | undefined;
  /** The connections of joined hosts. Its `objection` refuses the certificate of a removed host. */
  readonly connections: HostConnections;
}

/** Rejects with `ProxyInstead` if this node should run as a proxy. */
export async function start(values: ServerValues, environment: RoleEnvironment): Promise<RunningRole> {
  const mayFallBack = values.discovery !== '' && values.discoveryFallback === 'proxy';
  if (wantsToJoin(values)) checkJoining(values);
  if (await runsAsProxy({ ...values, dataDir: dataDirOf(values), mayFallBack })) {
    throw await proxyInstead(proxyModeConfig(values), environment);
  }
  return rejoining((lostId) => startMember(values, environment, lostId));
}

/** `lostId` is the id that this node has had if the cluster removed it before it had started. It then joins again. */
async function startMember(
  values: ServerValues,
  environment: RoleEnvironment,
  lostId: string | undefined,
): Promise<RunningMember> {
  const entered = await enterCluster(values, { ...environment, exchange }, lostId).catch((error) =>
    Promise.reject(startError(error)),
  );
  const config = entered?.config ?? serverConfig(values);
  const connections = new HostConnections();
  const signingKeys = config.authToken.kind === 'jwt' ? readSigningKeys(config.authToken) : undefined;
  const tls = await openListenerTls(config.clientTls, environment, entered && connections.objection);
  const metrics = new ServerMetrics(environment.clock);
  registerTaskMetrics(metrics.registry, environment);
  registerLimitMetric(metrics.registry, { ...environment, namesHolders: true });
  let files: NodeFiles | undefined;
  let audit: OpenedAudit | undefined;
  try {
    audit = await openAuditLog(config, environment, metrics);
    files = await openStore(config, metrics);
    return await startNode({ config, tls, signingKeys, environment, metrics, audit, entered, connections }, files);
  } catch (error) {
    metrics.stop();
    await entered?.identity.files.close();
    await audit?.close();
    await files?.forNode.store.close();
    if (error instanceof ClusterIsFull) {
      throw await proxyInstead(proxyModeConfig(values), environment, error.peerUrls);
    }
    throw startError(error);
  }
}

async function startNode(setup: Setup, files: NodeFiles): Promise<RunningMember> {
  const { config, connections, entered, environment, metrics } = setup;
  const { clock, random, log } = environment;
  const names = config.srvResolver === '' ? systemNames() : await serverNames(config.srvResolver);
  const peerTls = await openPeerTls(config.peerTls, names, environment);
  const links = new PeerLinks({ config, names, tls: peerTls.dialer, environment, metrics });
  const peerPort = {
    addresses: config.listenPeers.map((url) => listenAddress(url, peerTls.listener, environment)),
    whyNoMember: peerTls.whyNoMember,
    versions: () => versions,
    clock,
    log,
  };
  const forcing = config.forceNewCluster
    ? forcedStart(files.forceMark, peerPort, planEnvironment(config, names, environment, peerTls.dialer))
    : undefined;
  let isFirstStart = false;
  const node = await openCoreNode({
    ...config.node,
    ...files.forNode,
    ...links.forNode,
    logDisk: await files.openLogDisk(),
    passwords: new Passwords(passwordThread(), bcryptCost(config.bcryptCost, log)),
    signingKeys: setup.signingKeys,
    audit: setup.audit.forNode,
    limitList: environment.limitList,
    clock,
    random,
    log,
    bootstrap: {
      name: config.name,
      clusterToken: config.bootstrap.clusterToken,
      forceNewCluster: forcing,
      plan: async () => {
        isFirstStart = true;
        return entered?.place ?? planFirstStart(config, names, environment, peerTls.dialer);
      },
    },
  });
  await collectGarbage();
  metrics.observe(node, config.node.quotaBytes);
  await files.removeOldStores();
  let transport: PeerTransport | undefined;
  let served: ServedService | undefined;
  const lanes = new LoginLanes(environment);
  const dashboard = nodeDashboard(
    node,
    {
      name: config.name,
      needsCertificate: () => config.node.clientCertAuth && joined?.guests.isOpen !== true,
      foreignLayouts: config.foreignLayouts,
      lanes,
      audit: setup.audit.forNode,
      sessionTtlMs: config.dashboard.sessionTtlMs,
      codeWriter: () => joined?.loginCode,
      openProvider,
      access: (record) => remoteAccess(record, { directory: '', readFile: () => '' }),
    },
    environment,
  );
  const isConnected = (member: bigint): boolean => links.forNode.connectedSince(member) !== undefined;
  // What only a node of a joined cluster runs: the routes for joining, the CA and the keeper.
  const joined: JoinedNode | undefined =
    entered &&
    openJoinedNode({
      ...entered,
      ...environment,
      exchange,
      probeLeftPort: leftPortReach,
      node,
      connections,
      lanes,
      isConnected,
      tls: peerTls.dialer,
      metrics: metrics.registry,
    });
  let peers: PeerPort | undefined;
  let pages: OperationsPort | undefined;
  const unfollow = peerTls.dialer.follow(environment);
  try {
    await files.forceMark.set(config.forceNewCluster);
    transport = links.connect(node);
    served = await serveClients(setup, { node, transport, dashboard, joined });
    pages = await openDashboardPort(dashboard, setup, environment);
    const { clusterId } = node.identity;
    peers = await openPeerPort({ ...peerPort, clusterId, transport, members: () => node.membership.members });
  } catch (error) {
    await joined?.close();
    dashboard.close();
    await pages?.close();
    await served?.close(0);
    transport?.close();
    await peers?.close();
    unfollow();
    await node.stop();
    throw error;
  }
  if (!isFirstStart && forcing === undefined) warnOfIgnoredFlags(setup, node, files.walPath);
  const { hasUsers } = node;
  warnOfExposure(
    [
      ...served.addresses.map((address) => ({ address, hasUsers, allows: 'read and change everything' })),
      ...pages.addresses.map((address) => ({ address, hasUsers, allows: 'read everything' })),
      ...peers.addresses.map((address) => ({ address, allows: 'act as a member' })),
    ],
    log,
  );
  return running(setup, { node, transport, served, pages, peers, dashboard, joined, unfollow });
}

/** As in etcd, an impossible cost is replaced by the default. */
function bcryptCost(cost: number, log: Logger): number {
  const { min, max, default: usual } = bcryptCosts;
  if (cost >= min && cost <= max) return cost;
  log.warn(`--bcrypt-cost: ${cost} is not between ${min} and ${max}, using ${usual}`);
  return usual;
}

interface Parts {
  readonly node: CoreNode;
  readonly transport: PeerTransport;
  readonly served: ServedService;
  readonly pages: OperationsPort;
  readonly peers: PeerPort;
  readonly dashboard: NodeDashboard;
  readonly joined: JoinedNode | undefined;
  /** Ends the reloading of certificates for other members. */
  readonly unfollow: () => void;
}

function running(
  { config, entered, environment, metrics, audit }: Setup,
  { node, transport, served, pages, peers, dashboard, joined, unfollow }: Parts,
): RunningMember {
  const sweep = startSweep(node, environment);
  const migration = migrateRoles(node, environment);
  const stop = async (): Promise<void> => {
    sweep.close();
    void migration.stop();
    await joined?.close();
    await node.handOver();
    // A single member leaves its listening sockets with systemd, so clients wait for its next process.
    if (node.membership.members.length === 1) await keepForNext();
    dashboard.close();
    // Clients get the answers of calls in progress, and learn at the end of their streams that the
    // server stops.
    const closed = served.close(closeGraceMs);
    await node.settle(() => served.refuseCalls());
    served.endEndless();
    await Promise.all([node.stop(), closed, pages.close()]);
    transport.close();
    await peers.close();
    unfollow();
    await node.backing.close();
    await audit.close();
    metrics.stop();
  };
  let stopping: Promise<void> | undefined;
  return {
    addresses: [
      ...served.addresses.map((address) => `clients ${urlOf(address)}`),
      ...peers.addresses.map((address) => `peers ${urlOf(address)}`),
      ...served.metricsAddresses.map((address) => `metrics ${urlOf(address)}`),
      ...pages.addresses.map((address) => `dashboard ${urlOf(address)}`),
    ],
    routes: {
      '--listen-client-urls': served.routes,
      ...(joined === undefined ? {} : { '--init': joined.routes.declarations }),
      '--listen-metrics-urls': served.metricsRoutes,
      '--listen-dashboard-urls': pages.routes,
      '--listen-peer-urls': peerRoutes,
    },
    readiness: {
      reached: node.joined.then(() => joined?.ready),
      waitsFor:
        entered?.place === undefined
          ? 'a leader, which takes a majority of the members'
          : `the leader, which must reach this node at ${config.advertisePeerUrls.join()}`,
    },
    failed: joined === undefined ? node.failed : Promise.race([node.failed, joined.failed]),
    lostId: () =>
      entered && hadNotStarted(node, entered.identity.state) ? node.identity.memberId.toString(16) : undefined,
    stop: () => {
      stopping ??= stop();
      return stopping;
    },
  };
}

function serveClients(
  { config, tls, environment, metrics }: Setup,
  { node, transport, dashboard, joined }: Pick<Parts, 'node' | 'transport' | 'dashboard' | 'joined'>,
): Promise<ServedService> {
  const { clock, log } = environment;
  const { service, membership } = node;
  return serveService({
    service,
    listen: config.listenClients.map((url) => listenAddress(url, tls, environment)),
    option: '--listen-client-urls',
    mayBeInstance: true,
    clock,
    log,
    health: healthOf(node),
    versions: () => versions,
    metrics: metrics.registry,
    callTimes: config.callTimes,
    listenMetrics: config.listenMetrics.map((url) => metricsAddress(url, tls)),
    maxRequestBytes: config.node.requestBytesMax,
    ...(config.concurrentStreamsMax === undefined ? {} : { concurrentStreamsMax: config.concurrentStreamsMax }),
    connectionsMax: config.connectionsMax,
    onInputWait: (waitedMs) => node.inputWaited(waitedMs),
    limitList: environment.limitList,
    ...config.browsers,
    guards: dashboard.guards,
    entranceRoutes: joined?.routes,
    forGuests: joined && { guests: joined.guests, openRoutes: [joined.routes, dashboard.routes] },
    routes: (router, stats) => {
      dashboard.addRoutes(router);
      addV2KeysRoutes(router, { ...environment, service });
      addV2MembersRoutes(router, { service, isRemoved: (id) => membership.isRemoved(id), clock, log });
      const { traffic } = metrics;
      addV2StatsRoutes(router, { node, name: config.name, traffic, peers: () => transport.status(), stats, clock });
    },
  });
}

function warnOfIgnoredFlags({ config, environment }: Setup, node: CoreNode, walPath: string): void {
  const { dataDir, bootstrap, givenFlags } = config;
  const stored = { dataDir, walPath, memberId: node.identity.memberId, members: node.membership.members };
  for (const warning of ignoredFlags(bootstrap, givenFlags, stored)) environment.log.warn(warning);
}

function healthOf(node: CoreNode): HealthChecks {
  return {
    alarms: () => node.alarms.list().map(({ alarm }) => (alarm === 1 ? 'NOSPACE' : 'CORRUPT')),
    hasLeader: () => node.raft.workingLeader !== 0n,
    isLearner: () => node.membership.learners.includes(node.identity.memberId),
    read: async (serializable) => {
      // What a read needs, except for the permission to read something.
      if (!serializable) await node.replica.linearize();
      if (node.alarms.corrupt) throw apiError('corrupt');
    },
  };
}
