// Composition root of `rollcall agent`. It creates the components in an order that makes a failed
// start harmless: everything that can fail comes before the first write to the cluster. The cluster
// need not be reachable: the agent serves its API, checks its services, and registers them once the
// cluster is available.

import type { ClusterClient } from '../common/client/cluster-client.ts';
import { OpenSockets } from '../common/client/open-sockets.ts';
import { createRoleClient } from '../common/client/role-client.ts';
import { serverFacts } from '../common/client/server-facts.ts';
import { chosenAddress, followHostAddress } from '../common/host/host-address.ts';
import { hostNetwork } from '../common/host/host-network.ts';
import { MetricsRegistry } from '../common/operations/metrics.ts';
import { registerProcessMetrics } from '../common/operations/process-metrics.ts';
import { Closers } from '../common/runtime/closers.ts';
import { collectGarbage } from '../common/runtime/collect-garbage.ts';
import { claimHostDirectory } from '../common/runtime/data-format.ts';
import { realDisk } from '../common/runtime/real-disk.ts';
import type { RoleEnvironment, RunningRole, StopSignal } from '../common/runtime/role.ts';
import { urlOf } from '../common/serve/client-port.ts';
import { readClientTls } from '../common/tls/client-tls.ts';
import { productVersion } from '../common/version.ts';
import { foreignLayoutsOf } from '../registry/catalog/foreign-options.ts';
import { openRegistryCopy } from '../registry/catalog/registry-copy.ts';
import { registerRegistryMetrics } from '../registry/catalog/registry-metrics.ts';
import { createKeeper } from '../registry/create-keeper.ts';
import type { Keeper } from '../registry/keeper/keeper.ts';
import { withFormatGuard } from '../registry/model/format-guard.ts';
import { registerDiskMetrics, registerProbeMetrics } from './agent-metrics.ts';
import { type AgentSettings, readSettings } from './agent-settings.ts';
import { LateProbes } from './checks/late-probes.ts';
import { ProbeGate } from './checks/probe-gate.ts';
import { probeLookup } from './checks/probe-lookup.ts';
import { watchClock } from './clock-watch.ts';
import { openDefinitionDirectory } from './definitions/definition-directory.ts';
import { startContainers } from './docker/docker-options.ts';
import { endOrphans } from './exec/end-orphans.ts';
import { type HttpListener, listenHttp } from './listen.ts';
import { type OpenedAgent, openAgent } from './open-agent.ts';
import { openApi } from './open-api.ts';
import type { AgentValues } from './options.ts';
import { healthReader } from './read-health.ts';
import { RegistryReader, staleForMs } from './registry-reader.ts';
import { type DataDirectory, openDataDirectory } from './store/data-directory.ts';
import { udpPorts } from './sync/udp-ports.ts';
import { postJson } from './webhooks/post-json.ts';
import { startWebhooks } from './webhooks/webhooks.ts';

export { checkSettings as check } from './agent-settings.ts';
export { options } from './options.ts';

/** Limits for the programs of checks: each costs as much as a hundred sockets. */
const programLimits = { startingMax: 8, runningMax: 64, reservedForPreferred: 16 } as const;

/** What every step of the start needs. */
interface Setup extends RoleEnvironment, AgentSettings {
  readonly values: AgentValues;
  readonly data: DataDirectory;
  readonly metrics: MetricsRegistry;
  readonly closers: Closers;
}

interface Cluster {
  readonly client: ClusterClient;
  readonly sockets: OpenSockets;
  readonly registry: RegistryReader;
  readonly keeper: Keeper;
}

export async function start(values: AgentValues, environment: RoleEnvironment): Promise<RunningRole> {
  const closers = new Closers();
  let stopSignal: StopSignal | undefined;
  // A service manager sends SIGTERM for both a restart and a stop. Assuming a restart does no harm:
  // if there is none, the lease expires.
  const expectsRestart = (): boolean => stopSignal === 'SIGTERM';
  try {
    const setup = await prepare(values, environment, closers);
    const cluster = await connect(setup);
    const listener = closers.own(await listenHttp(setup.httpPlace, '--http-addr', environment));
    const opened = openServices(setup, cluster, listener);
    closers.add(() =>
      opened.stop({ handsOver: expectsRestart() && values.dataDir !== '' && !values.leaveOnTerminate }),
    );
    const api = openApi({ ...setup, ...cluster, agent: opened.agent, listener });
    closers.add(() => api.close({ hasSuccessor: expectsRestart() && listener.isKept }));
    await followFiles(setup, opened);
    await collectGarbage();
    api.serve();
    await publish(setup, cluster, opened);
    startReports(setup, cluster, opened);
    let stopping: Promise<void> | undefined;
    return {
      addresses: [`http ${urlOf(listener.address)}`],
      routes: { '--http-addr': api.routes },
      // No error is a reason to end the agent; it keeps trying.
      failed: new Promise(() => {}),
      stop(signal) {
        stopSignal ??= signal;
        stopping ??= closers.close();
        return stopping;
      },
      reload: () => opened.agent.reload(),
    };
  } catch (error) {
    await closers.close();
    throw error;
  }
}

