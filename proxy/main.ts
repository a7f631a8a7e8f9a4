// Composition root of the proxy: an etcd endpoint on this machine in front of a list of
// others. The cluster need not be reachable: until it is, clients can connect and get a
// corresponding error.

import { hostname } from 'node:os';
import type { ClusterClient } from '../common/client/cluster-client.ts';
import { parseEndpoints } from '../common/client/endpoints/endpoint-address.ts';
import { formatHostPort, type HostPort } from '../common/config/host-port.ts';
import { lookUpHost } from '../common/host/look-up-host.ts';
import { hasInherited, keepForNext } from '../common/port/listener/kept-sockets.ts';
import { setJsonBody } from '../common/port/routes/json-answer.ts';
import { urlOf } from '../common/port/serve/client-port.ts';
import { warnOfExposure } from '../common/port/serve/exposure.ts';
import type { ProxyMode } from '../common/port/serve/proxy-mode.ts';
import { serveService } from '../common/port/serve/serve-service.ts';
import { addV2MembersRoutes } from '../common/port/v2-api/v2-members-routes.ts';
import { type RoleEnvironment, type RunningRole, UsageError } from '../common/runtime/role.ts';
import { readClientTls } from '../common/tls/client-tls.ts';
import { readServerTls, wantsTls } from '../common/tls/server-tls.ts';
import type { PreparedRole, SharedParts } from '../network/host-parts.ts';
import { layoutsOf } from '../registry/catalog/registry-options.ts';
import { probePort } from '../registry/keeper/tcp-reach.ts';
import { ownNodeName } from '../registry/records/names/node-name.ts';
import { homeOf } from '../registry/sites/site-options.ts';
import { namespaceService } from './front/namespace-service.ts';
import type { Handover } from './handover/handover.ts';
import { withMemberUrls } from './member-urls.ts';
import type { ProxyValues } from './options.ts';
import { createProxyMetrics } from './proxy-metrics.ts';
import { createProxyService } from './proxy-service.ts';
import { readonlyService } from './readonly-service.ts';
import { hasServicePorts, type Inheritance, openServicePorts, readRoutes, type ServicePorts } from './service-ports.ts';
import { FrozenProbes } from './sockets/frozen-probes.ts';
import { UpstreamProbe } from './upstream-probe.ts';
import { UsersGate } from './users-gate.ts';
import { addV2ForwardingRoutes } from './v2-forwarding.ts';

export { options } from './options.ts';

export function check(values: ProxyValues): void {
  if (values.discoverySrv === '') refuseLoop(values);
  wantsTls(values);
  layoutsOf(values);
  homeOf(values);
  readRoutes(values.route);
}

/**
 * How long an upstream connection may be silent before it is probed. etcd rejects pings that are
 * less than 5 s apart (too_many_pings).
 */
const keepAliveMs = 6_000;
/** A byte of a v2 value may take three in a form. */
const v2FormFactor = 3;
/**
 * After a restart, clients wait on the sockets of the last process. A call that is taken before the
 * cluster can be reached might fail, so they wait for this long at most.
 */
const reachMaxMs = 5_000;
/** How long calls in progress may continue after a stop request. */
const stopGraceMs = 2_000;

function ownMode(values: ProxyValues): ProxyMode {
  if (values.discoverySrv === '') refuseLoop(values);
  const tls = wantsTls(values) ? { tls: readServerTls(values) } : {};
  return { listen: [{ ...values.listenAddr, ...tls }], option: '--listen-addr' };
}

/**
 * For `rollcall host`, which opens the port even if nobody has asked for it. Unless the port checks
 * certificates itself, it must not lend that of the host.
 */
export function unchosenMode(values: ProxyValues): ProxyMode {
  return { ...ownMode(values), needsUsers: values.cert !== '' && values.trustedCaFile === '' };
}

export interface ProxyPlan {
  readonly mode?: ProxyMode | undefined;
  /** Opened before anything else, because its connections stand still until then. */
  readonly handover?: Handover | undefined;
  readonly hasVirtualRange?: boolean;
}

interface Serving extends Inheritance {
  readonly name: string;
  readonly mode: ProxyMode;
  readonly values: ProxyValues;
  readonly usesRegistry: boolean;
}

export function prepare(values: ProxyValues, environment: RoleEnvironment, plan: ProxyPlan = {}): PreparedRole {
  const { handover, hasVirtualRange = false, mode = ownMode(values) } = plan;
  const usesRegistry = hasServicePorts(values) || hasVirtualRange || handover?.isNeeded === true;
  let onAttached: (() => void) | undefined;
  const name = proxyName(mode.listen[0]!, environment);
  return {
    reporter: { role: 'proxy', node: ownNodeName() },
    clientOptions: {
      ...mode.upstream,
      keepAliveMs,
      keepAliveTimeoutMs: values.writeTimeout,
      failureWaitMs: values.failureWait,
      proxyName: name,
      writesToLeader: true,
    },
    usesRegistry,
    enforcesAcls: values.xdsListen !== undefined,
    forwardsCalls: true,
    beforeStart({ registry }) {
      if (handover?.readerKey !== undefined) onAttached = registry.status.inheritRecord(handover.readerKey);
    },
    start: (parts) => serve(parts, { name, mode, values, usesRegistry, handover, onAttached }, environment),
  };
}

