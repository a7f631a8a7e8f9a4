// Puts together what clients of the agent's HTTP port get: Consul's API with its key-value store,
// and the dashboard.

import type { HostAcls } from '../access/acl/host-acls.ts';
import { audienceOf } from '../access/acl/operations-sight.ts';
import type { FetchKeys } from '../access/login/fetch-keys.ts';
import type { ClusterClient } from '../common/client/cluster-client.ts';
import { outgoingCall } from '../common/client/outgoing-call.ts';
import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import { BodyReader } from '../common/port/gateway/request-body.ts';
import { BrowserPolicy } from '../common/port/routes/browser-policy.ts';
import type { Routes } from '../common/port/routes/routes.ts';
import { isOpenToNetwork } from '../common/port/serve/exposure.ts';
import { inTurns } from '../common/port/serve/pipelined-requests.ts';
import { atMost } from '../common/runtime/at-most.ts';
import type { Timer } from '../common/runtime/clock.ts';
import { readBootId } from '../common/runtime/disk/boot-id.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import type { Declaration } from '../common/runtime/route-declaration.ts';
import { UnreadSockets } from '../common/wire/unread-output.ts';
import { type ListedAddress, listAddresses } from '../network/virtual/listed-addresses.ts';
import { readSetup } from '../network/virtual/network-tools.ts';
import { callTimeoutMs } from '../registry/kv/kv-reads.ts';
import { Sweep } from '../registry/sweep/sweep.ts';
import { UsageCache } from '../registry/usage/usage-cache.ts';
import { addAclRoutes } from './acl/acl-routes.ts';
import { rulesConfirmation } from './acl/acl-store.ts';
import type { Agent } from './agent.ts';
import { agentDashboard, commandAccess } from './agent-dashboard.ts';
import { agentRequestListener } from './agent-routes.ts';
import type { AgentSettings } from './agent-settings.ts';
import { addCommandRoutes } from './api/command-routes.ts';
import { addUsageRoutes } from './api/usage-routes.ts';
import { IgnoredFields } from './definitions/ignored-fields.ts';
import type { Recipient } from './events/event-record.ts';
import { addEventRoutes } from './events/event-routes.ts';
import { CatalogRoom } from './external/catalog-room.ts';
import { ExternalNodes } from './external/external-nodes.ts';
import { addLeaveRoutes } from './external/leave-routes.ts';
import { Transactions } from './external/transactions.ts';
import { ConsulKv } from './kv/consul-kv.ts';
import { endsWithNodeMs } from './kv/session.ts';
import type { HttpListener } from './listen.ts';
import type { ConsulFigures } from './monitoring/consul-figures.ts';
import { coreSource } from './monitoring/core-source.ts';
import { addMetricsRoute } from './monitoring/metrics-route.ts';
import { addMonitorRoute } from './monitoring/monitor-route.ts';
import { addOperatorRoutes } from './monitoring/operator-routes.ts';
import type { AgentValues } from './options.ts';
import { addQueryRoutes } from './queries/query-routes.ts';
import type { RegistryReader } from './registry-reader.ts';
import { ApiAccess } from './requests/api-access.ts';
import { requestBytesMax } from './requests/json-body.ts';
import { ReadUses } from './requests/read-uses.ts';
import { ownChecks, sessionChecks } from './session-checks.ts';

/** How long a stopping agent waits for the cluster to renew its sessions. */
const renewTimeoutMs = 2000;
/** The streams of a token that has expired end within this time, also after a jump of the clock. */
const reviewEveryMs = 10_000;

export interface ApiParts extends RoleEnvironment, AgentSettings {
  readonly values: AgentValues;
  readonly agent: Agent;
  readonly acls: HostAcls | undefined;
  readonly client: ClusterClient;
  readonly registry: RegistryReader;
  readonly metrics: MetricsRegistry;
  readonly figures: ConsulFigures;
  readonly listeners: readonly HttpListener[];
  readonly fetchKeys: FetchKeys;
  /** Removes the registrations of this host, which cannot be taken back. Never rejects. */
  readonly deregister: () => Promise<void>;
  /** See `SharedParts`. */
  readonly isStarting: () => boolean;
}

export interface AgentApi {
  readonly routes: readonly Declaration[];
  /** Until then, requests wait. */
  serve(): void;
  /** This host leaves, and its sessions end unless it is back soon. Never rejects. */
  leave(): Promise<void>;
  /** Answers the requests in progress. `hasSuccessor`: the next agent gets the same port. */
  close(options: { readonly hasSuccessor: boolean }): Promise<void>;
}

