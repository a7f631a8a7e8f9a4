// Composition root of `rollcall agent`. It creates the components in an order that makes a failed
// start harmless: everything that can fail comes before the first write to the cluster. The cluster
// need not be reachable: the agent serves its API, checks its services, and registers them once the
// cluster is available.

import { hostname } from 'node:os';
import { MachineMemory } from '../access/clones/machine-memory.ts';
import type { JoinedAccess } from '../access/join/joined-host.ts';
import { fetchKeys } from '../access/login/fetch-keys.ts';
import { OpenSockets } from '../common/client/endpoints/open-sockets.ts';
import { chosenAddress, followHostAddress } from '../common/client/host-address.ts';
import type { Pace } from '../common/client/pace.ts';
import { serverFacts } from '../common/client/server-facts.ts';
import { isLoopback } from '../common/config/host-port.ts';
import { hardwareAddresses, hostNetwork } from '../common/host/host-network.ts';
import { lookUpHost } from '../common/host/look-up-host.ts';
import { systemAddresses } from '../common/host/system-lookup.ts';
import { socketsSeenBy } from '../common/linux/sockets.ts';
import { shutdownProbe } from '../common/linux/systemd.ts';
import { ownCertificateEndMs } from '../common/metrics/certificate-metrics.ts';
import { memoryInUse } from '../common/metrics/process-metrics.ts';
import { urlOf } from '../common/port/serve/client-port.ts';
import { close } from '../common/runtime/close.ts';
import { realDisk } from '../common/runtime/disk/real-disk.ts';
import { collectGarbage } from '../common/runtime/process/collect-garbage.ts';
import type { RoleEnvironment, RunningRole, StopSignal } from '../common/runtime/role.ts';
import { readClientTls } from '../common/tls/client-tls.ts';
import { productVersion } from '../common/version.ts';
import type { PreparedRole } from '../network/host-parts.ts';
import type { HostIntentions } from '../network/intentions/host-intentions.ts';
import { readListeners } from '../network/intentions/real-machine.ts';
import type { ProblemList } from '../registry/records/nodes/problem-list.ts';
import { registerDiskMetrics, registerProbeMetrics } from './agent-metrics.ts';
import { type AgentSettings, readSettings } from './agent-settings.ts';
import { realProbes } from './checks/create-probe.ts';
import { endOrphans, isRunning, ownProcess } from './checks/end-orphans.ts';
import { LateProbes } from './checks/late-probes.ts';
import { ProbeGate } from './checks/probe-gate.ts';
import { probeLookup } from './checks/probe-lookup.ts';
import { watchClock } from './clock-watch.ts';
import { type DataDirectory, openDataDirectory } from './data-directory.ts';
import { checkDatacenter } from './datacenter-check.ts';
import { startContainers } from './docker/docker-options.ts';
import { filesProtection, followFiles } from './follow-files.ts';
import { lookForFormerId, savedNodeId } from './former-id.ts';
import { apiDescriptors, type HttpListener, listenHttp, waitsLimit } from './listen.ts';
import { ConsulFigures } from './monitoring/consul-figures.ts';
import { type OpenedAgent, openAgent } from './open-agent.ts';
import type { AgentValues } from './options.ts';
import { watchListeners } from './publish/listener-watch.ts';
import { healthReader } from './read-health.ts';
import { RegistryReader } from './registry-reader.ts';
import { type ApiParts, serveApi } from './serve-api.ts';
import { postJson } from './webhooks/post-json.ts';
import { startWebhooks } from './webhooks/webhooks.ts';

export { checkSettings as check } from './agent-settings.ts';
export { options } from './options.ts';

/** Limits for the programs of checks: each costs as much as a hundred sockets. */
const programLimits = { startingMax: 8, runningMax: 64, reservedForPreferred: 16 } as const;

/** What every step of the start needs. */
interface Setup
  extends Pick<ApiParts, 'values' | 'acls' | 'client' | 'registry' | 'metrics' | 'figures' | 'isStarting'>,
    RoleEnvironment,
    AgentSettings {
  readonly data: DataDirectory;
  readonly past: MachineMemory | undefined;
  readonly sockets: OpenSockets;
  readonly joined: JoinedAccess | undefined;
  readonly intentions: HostIntentions | undefined;
  readonly closers: AsyncDisposableStack;
  readonly pace: Pace;
  readonly problems: ProblemList;
  readonly onLease: ((leaseId: bigint | undefined) => void) | undefined;
}

