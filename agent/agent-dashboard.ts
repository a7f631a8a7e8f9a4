// The dashboard of an agent. It shows the registry and the members as the agent sees them; the
// rules of the HTTP API decide who may open it.

import type { IncomingMessage } from 'node:http';
import type { ClusterClient } from '../common/client/cluster-client.ts';
import { outgoingCall } from '../common/client/outgoing-call.ts';
import type { Logger } from '../common/log.ts';
import type { Routes } from '../common/port/routes/routes.ts';
import type { Clock } from '../common/runtime/clock.ts';
import type { Random } from '../common/runtime/random.ts';
import type { DnsNeighbor } from '../common/runtime/role.ts';
import { productVersion } from '../common/version.ts';
import { Dashboard, type PageCaller } from '../dashboard/dashboard.ts';
import { addDashboardRoutes } from '../dashboard/dashboard-routes.ts';
import type { CommandAccess } from '../dashboard/messages.ts';
import { type AgentKeysOptions, agentKeys } from './agent-keys.ts';
import type { ApiAccess } from './api/api-access.ts';
import { coreSource } from './monitoring/core-source.ts';
import type { RegistryReader } from './registry-reader.ts';

const timeoutMs = 3_000;

export interface AgentDashboardOptions extends AgentKeysOptions {
  readonly node: string;
  readonly cluster: ClusterClient;
  readonly registry: RegistryReader;
  readonly access: ApiAccess;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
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
  const dashboard = new Dashboard({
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
  });
  const callerOf = (message: IncomingMessage): PageCaller => ({
    service: cluster,
    mayWrite: access.refusal('write', message) === undefined,
    name: `somebody at ${message.socket.remoteAddress ?? 'this host'}`,
    call: () => outgoingCall({ timeoutMs }),
    rights: () => ({ id: '', service: cluster }),
  });
  return {
    addRoutes: (router) => addDashboardRoutes(router, { ...options, dashboard, callerOf, keys: agentKeys(options) }),
    close: () => dashboard.close(),
  };
}

/** A user may stand with the password, which no page needs to know. */
export function commandAccess(values: Required<CommandAccess>): CommandAccess {
  const { cacert, cert, key, passwordFile, user } = values;
  const flags = { cacert, cert, key, user: user.split(':', 1)[0]!, passwordFile };
  return Object.fromEntries(Object.entries(flags).filter(([, value]) => value !== ''));
}