export function serveApi(parts: ApiParts): AgentApi {
  const { acls, agent, client, clock, datacenter, listeners, log, random, registry, values } = parts;
  const { node } = parts.identity;
  const { polls, problems } = agent;
  parts.limitList?.add(polls.limit);
  const access = openAccess(parts);
  const reviews = reviewReaders(access, parts);
  const bodies = new BodyReader(clock, requestBytesMax);
  const unread = new UnreadSockets(clock);
  const nodes = sessionChecks(
    node,
    agent,
    registry,
    values.sessionsEndWithNode ? endsWithNodeMs(values.leaseTtl) : undefined,
  );
  const kv = new ConsulKv({
    bootId: readBootId(),
    service: client,
    clock,
    random,
    log,
    tasks: parts.tasks,
    limitList: parts.limitList,
    node,
    nodes,
    checks: () => ownChecks(agent),
    lacksName: () => agent.claim?.isLacking === true,
  });
  agent.publisher.onChange = () => kv.keeper.checksChanged();
  const dashboard = agentDashboard({
    ...parts,
    node,
    cluster: client,
    access,
    bodies,
    commandAccess: commandAccess(values),
  });
  const uses = registry.usage && new ReadUses(registry.usage, access);
  const ignored = new IgnoredFields(log);
  const onChanged = (name: string): Promise<void> => kv.remoteSessions.nodeChanged(name);
  const room = new CatalogRoom({ ...parts, registeredBytesMax: values.maxRegisteredBytes });
  const catalogParts = { node, service: client, clock, registry, ignored, onChanged, room };
  const sweep = new Sweep({
    ...parts,
    service: client,
    call: () => outgoingCall({ timeoutMs: callTimeoutMs }),
    role: 'kv',
  });
  const streams: { close(): void }[] = [];
  const routes = agentRequestListener({
    access,
    acls,
    ...(acls && { confirmAcls: rulesConfirmation(acls.rules, kv) }),
    audience: parts.metrics.audience,
    addManagement(router) {
      if (acls) addAclRoutes(router, { ...parts, acls, bodies, node, problems, polls, service: client });
      addQueryRoutes(router, { ...parts, bodies, node, polls, service: client, sessions: kv.sessions, uses });
      addUsageRoutes(router, { registry, usage: new UsageCache({ clock, service: client }) });
      addCommandRoutes(router, {
        ...parts,
        service: client,
        remote: (name) => registry.remote(name),
        virtualAddresses: () => virtualAddresses(parts),
      });
      streams.push(...addFleetRoutes(router, parts, bodies));
    },
    bodies,
    clock,
    dashboard,
    datacenter,
    kv,
    log,
    registry,
    uses,
    control: agent,
    upstream: parts.upstream,
    isStarting: parts.isStarting,
    // Written one after another, most answers find their client awake, which makes them cheaper.
    scheduleHotAnswer: (send) => clock.atTurnEnd(send),
    cluster: client,
    external: new ExternalNodes(catalogParts),
    transactions: new Transactions({ ...catalogParts, datacenter, store: kv.store }),
    browsers: new BrowserPolicy({ corsOrigins: values.cors, hostWhitelist: values.hostWhitelist }),
    sessionChecks: nodes,
  });
  return {
    routes: routes.declarations,
    serve() {
      const serve = inTurns(routes, clock);
      for (const listener of listeners) {
        const isClosedPort = !isOpenToNetwork(listener.address);
        listener.handle((request, response) => {
          if (isClosedPort) access.cameThroughClosedPort(request);
          unread.add(request.socket);
          serve(request, response);
        });
      }
    },
    leave: () => kv.keeper.leave(),
    async close(options) {
      agent.polls.close(options);
      sweep.close();
      for (const stream of streams) stream.close();
      await Promise.all(listeners.map((listener) => listener.close()));
      // The next agent has a whole TTL to start before the sessions of this one end.
      await atMost(clock, renewTimeoutMs, kv.keeper.renew());
      for (const part of [kv, dashboard, bodies, unread, reviews]) part.close();
    },
  };
}

/** For what runs beside a host: monitoring, events, and the scripts that remove a machine. The caller closes the results. */
function addFleetRoutes(router: Routes, parts: ApiParts, bodies: BodyReader): readonly { close(): void }[] {
  const { agent, client, figures, identity, logFeed, metrics, upstream } = parts;
  const { node } = identity;
  const recipient = (): Recipient => ({ node, services: agent.services().map(({ definition }) => definition) });
  const startRevision = (): number | undefined => parts.acls?.rules.firstRevision;
  addMetricsRoute(router, { figures, control: agent, audience: metrics.audience });
  addOperatorRoutes(router, coreSource(client));
  addLeaveRoutes(router, { ...parts, node, service: client });
  return [
    ...(logFeed === undefined ? [] : [addMonitorRoute(router, logFeed, node, parts.limitList)]),
    ...(upstream === undefined
      ? [addEventRoutes(router, { ...parts, bodies, recipient, startRevision, polls: agent.polls, service: client })]
      : []),
  ];
}

async function virtualAddresses({ random }: ApiParts): Promise<readonly ListedAddress[]> {
  const setup = await readSetup();
  return (setup && (await listAddresses(setup, random))) ?? [];
}

function openAccess({ acls, listeners, log, metrics, registry, tokens }: ApiParts): ApiAccess {
  const isOpenPort = listeners.some(({ address }) => isOpenToNetwork(address));
  if (tokens.current === undefined && isOpenPort) {
    log.warn(
      'the HTTP API refuses requests from other hosts until the agent has a token: ' +
        'rollcall token create FILE, then --http-token-file FILE',
    );
  }
  const access = new ApiAccess({ acls, tokens, isOpenPort });
  tokens.onChange = () => access.tokensChanged();
  if (acls)
    metrics.audience = audienceOf(
      acls,
      () => registry.resolver.status.catalog,
      (client) => access.rightsOf(client),
    );
  return access;
}

function reviewReaders(access: ApiAccess, { acls, agent, clock }: ApiParts): { close(): void } {
  let timer: Timer | undefined;
  const review = (): void => {
    access.tokensChanged();
    timer?.cancel();
    timer = access.hasAcls ? clock.after(reviewEveryMs, review) : undefined;
  };
  const forget = acls?.onChange(() => {
    review();
    agent.polls.allChanged();
  });
  review();
  return {
    close() {
      forget?.();
      timer?.cancel();
    },
  };
}