export async function prepare(
  values: AgentValues,
  environment: RoleEnvironment,
  last: AsyncDisposableStack,
): Promise<PreparedRole> {
  const settings = readSettings(values, environment);
  last.adopt(settings.tokens, close);
  const data = await openDataDirectory(values.dataDir, settings.identity, { ...environment, disk: realDisk });
  last.adopt(data.files, close);
  const machine = {
    node: settings.identity.node,
    home: data.home ?? '',
    macs: hardwareAddresses(),
    addresses: () => [...hostNetwork.addresses(), hostname()],
  };
  const past = data.files && last.adopt(await MachineMemory.open(data.files, machine, environment), close);
  const id = settings.details.id ?? (await savedNodeId(data.files, settings.identity.node));
  const details = { ...settings.details, ...(id !== undefined && { id }) };
  const sockets = new OpenSockets();
  const figures = new ConsulFigures(environment.clock, () => ({
    ...memoryInUse(),
    certificateEndsMs: ownCertificateEndMs(),
  }));
  const known = { ...environment, ...settings, details, values, data, past, figures, sockets };
  const onCallEnd = (hasFailed: boolean): void => figures.countCall(hasFailed);
  return {
    reporter: { role: 'agent', node: settings.identity.node },
    clientOptions: { sockets, onCallEnd, ...(data.memory === undefined ? {} : { memory: data.memory }) },
    enforcesAcls: true,
    forwardsToConsul: settings.upstream !== undefined,
    start: ({ acls, client, metrics, registry, isStarting, joined, intentions }) =>
      serve({
        ...known,
        acls,
        client,
        metrics,
        isStarting,
        joined,
        intentions,
        registry: new RegistryReader(registry, environment.clock),
        closers: new AsyncDisposableStack(),
        pace: registry.pace,
        problems: registry.status.problems,
        onLease: registry.status.offerLease(values.leaseTtl),
      }),
  };
}

async function serve(setup: Setup): Promise<RunningRole> {
  const { closers, httpPlaces, values } = setup;
  let stopSignal: StopSignal | undefined;
  // A service manager sends SIGTERM for both a restart and a stop. Assuming a restart does no harm:
  // if there is none, the lease expires.
  const expectsRestart = (): boolean => stopSignal === 'SIGTERM';
  try {
    const listeners: HttpListener[] = [];
    for (const { flag, ...place } of httpPlaces) {
      listeners.push(closers.adopt(await listenHttp(place, flag, setup, httpPlaces.length), close));
    }
    const opened = openServices(setup, listeners.find(({ address }) => address.path === undefined) ?? listeners[0]!);
    opened.agent.publisher.onRecords = (records) => setup.registry.setOwn(records);
    // The agent has no records yet, but the registry must know that it exists.
    setup.registry.setOwn(new Map());
    if (setup.acls) closers.defer(setup.acls.rules.onReport((report) => opened.agent.publisher.setAcls(report)));
    let stopping: Promise<void> | undefined;
    let api: ReturnType<typeof serveApi> | undefined;
    const stopServices = (handsOver: boolean): Promise<void> =>
      (stopping ??= Promise.all([opened.stop({ handsOver }), handsOver || api?.leave()]).then(() => {}));
    closers.defer(() => stopServices(expectsRestart() && values.dataDir !== '' && !values.leaveOnTerminate));
    await setup.acls?.logins.start();
    const protection = values.configDir === '' ? undefined : filesProtection(setup);
    api = serveApi({
      ...setup,
      agent: opened.agent,
      listeners,
      protection,
      fetchKeys,
      lookUpHost,
      deregister: () => stopServices(false),
    });
    closers.defer(() => api.close({ hasSuccessor: expectsRestart() && listeners.every(({ isKept }) => isKept) }));
    if (protection) await followFiles(setup, opened, protection);
    // With other roles, startRoles does it when the last has started.
    if (!setup.isStarting()) await collectGarbage();
    api.serve();
    const { accepted, refused } = closers.adopt(checkDatacenter(setup.client, setup.datacenter, setup), close);
    await publish(setup, opened, accepted);
    startReports(setup, opened);
    if (setup.upstream !== undefined && setup.details.id === undefined) keepFormerId(setup, opened);
    return {
      addresses: listeners.map(({ address }) => `http ${urlOf(address)}`),
      routes: { '--http-addr': api.routes },
      // No other error is a reason to end the agent; it keeps trying.
      failed: refused,
      stop(signal) {
        stopSignal = signal;
        return closers.disposeAsync();
      },
      reload: async () => void (await opened.agent.reload()),
    };
  } catch (error) {
    // As for a restart: what the last process has registered stays.
    stopSignal = 'SIGTERM';
    await closers.disposeAsync();
    throw error;
  }
}

