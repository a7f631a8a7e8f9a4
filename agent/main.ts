// Composition root of `rollcall agent`. It creates the components in an order that makes a failed
// start harmless: everything that can fail comes before the first write to the cluster. The cluster
// need not be reachable: the agent serves its API, checks its services, and registers them once the
// cluster is available.

import { OpenSockets } from '../common/client/open-sockets.ts';
import { createRoleClient } from '../common/client/role-client.ts';
import { serverFacts } from '../common/client/server-facts.ts';
import type { OptionValues } from '../common/config/option.ts';
import { BodyReader } from '../common/gateway/request-body.ts';
import { chosenAddress, followHostAddress } from '../common/host/host-address.ts';
import { hostNetwork } from '../common/host/host-network.ts';
import { MetricsRegistry } from '../common/operations/metrics.ts';
import { registerProcessMetrics } from '../common/operations/process-metrics.ts';
import { withFormatGuard } from '../common/registry/format-guard.ts';
import { createKeeper } from '../common/registry/keeper/create-keeper.ts';
import { openRegistryCopy } from '../common/registry/registry-copy.ts';
import { registerRegistryMetrics } from '../common/registry/registry-metrics.ts';
import { collectGarbage } from '../common/runtime/collect-garbage.ts';
import type { RoleEnvironment, RunningRole } from '../common/runtime/role.ts';
import { BrowserPolicy } from '../common/serve/browser-policy.ts';
import { isOpenToNetwork } from '../common/serve/exposure.ts';
import { inTurns } from '../common/serve/pipelined-requests.ts';
import { openTokenSource } from '../common/serve/token-source.ts';
import { readClientTls } from '../common/tls/client-tls.ts';
import { readServerTls, wantsTls } from '../common/tls/server-tls.ts';
import { productVersion } from '../common/version.ts';
import { UnreadSockets } from '../common/wire/unread-output.ts';
import { Agent } from './agent.ts';
import { agentDashboard, commandAccess } from './agent-dashboard.ts';
import { registerDiskMetrics, registerProbeMetrics } from './agent-metrics.ts';
import { agentRequestListener } from './api/agent-routes.ts';
import { ApiAccess } from './api/api-access.ts';
import { requestBytesMax } from './api/json-body.ts';
import { LateProbes } from './checks/late-probes.ts';
import { ProbeGate } from './checks/probe-gate.ts';
import { probeLookup } from './checks/probe-lookup.ts';
import { watchClock } from './clock-watch.ts';
import { type DefinitionDirectory, openDefinitionDirectory } from './definitions/definition-directory.ts';
import { dockerSocket, startContainers } from './docker/docker-options.ts';
import { endOrphans } from './exec/end-orphans.ts';
import { ExternalNodes } from './external/external-nodes.ts';
import { Transactions } from './external/transactions.ts';
import { resolveDatacenter, resolveIdentity } from './identity.ts';
import { ConsulKv } from './kv/consul-kv.ts';
import { listenHttp } from './listen.ts';
import type { options } from './options.ts';
import { openDataDirectory } from './persistence/data-directory.ts';
import { healthReader } from './read-health.ts';
import { recoverRegistrations } from './recover-registrations.ts';
import { AgentMemory } from './registration/agent-memory.ts';
import { Registrar } from './registration/registrar.ts';
import { RegistryReader, staleForMs } from './registry-reader.ts';
import { runningAgent } from './running-agent.ts';
import { ownChecks, sessionChecks } from './session-checks.ts';
import { postJson } from './webhooks/post-json.ts';
import { startWebhooks, webhookSettings } from './webhooks/webhooks.ts';

export { options } from './options.ts';

/** Limits for the programs of checks: each costs as much as a hundred sockets. */
const programLimits = { startingMax: 8, runningMax: 64, reservedForPreferred: 16 } as const;

