// Puts together what clients of the agent's HTTP port get: Consul's API with its key-value store,
// and the dashboard.

import { outgoingCall } from '../common/client/outgoing-call.ts';
import { BodyReader } from '../common/port/gateway/request-body.ts';
import { BrowserPolicy } from '../common/port/routes/browser-policy.ts';
import { isOpenToNetwork } from '../common/port/serve/exposure.ts';
import { inTurns } from '../common/port/serve/pipelined-requests.ts';
import { atMost } from '../common/runtime/at-most.ts';
import { readBootId } from '../common/runtime/disk/boot-id.ts';
import type { Declaration } from '../common/runtime/route-declaration.ts';
import { UnreadSockets } from '../common/wire/unread-output.ts';
import { callTimeoutMs } from '../registry/kv/kv-reads.ts';
import { Sweep } from '../registry/sweep/sweep.ts';
import { rulesConfirmation } from './acl/acl-store.ts';
import { agentDashboard, commandAccess } from './agent-dashboard.ts';
import { agentRequestListener } from './agent-routes.ts';
import type { AgentSettings } from './agent-settings.ts';
import { noteOutcome } from './api/polling-clients.ts';
import { IgnoredFields } from './definitions/ignored-fields.ts';
import type { DemandedProtection } from './demanded-protection.ts';
import { CatalogRoom } from './external/catalog-room.ts';
import { ExternalNodes } from './external/external-nodes.ts';
import { Transactions } from './external/transactions.ts';
import { splitLockCheck } from './forward/split-locks.ts';
import { ConsulKv } from './kv/consul-kv.ts';
import { endsWithNodeMs } from './kv/session.ts';
import type { HttpListener } from './listen.ts';
import { addManagementRoutes, type ManagementParts } from './management-routes.ts';
import { openAccess, reviewReaders } from './open-access.ts';
import { requestBytesMax } from './requests/json-body.ts';
import { ReadUses } from './requests/read-uses.ts';
import { ownChecks, sessionChecks } from './session-checks.ts';

/** How long a stopping agent waits for the cluster to renew its sessions. */
const renewTimeoutMs = 2000;

export interface ApiParts extends ManagementParts, Pick<AgentSettings, 'tokens'> {
  readonly listeners: readonly HttpListener[];
  /** Only an agent with definition files has it. */
  readonly protection?: DemandedProtection | undefined;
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
  const { acls, agent, client, clock, command, datacenter, dns, limitList, listeners, log, metrics } = parts;
  const { random, registry, tasks, upstream, values } = parts;
  const { node } = parts.identity;
  const environment = { clock, random, log, tasks, limitList };
  limitList?.add(agent.polls.limit);
  const access = openAccess(parts);
  const reviews = reviewReaders(access, { acls, clock, polls: agent.polls });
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
    ...environment,
    service: client,
    node,
    nodes,
    checks: () => ownChecks(agent),
    lacksName: () => agent.claim?.isLacking === true,
  });
  agent.publisher.onChange = () => kv.keeper.checksChanged();
  const dashboard = agentDashboard({
    ...environment,
    ...(dns && { dns }),
    ...(command !== undefined && { command }),
    upstream,
    registry,
    node,
    cluster: client,
    access,
    bodies,
    commandAccess: commandAccess(values),
  });
  const uses = registry.usage && new ReadUses(registry.usage, access);
  const ignored = new IgnoredFields(log);
  const onChanged = (name: string): Promise<void> => kv.remoteSessions.nodeChanged(name);
  const room = new CatalogRoom({ limitList, registeredBytesMax: values.maxRegisteredBytes });
  const catalogParts = { node, service: client, clock, registry, ignored, onChanged, room };
  const sweep = new Sweep({
    ...environment,
    service: client,
    call: () => outgoingCall({ timeoutMs: callTimeoutMs }),
    role: 'kv',
  });
  const streams: { close(): void }[] = [];
  const routes = agentRequestListener({
    access,
    acls,
    ...(acls && { confirmAcls: rulesConfirmation(acls.rules, kv) }),
    audience: metrics.audience,
    addManagement: (router) => void streams.push(...addManagementRoutes(router, parts, { access, bodies, kv, uses })),
    onOutcome: (context, refusal) => noteOutcome(context, refusal, registry.directClients),
    bodies,
    clock,
    dashboard,
    datacenter,
    kv,
    log,
    registry,
    uses,
    control: agent,
    upstream,
    isStarting: parts.isStarting,
    // Written one after another, most answers find their client awake, which makes them cheaper.
    scheduleHotAnswer: (send) => clock.atTurnEnd(send),
    cluster: client,
    external: new ExternalNodes(catalogParts),
    transactions: new Transactions({ ...catalogParts, datacenter, store: kv.store }),
    browsers: new BrowserPolicy({ corsOrigins: values.cors, hostWhitelist: values.hostWhitelist }),
    sessionChecks: nodes,
    refusalOfSessions: splitLockCheck({ clock, registry, service: client }),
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
