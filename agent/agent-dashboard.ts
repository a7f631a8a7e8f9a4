// The dashboard of an agent. It shows the registry and the members as the agent sees them; the
// rules of the HTTP API decide who may open it.

import type { IncomingMessage } from 'node:http';
import { anonymousToken } from '../access/acl/acl-records.ts';
import type { Holder } from '../access/acl/host-acls.ts';
import type { ClusterClient } from '../common/client/cluster-client.ts';
import { outgoingCall } from '../common/client/outgoing-call.ts';
import type { BodyReader } from '../common/port/gateway/request-body.ts';
import type { Routes } from '../common/port/routes/routes.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import type { DnsNeighbor } from '../common/runtime/role.ts';
import type { TaskEnvironment } from '../common/runtime/tasks/task.ts';
import { productVersion } from '../common/version.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { addDashboardRoutes } from '../dashboard/dashboard-routes.ts';
import { DashboardViews } from '../dashboard/dashboard-views.ts';
import type { CommandAccess } from '../dashboard/messages.ts';
import type { PageCaller } from '../dashboard/page-caller.ts';
import { addHomeRoute } from '../dashboard/page-entrance.ts';
import type { ConsulUpstream } from './forward/consul-upstream.ts';
import { coreSource } from './monitoring/core-source.ts';
import type { RegistryReader } from './registry-reader.ts';
import type { ApiAccess } from './requests/api-access.ts';
import type { Caller } from './requests/caller.ts';
import { withoutKvRight } from './requests/kv-answers.ts';

const timeoutMs = 3_000;

export interface AgentDashboardOptions extends TaskEnvironment {
  readonly bodies: BodyReader;
  readonly upstream?: ConsulUpstream | undefined;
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
  const { access, bodies, cluster, node, registry, upstream } = options;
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
    isWhole: () => registry.isWhole,
    cluster: coreSource(cluster),
    service: cluster,
    access: registry.access,
    foreignLayouts: registry.foreignLayouts,
    datacenters: async () => (await registry.current('routing')).routing.datacenters,
  });
  const callerOf = (message: IncomingMessage): PageCaller => {
    const caller = (): Caller => access.callerOf(message, 'the dashboard');
    const [name, address] = [nameOf(caller().holder), message.socket.remoteAddress];
    return {
      service: cluster,
      call: () => outgoingCall({ timeoutMs }),
      mayWrite: access.refusal('write', message) === undefined,
      name: `${name} at ${address ?? 'this host'}`,
      holder: [`address ${address ?? 'of this host'}`, name],
      access: () => caller().access,
      onRightsChange: access.whileReading,
      whenCurrent: () =>
        caller()
          .whenKnown()
          .catch((error: unknown) => Promise.reject(new ApiError(Status.UNAVAILABLE, messageOf(error)))),
      permit(...needs) {
        const denial = caller().denial(...needs);
        if (denial !== undefined) throw new ApiError(Status.PERMISSION_DENIED, denial);
      },
    };
  };
  const keys = { bodies, host: { isForwarding: upstream !== undefined, withoutRight: withoutKvRight(node) } };
  return {
    addRoutes(router) {
      addDashboardRoutes(router, { ...options, views, callerOf, keys });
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