async function serve(
  parts: SharedParts,
  { name, mode, values, usesRegistry, ...inheritance }: Serving,
  environment: RoleEnvironment,
): Promise<RunningRole> {
  const { clock, limitList, random, log } = environment;
  const client = parts.upstream;
  const metrics = createProxyMetrics(() => client.endpointStatus(), parts.metrics);
  const probe = new UpstreamProbe(client, clock, { isOnDemand: parts.isUpstreamSeparate === true });
  let servicePorts: ServicePorts | undefined;
  const release = async (): Promise<void> => {
    probe.close();
    mode.release?.();
    proxied.close();
    await servicePorts?.close(0);
  };
  const readTimeoutMs = values.readTimeout > 0 ? values.readTimeout : undefined;
  const proxied = createProxyService({ name, upstream: client, clock, random, limitList, log, metrics, readTimeoutMs });
  const gate = mode.needsUsers === true ? new UsersGate(proxied, clock) : undefined;
  let addresses = mode.listen;
  const forwarding = withMemberUrls(namespaceService(gate?.guard(proxied) ?? proxied, values.namespace), {
    choice: values.memberUrls,
    hasNamespace: values.namespace !== '',
    addresses: () => addresses,
  });
  const service = mode.isReadonly === true ? readonlyService(forwarding) : forwarding;
  try {
    const reached = hasInherited() ? probe.reach(reachMaxMs) : undefined;
    // These do not need the cluster: there may be a copy of the registry.
    if (usesRegistry) {
      const network = { lookUpHost, probePort, frozenProbes: new FrozenProbes(environment.clock) };
      servicePorts = await openServicePorts({ ...parts, ...inheritance }, values, { ...environment, ...network });
    }
    await reached;
    const served = await serveService({
      service,
      listen: mode.listen,
      option: mode.option,
      listenMetrics: mode.listenMetrics ?? [],
      clock,
      log,
      health: probe,
      versions: () => probe.versions(),
      metrics: metrics.registry,
      maxRequestBytes: values.maxRequestBytes,
      corsOrigins: values.cors,
      hostWhitelist: values.hostWhitelist,
      routes: (router) => {
        addV2MembersRoutes(router, { service, clock, log });
        // The members' v2 keys are not within the namespace.
        if (values.namespace === '') {
          addV2ForwardingRoutes(router, {
            name,
            endpoints: () => client.endpointStatus(),
            tls: readClientTls(values),
            connectMs: values.dialTimeout,
            isReadonly: mode.isReadonly === true,
            gate,
            bodyBytesMax: v2FormFactor * values.maxRequestBytes,
            clock,
            limitList,
          });
        }
        router.get('/proxy/health', 'public', (context) => {
          setJsonBody(context, upstreamReport(client));
        });
        router.get('/proxy/status', 'public', (context) => {
          const { registry, ...services } = servicePorts?.status() ?? {};
          // It names services and nodes, so it is for clients that may read them all.
          const isShown = parts.metrics.audience(context.req) === undefined;
          setJsonBody(context, {
            upstreams: client.endpointStatus(),
            registry,
            ...(isShown ? services : { hiddenByAcls: true }),
          });
        });
      },
    });
    addresses = served.addresses;
    warnOfExposure(
      [
        ...served.addresses.map((address) => ({ address, allows: 'use the cluster' })),
        ...(servicePorts?.exposed ?? []),
      ],
      log,
    );
    // Makes health correct from the first request on. If the cluster is unavailable, this takes no
    // longer than any other call.
    if (parts.isUpstreamSeparate !== true) await probe.look(values.dialTimeout);
    const stop = async (): Promise<void> => {
      // For a server in proxy mode.
      await keepForNext();
      const closed = served.close(stopGraceMs, { farewell: true });
      const portsClosed = servicePorts?.close(stopGraceMs, closed);
      served.endEndless();
      await Promise.all([closed, portsClosed]);
      await release();
    };
    let stopping: Promise<void> | undefined;
    return {
      addresses: [
        ...served.addresses.map((address) => `clients ${urlOf(address)}`),
        ...served.metricsAddresses.map((address) => `metrics ${urlOf(address)}`),
        ...(servicePorts?.addresses ?? []),
      ],
      routes: { [mode.option]: served.routes },
      // No upstream error ends the proxy: it serves again once the cluster does.
      failed: new Promise(() => {}),
      stop() {
        stopping ??= stop();
        return stopping;
      },
      reload: async () => servicePorts?.reload(),
    };
  } catch (error) {
    await release();
    throw error;
  }
}

/** The address is for users; the random part makes the name unique. */
function proxyName({ host, port }: HostPort, { random }: RoleEnvironment): string {
  const isEverywhere = ['', '0.0.0.0', '::'].includes(host);
  return `${formatHostPort({ host: isEverywhere ? hostname() : host, port })}/${random.bits64().toString(16)}`;
}

/** The state of each endpoint and its reason, which /health cannot express. */
function upstreamReport(client: ClusterClient): object {
  const endpoints = client.endpointStatus();
  return { health: endpoints.some(({ state }) => state === 'ready') ? 'true' : 'false', endpoints };
}

/** A proxy with itself as endpoint would call itself forever. */
function refuseLoop({ endpoints, listenAddr }: { endpoints: readonly string[]; listenAddr: HostPort }): void {
  const local = new Set(['localhost', '127.0.0.1', '::1']);
  const listensLocally = local.has(listenAddr.host) || ['', '0.0.0.0', '::'].includes(listenAddr.host);
  for (const { host, port, path, url } of parseEndpoints(endpoints)) {
    const isSame =
      path !== undefined || listenAddr.path !== undefined
        ? path === listenAddr.path
        : port === listenAddr.port && (host === listenAddr.host || (listensLocally && local.has(host)));
    if (isSame)
      throw new UsageError(`--endpoints ${url} is the proxy's own --listen-addr ${formatHostPort(listenAddr)}`);
  }
}