/** The services of this host with their checks, as far as the data directory has them. */
function openServices(setup: Setup, { address }: HttpListener): OpenedAgent {
  const { client, clock, closers, data, datacenter, identity, log, metrics, random, registry, sockets, values } = setup;
  const { node, selector } = identity;
  if (selector?.isGuess)
    log.warn(`write --advertise interface:${selector.text}, or a start without that interface reads it as a host name`);
  const hostAddress =
    identity.address === undefined
      ? followHostAddress({ client, sockets, network: hostNetwork, clock, random, log, selector, flag: '--advertise' })
      : chosenAddress(identity.address);
  closers.adopt(hostAddress, close);
  const late = new LateProbes(clock, log);
  const gate = new ProbeGate({ clock, onLate: (lateMs) => late.note(lateMs) });
  registerProbeMetrics(metrics, { gate, late });
  const orphans = endOrphans();
  if (orphans > 0) log.warn('ended the programs of checks that an earlier agent left', { processes: orphans });
  const opened: OpenedAgent = openAgent({
    clock,
    data,
    details: setup.details,
    gate,
    hostAddress,
    log,
    metrics,
    node,
    random,
    problems: setup.problems,
    tasks: setup.tasks,
    udpPorts: () => new Set(socketsSeenBy('self', 'udp').map(({ local }) => local.port)),
    waitsLimit: waitsLimit(setup.httpPlaces.length),
    descriptors: apiDescriptors(setup.httpPlaces.length),
    machine: { hostName: hostname(), process: ownProcess(), home: data.home },
    past: setup.past,
    isShuttingDown: shutdownProbe(),
    isRunning,
    service: client,
    leaseTtlMs: values.leaseTtl,
    registeredBytesMax: values.maxRegisteredBytes,
    hasJoined: setup.joined !== undefined,
    mayBeCopy: setup.joined?.mayBeCopy,
    limitList: setup.limitList,
    onLease: setup.onLease,
    pace: setup.pace,
    joined: setup.joined,
    intentions: setup.intentions,
    dropExpired: values.dropExpired,
    hasFiles: values.configDir !== '',
    runsScripts: values.enableLocalScriptChecks,
    programGate: new ProbeGate({ clock, ...programLimits }),
    probeFor: realProbes(probeLookup(clock, systemAddresses)),
    onUndecided: (reason) => late.undecided(reason),
    readHealth: healthReader({
      node,
      service: (id) => opened.agent.service(id),
      catalog: (need) => registry.current(need),
    }),
    self: {
      ...setup.details,
      node,
      datacenter,
      httpHost: address.host,
      httpPort: address.port,
      version: productVersion,
      usesCredentials: values.user !== '' || values.cert !== '',
    },
  });
  if (data.files !== undefined) registerDiskMetrics(metrics, data.files);
  return opened;
}

/** The first writes to the cluster, once that has `accepted` this host. Resolves when the containers are known. */
async function publish(setup: Setup, opened: OpenedAgent, accepted: Promise<void>): Promise<void> {
  const { closers, data, engineSocket, identity, registry, values } = setup;
  const parts = {
    ...setup,
    agent: opened.agent,
    hostAddress: opened.hostAddress,
    hasAddress: (address: string) => hostNetwork.addresses().includes(address) || isLoopback(address),
    files: data.files,
    node: identity.node,
    usage: registry.usage,
  };
  const containers = startContainers(engineSocket, values, parts);
  let hasSources = false;
  const expected = () => (hasSources ? opened.agent.publisher.expectedServices() : undefined);
  registry.include(opened.begin(containers, accepted).written, expected);
  closers.adopt(await containers, close);
  hasSources = true;
}

function keepFormerId(setup: Setup, { agent }: OpenedAgent): void {
  const { client, closers, data, identity } = setup;
  const onId = (id: string): void => agent.publisher.setNodeId(id);
  const task = lookForFormerId({ ...setup, service: client, node: identity.node, files: data.files, onId });
  closers.defer(() => void task.stop());
}

/** What only informs others: webhooks, and the warnings of a wrong clock and of unreachable sockets. */
function startReports(setup: Setup, { agent, hostAddress }: OpenedAgent): void {
  const { client, closers, data, hooks, identity, values } = setup;
  closers.defer(
    startWebhooks(hooks, { ...setup, service: client, node: identity.node, store: data.deliveries, post: postJson }),
  );
  const listening = watchListeners({
    ...setup,
    hostAddress,
    services: () => agent.services(),
    addresses: hostNetwork.addresses,
    listeners: readListeners,
    onResult: (problems) => agent.problems.set('listeners', problems),
  });
  closers.defer(() => void listening.stop());
  const tls = readClientTls(values);
  closers.defer(
    watchClock({
      ...setup,
      aheadMs: setup.joined?.clockAheadMs,
      endpoints: () => client.endpoints,
      ask: (endpoint) => serverFacts(endpoint, tls),
      onResult: (problem) => agent.problems.set('clock', problem === undefined ? [] : [problem]),
    }),
  );
}
