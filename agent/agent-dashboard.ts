// The dashboard of an agent. It shows the registry and the members as the agent sees them; the
// rules of the HTTP API decide who may open it.

import type { IncomingMessage } from 'node:http';
import type { ClusterClient } from '../common/client/cluster-client.ts';
import { outgoingCall } from '../common/client/outgoing-call.ts';
import type { Routes } from '../common/port/routes/routes.ts';
import type { DnsNeighbor } from '../common/runtime/role.ts';
import type { TaskEnvironment } from '../common/runtime/task.ts';
import { productVersion } from '../common/version.ts';
import type { PageCaller } from '../dashboard/dashboard.ts';
import { addDashboardRoutes } from '../dashboard/dashboard-routes.ts';
import { DashboardViews } from '../dashboard/dashboard-views.ts';
import type { CommandAccess } from '../dashboard/messages.ts';
import { addHomeRoute } from '../dashboard/page-entrance.ts';
import { anonymousToken } from '../registry/acl/acl-records.ts';
import type { Holder } from '../registry/acl/host-acls.ts';
import { type AgentKeysOptions, agentKeys } from './agent-keys.ts';
import { coreSource } from './monitoring/core-source.ts';
import type { RegistryReader } from './registry-reader.ts';
import type { ApiAccess } from './requests/api-access.ts';

const timeoutMs = 3_000;

export interface AgentDashboardOptions extends TaskEnvironment, AgentKeysOptions {
  readonly node: string;
  readonly cluster: ClusterClient;
  readonly registry: RegistryReader;
  readonly access: ApiAccess;
  readonly dns?: () => DnsNeighbor | undefined;
  readonly command?: string;
  /** Those with which the agent itself reaches the cluster. */
  readonly commandAccess: CommandAccess;
}

export interface AgentDashboard {
  addRoutes(router: Routes): void;
  close(): void;
}

export function agentDashboard(options: AgentDashboardOptions): AgentDashboard {
  const { access, cluster, node, registry } = options;
  const views = new DashboardViews({
    ...options,
    hello: {
      version: productVersion,
      role: 'agent',
      name: node,
      endpoints: cluster.endpoints.join(','),
      access: options.commandAccess,
      showsAllKeys: false,
    },
    registry,
    cluster: coreSource(cluster),
    service: cluster,
    accessFiles: registry.accessFiles,
    foreignLayouts: registry.foreignLayouts,
    datacenters: async () => (await registry.current('routing')).routing.datacenters,
  });
  const callerOf = (message: IncomingMessage): PageCaller => ({
    service: cluster,
    mayWrite: access.refusal('write', message) === undefined,
    name: `${nameOf(access.callerOf(message, 'the dashboard').holder)} at ${message.socket.remoteAddress ?? 'this host'}`,
    holder: [
      `address ${message.socket.remoteAddress ?? 'of this host'}`,
      nameOf(access.callerOf(message, 'the dashboard').holder),
    ],
    partialRights: () => access.callerOf(message, 'the dashboard').partialRights,
    onRightsChange: (review) => access.whileReading(review),
    call: () => outgoingCall({ timeoutMs }),
    rights: () => ({ id: '', service: cluster }),
  });
  return {
    addRoutes(router) {
      addDashboardRoutes(router, { ...options, views, callerOf, keys: agentKeys(options) });
      addHomeRoute(router, () => [registry.resolver.home.datacenter]);
    },
    close: () => views.close(),
  };
}

function nameOf(holder: Holder | undefined): string {
  if (holder === undefined || holder.token.id === anonymousToken.id) return 'somebody';
  return `token ${holder.token.description.slice(0, 60) || holder.token.id}`;
}

/** A user may stand with the password, which no page needs to know. */
export function commandAccess(values: Required<CommandAccess>): CommandAccess {
  const { cacert, cert, key, passwordFile, user } = values;
  const flags = { cacert, cert, key, user: user.split(':', 1)[0]!, passwordFile };
  return Object.fromEntries(Object.entries(flags).filter(([, value]) => value !== ''));
}