export async function start(values: OptionValues<typeof options>, environment: RoleEnvironment): Promise<RunningRole> {
  const { clock, log, random } = environment;
  const identity = resolveIdentity({ node: values.node, address: values.advertise }, '--advertise');
  const datacenter = resolveDatacenter(values.datacenter);
  const tokens = openTokenSource(
    {
      token: { flag: '--http-token', text: values.httpToken },
      file: { flag: '--http-token-file', path: values.httpTokenFile },
    },
    environment,
  );
  const hooks = webhookSettings(values);
  const engineSocket = dockerSocket(values);
  const tls = wantsTls(values) ? { tls: readServerTls({ ...values, alpn: ['http/1.1'] }) } : {};
  const { files, store, journal, memory, states, fileVersions, deliveries } = await openDataDirectory(
    values.dataDir,
    identity,
    environment,
  );
  const sockets = new OpenSockets();
  const client = withFormatGuard(
    createRoleClient(values, environment, { sockets, ...(memory === undefined ? {} : { memory }) }),
    environment,
  );
  const listener = await listenHttp({ ...values.httpAddr, ...tls }, '--http-addr', environment);
  const hostAddress =
    identity.address === undefined
      ? followHostAddress({ client, sockets, network: hostNetwork, clock, random, log, flag: '--advertise' })
      : chosenAddress(identity.address);
  const metrics = new MetricsRegistry();
  const late = new LateProbes(clock, log);
  const gate = new ProbeGate({ clock, onLate: (lateMs) => late.note(lateMs) });
  registerProbeMetrics(metrics, { gate, late });
  const keeper = createKeeper({ service: client, clock, random, log, name: `agent on ${identity.node}` });
  const copy = await openRegistryCopy({ service: client, values: { ...values, staleFor: staleForMs }, clock, log });
  const registry = new RegistryReader({ service: client, clock, random, log, keeper, copy });
  const agent: Agent = new Agent({
    node: identity.node,
    hostAddress,
    clock,
    random,
    log,
    store,
    metrics,
    gate,
    programGate: new ProbeGate({ clock, ...programLimits }),
    lookup: probeLookup(clock),
    onUndecided: (reason) => late.undecided(reason),
    runsScripts: values.enableLocalScriptChecks,
    readHealth: healthReader({
      node: identity.node,
      service: (id) => agent.service(id),
      catalog: () => registry.current(),
    }),
    recall: (serviceId, check) => states.recall(serviceId, check),
    recallService: (serviceId) => states.recallService(serviceId),
    onMemory: () => states.changed(),
    self: {
      node: identity.node,
      datacenter,
      httpHost: listener.address.host,
      httpPort: listener.address.port,
      version: productVersion,
    },
  });
  const orphans = endOrphans();
  if (orphans > 0) log.warn('ended the programs of checks that an earlier agent left', { processes: orphans });
  const agentMemory = new AgentMemory({ service: client, node: identity.node, clock, log });
  let directory: DefinitionDirectory | undefined;
  try {
    agent.loadStored();
    if (values.configDir !== '') {
      agent.recallFiles(fileVersions.last);
      directory = await openDefinitionDirectory({
        directory: values.configDir,
        clock,
        log,
        onFiles: (files) => {
          fileVersions.save(agent.setFiles(files));
          void agentMemory.changed();
        },
        ...(agent.services().length + fileVersions.last.size === 0 ? {} : { earlier: fileVersions.last.keys() }),
      });
      agent.onReload(directory.reload);
    }
  } catch (error) {
    agent.stopChecks();
    registry.close();
    hostAddress.close();
    tokens.close();
    files?.close();
    await Promise.all([listener.close(), client.close(), store.close()]);
    throw error;
  }
  const bodies = new BodyReader(clock, requestBytesMax);
  const browsers = new BrowserPolicy({ corsOrigins: values.cors, hostWhitelist: values.hostWhitelist });
  const isOpenPort = isOpenToNetwork(listener.address);
  if (tokens.current === undefined && isOpenPort) {
    log.warn(
      'the HTTP API refuses requests from other hosts until the agent has a token: ' +
        'rollcall token create FILE, then --http-token-file FILE',
    );
  }
  const access = new ApiAccess({ tokens, isOpenPort });
  tokens.onChange = () => access.tokensChanged();
  const unread = new UnreadSockets(clock);
  const kv = new ConsulKv({
    service: client,
    clock,
    random,
    log,
    node: identity.node,
    checks: () => ownChecks(agent),
  });
  agent.onChange(() => kv.keeper.checksChanged());
  if (files !== undefined) {
    registerDiskMetrics(metrics, files);
    const report = (): void => agent.setProblems('disk', files.problems);
    files.onProblems = report;
    report();
  }
  const dashboard = agentDashboard({
    node: identity.node,
    cluster: client,
    registry,
    access,
    commandAccess: commandAccess(values),
    ...environment,
  });
  const routes = agentRequestListener({
    control: agent,
    datacenter,
    registry,
    cluster: client,
    external: new ExternalNodes({ node: identity.node, service: client, clock, registry }),
    kv,
    transactions: new Transactions({ node: identity.node, datacenter, store: kv.store, registry, clock }),
    dashboard,
    bodies,
    browsers,
    access,
    clock,
    log,
    sessionChecks: sessionChecks(identity.node, agent, registry),
  });
  const serve = inTurns(routes, clock);
  await collectGarbage();
  listener.handle((request, response) => {
    unread.add(request.socket);
    serve(request, response);
  });
  const leaseTtlSeconds = Math.ceil(values.leaseTtl / 1000);
  const registrar = new Registrar({
    service: client,
    clock,
    random,
    log,
    leaseTtlSeconds,
    journal,
    holder: { node: identity.node, name: 'agent', dropExpired: values.dropExpired },
  });
  keeper.start();
  registerRegistryMetrics(metrics, registry);
  const delivery = { service: client, node: identity.node, store: deliveries, post: postJson };
  const stopWebhooks = startWebhooks(hooks, { ...delivery, clock, random, log });
  const containers = await startContainers(engineSocket, values, { agent, files, node: identity.node, clock, log });
  states.begin(() => agent.checkMemories());
  registry.include(registrar.written);
  const last = { node: identity.node, leaseIds: journal.last?.leaseIds };
  let isStopped = false;
  const leaseTtlMs = values.leaseTtl;
  const state = { last, leaseTtlMs, leaseId: () => registrar.leaseId, isStopped: () => isStopped };
  const recovery = recoverRegistrations({ agent, store, memory: agentMemory, service: client, clock, log, ...state });
  void recovery.then(() => agent.publishTo(registrar));
  const clientTls = readClientTls(values);
  const stopClockWatch = watchClock({
    clock,
    endpoints: () => client.endpoints,
    ask: (endpoint) => serverFacts(endpoint, clientTls),
    onResult: (problem) => agent.setProblems('clock', problem === undefined ? [] : [problem]),
  });
  const stopProcessMetrics = registerProcessMetrics(metrics, clock);
  const resumable = values.dataDir !== '' && !values.leaveOnTerminate;
  const parts = {
    agent,
    registrar,
    directory,
    containers,
    listener,
    routes: routes.declarations,
    client,
    environment,
    states,
    store,
    memory: agentMemory,
    copy,
    resumable,
    kv,
  };
  return runningAgent(parts, async () => {
    isStopped = true;
    dashboard.close();
    stopWebhooks();
    registry.close();
    await keeper.close();
    hostAddress.close();
    tokens.close();
    bodies.close();
    unread.close();
    stopProcessMetrics();
    stopClockWatch();
    files?.close();
  });
}
