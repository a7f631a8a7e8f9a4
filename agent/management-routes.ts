// Adds the routes with which people and scripts manage a cluster through its agents: ACLs, prepared queries, the reads
// of commands and of direct clients, monitoring, events, and the removal of a machine.

import type { HostAcls } from '../access/acl/host-acls.ts';
import type { FetchKeys } from '../access/login/fetch-keys.ts';
import type { ClusterClient } from '../common/client/cluster-client.ts';
import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import type { BodyReader } from '../common/port/gateway/request-body.ts';
import type { Routes } from '../common/port/routes/routes.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import { type ListedAddress, listAddresses } from '../network/virtual/listed-addresses.ts';
import { readSetup } from '../network/virtual/network-tools.ts';
import { usualDomains } from '../registry/records/names/service-name.ts';
import type { HostLookup } from '../registry/resolve/host-addresses.ts';
import { UsageCache } from '../registry/usage/usage-cache.ts';
import { addAclRoutes } from './acl/acl-routes.ts';
import type { Agent } from './agent.ts';
import type { AgentSettings } from './agent-settings.ts';
import { addCommandRoutes } from './api/command-routes.ts';
import { addDirectRoutes } from './api/direct-routes.ts';
import { addUsageRoutes } from './api/usage-routes.ts';
import type { Recipient } from './events/event-record.ts';
import { addEventRoutes } from './events/event-routes.ts';
import { addLeaveRoutes } from './external/leave-routes.ts';
import type { ConsulKv } from './kv/consul-kv.ts';
import type { ConsulFigures } from './monitoring/consul-figures.ts';
import { coreSource } from './monitoring/core-source.ts';
import { addMetricsRoute } from './monitoring/metrics-route.ts';
import { addMonitorRoute } from './monitoring/monitor-route.ts';
import { addOperatorRoutes } from './monitoring/operator-routes.ts';
import type { AgentValues } from './options.ts';
import { addQueryRoutes } from './queries/query-routes.ts';
import type { RegistryReader } from './registry-reader.ts';
import type { ApiAccess } from './requests/api-access.ts';
import type { ReadUses } from './requests/read-uses.ts';

export interface ManagementParts extends RoleEnvironment, Pick<AgentSettings, 'datacenter' | 'identity' | 'upstream'> {
  readonly values: AgentValues;
  readonly agent: Agent;
  readonly acls: HostAcls | undefined;
  readonly client: ClusterClient;
  readonly registry: RegistryReader;
  readonly metrics: MetricsRegistry;
  readonly figures: ConsulFigures;
  readonly fetchKeys: FetchKeys;
  readonly lookUpHost: HostLookup;
  /** Removes the registrations of this host, which cannot be taken back. Never rejects. */
  readonly deregister: () => Promise<void>;
}

/** What these routes share with the rest of the API. */
interface SharedWithApi {
  readonly access: ApiAccess;
  readonly bodies: BodyReader;
  readonly kv: ConsulKv;
  readonly uses: ReadUses | undefined;
}

/** The caller closes the results. */
export function addManagementRoutes(
  router: Routes,
  parts: ManagementParts,
  { access, bodies, kv, uses }: SharedWithApi,
): readonly { close(): void }[] {
  const { acls, agent, client: service, clock, datacenter, deregister, fetchKeys, figures, leave, limitList } = parts;
  const { log, logFeed, metrics, random, registry, tasks, upstream, values } = parts;
  const [{ node }, { polls, problems }] = [parts.identity, agent];
  const environment = { clock, random, log, tasks, limitList };
  const virtualAddresses = async (): Promise<readonly ListedAddress[]> => {
    const setup = await readSetup();
    return (setup && (await listAddresses(setup, random))) ?? [];
  };
  const remote: RegistryReader['remote'] = (name) => registry.remote(name);
  const recipient = (): Recipient => ({ node, services: agent.services().map(({ definition }) => definition) });
  const startRevision = (): number | undefined => acls?.rules.firstRevision;

  if (acls) {
    const own = { acls, bodies, datacenter, fetchKeys, node, polls, problems, registry, service, upstream };
    addAclRoutes(router, { ...environment, ...own });
  }
  addQueryRoutes(router, { ...environment, acls, bodies, node, polls, registry, service, sessions: kv.sessions, uses });
  addUsageRoutes(router, { registry, usage: new UsageCache({ clock, service }) });
  addCommandRoutes(router, { clock, datacenter, limitList, remote, service, values, virtualAddresses });
  addMetricsRoute(router, { figures, control: agent, audience: metrics.audience });
  addOperatorRoutes(router, coreSource(service));
  addLeaveRoutes(router, { ...environment, ...(leave && { leave }), access, deregister, node, registry, service });
  const monitors = logFeed === undefined ? [] : [addMonitorRoute(router, logFeed, node, limitList)];
  const names = {
    domains: parts.domains ?? usualDomains,
    hosts: () => registry.hostAddresses(parts.lookUpHost),
    registry,
  };
  const callers = { access, guard: agent.guarded?.callers, hostAddress: () => agent.self().address };
  const streams = [...monitors, addDirectRoutes(router, { ...names, ...callers, clock, limitList, polls })];
  if (upstream !== undefined) return streams;
  return [...streams, addEventRoutes(router, { ...environment, bodies, polls, recipient, service, startRevision })];
}