async function prepare(values: AgentValues, environment: RoleEnvironment, closers: Closers): Promise<Setup> {
  const settings = readSettings(values, environment);
  closers.own(settings.tokens);
  if (values.dataDir !== '') await claimHostDirectory(values.dataDir, environment.log);
  const data = await openDataDirectory(values.dataDir, settings.identity, { ...environment, disk: realDisk });
  closers.own(data.files);
  return { ...environment, ...settings, values, data, closers, metrics: new MetricsRegistry() };
}

async function connect(setup: Setup): Promise<Cluster> {
  const { clock, closers, data, identity, log, random, values } = setup;
  const sockets = new OpenSockets();
  const more = { sockets, ...(data.memory === undefined ? {} : { memory: data.memory }) };
  const client = closers.own(withFormatGuard(createRoleClient(values, setup, more), setup));
  const parts = { service: client, clock, random, log };
  const keeper = closers.own(createKeeper({ ...parts, name: `agent on ${identity.node}` }));
  const copy = await openRegistryCopy({ ...parts, values: { ...values, staleFor: staleForMs } });
  const registry = closers.own(
    new RegistryReader({ ...parts, keeper, copy, foreignLayouts: foreignLayoutsOf(values) }),
  );
  closers.own(copy);
  return { client, sockets, registry, keeper };
}

/** The services of this host with their checks, as far as the data directory has them. */
function openServices(setup: Setup, { client, registry, sockets }: Cluster, { address }: HttpListener): OpenedAgent {
  const { clock, closers, data, datacenter, identity, log, metrics, random, values } = setup;
  const { node } = identity;
  const hostAddress =
    identity.address === undefined
      ? followHostAddress({ client, sockets, network: hostNetwork, clock, random, log, flag: '--advertise' })
      : chosenAddress(identity.address);
  closers.own(hostAddress);
  const late = new LateProbes(clock, log);
  const gate = new ProbeGate({ clock, onLate: (lateMs) => late.note(lateMs) });
  registerProbeMetrics(metrics, { gate, late });
  const orphans = endOrphans();
  if (orphans > 0) log.warn('ended the programs of checks that an earlier agent left', { processes: orphans });
  const opened: OpenedAgent = openAgent({
    clock,
    data,
    gate,
    hostAddress,
    log,
    metrics,
    node,
    random,
    udpPorts,
    service: client,
    leaseTtlMs: values.leaseTtl,
    dropExpired: values.dropExpired,
    hasFiles: values.configDir !== '',
    runsScripts: values.enableLocalScriptChecks,
    programGate: new ProbeGate({ clock, ...programLimits }),
    lookup: probeLookup(clock),
    onUndecided: (reason) => late.undecided(reason),
    readHealth: healthReader({ node, service: (id) => opened.agent.service(id), catalog: () => registry.current() }),
    self: { node, datacenter, httpHost: address.host, httpPort: address.port, version: productVersion },
  });
  if (data.files !== undefined) registerDiskMetrics(metrics, data.files);
  return opened;
}

async function followFiles({ clock, closers, data, log, values }: Setup, opened: OpenedAgent): Promise<void> {
  if (values.configDir === '') return;
  const { last } = data.fileVersions;
  const directory = await openDefinitionDirectory({
    directory: values.configDir,
    clock,
    log,
    onFiles: (files) => opened.setFiles(files),
    ...(opened.agent.services().length + last.size === 0 ? {} : { earlier: last.keys() }),
  });
  opened.agent.reload = closers.own(directory).reload;
}

/** The first writes to the cluster. Resolves when the containers are known. */
async function publish(setup: Setup, { keeper, registry }: Cluster, opened: OpenedAgent): Promise<void> {
  const { closers, data, engineSocket, identity, values } = setup;
  const parts = { ...setup, agent: opened.agent, files: data.files, node: identity.node };
  const containers = startContainers(engineSocket, values, parts);
  registry.include(opened.begin(containers).written);
  keeper.start();
  closers.own(await containers);
}

/** What only informs others: webhooks, metrics, and the warning of a wrong clock. */
function startReports(setup: Setup, { client, registry }: Cluster, { agent }: OpenedAgent): void {
  const { clock, closers, data, hooks, identity, metrics, values } = setup;
  closers.add(
    startWebhooks(hooks, { ...setup, service: client, node: identity.node, store: data.deliveries, post: postJson }),
  );
  registerRegistryMetrics(metrics, registry);
  closers.add(registerProcessMetrics(metrics, clock));
  const tls = readClientTls(values);
  closers.add(
    watchClock({
      clock,
      endpoints: () => client.endpoints,
      ask: (endpoint) => serverFacts(endpoint, tls),
      onResult: (problem) => agent.publisher.setProblems('clock', problem === undefined ? [] : [problem]),
    }),
  );
}
