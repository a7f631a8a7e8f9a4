// The dashboard of a core node. Its clients see what they may read over the API: with
// authentication, a page needs a token that may read the registry.

import type { IncomingMessage } from 'node:http';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { isLoopback } from '../../common/config/host-port.ts';
import { GatewayCall } from '../../common/port/gateway/gateway-call.ts';
import { BodyReader } from '../../common/port/gateway/request-body.ts';
import type { Guard, Guards, Routes } from '../../common/port/routes/routes.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { productVersion } from '../../common/version.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { Dashboard, type PageCaller } from '../../dashboard/dashboard.ts';
import { addDashboardRoutes } from '../../dashboard/dashboard-routes.ts';
import { plainBytesMax } from '../../dashboard/key-messages.ts';
import { defaultPrefix } from '../../registry/model/key-kinds.ts';
import type { KeyLayout } from '../../registry/model/key-layout.ts';
import { OnDemandRegistry } from '../../registry/on-demand-registry.ts';
import type { CoreNode } from '../node/core-node.ts';
import { statusOf } from '../node/member-status.ts';
import { LentCredentials, rightsOf } from './lent-credentials.ts';

export interface NodeDashboard {
  /** For the port that gets the routes. */
  readonly guards: Guards;
  addRoutes(router: Routes): void;
  close(): void;
}

/** `needsCertificate`: clients must have one. */
export function nodeDashboard(
  node: CoreNode,
  {
    name,
    needsCertificate,
    foreignLayouts = [],
  }: {
    readonly name: string;
    readonly needsCertificate: () => boolean;
    readonly foreignLayouts?: readonly KeyLayout[];
  },
  environment: RoleEnvironment,
): NodeDashboard {
  const { service } = node;
  const credentials = new LentCredentials();
  const lent = credentials.over(service);
  const registry = new OnDemandRegistry({ ...environment, service: lent, foreignLayouts });
  const dashboard = new Dashboard({
    hello: {
      version: productVersion,
      role: 'server',
      name,
      showsAllKeys: true,
      get access() {
        // Where clients have these files is unknown here.
        const certificate = needsCertificate() ? { cert: 'CERT_FILE', key: 'KEY_FILE' } : {};
        return { cacert: 'CA_FILE', ...certificate, ...(node.hasUsers ? { user: 'USER' } : {}) };
      },
    },
    registry,
    cluster: {
      // As this member knows them: the page must also work without a majority.
      members: async () => node.membership.members,
      statusOf: (member) => statusOf(node, member),
    },
    service: lent,
    ...environment,
  });
  const check = async (request: IncomingMessage): Promise<void> => {
    const call = new GatewayCall(request);
    const range = { ...prefixRange(defaultPrefix), limit: 1, keysOnly: true, serializable: true };
    await service.range(RangeRequest.create(range), call);
    credentials.lend(call);
  };
  // The API itself is open without authentication; the dashboard need not be.
  const mayWrite = ({ socket }: IncomingMessage): boolean => node.hasUsers || isLoopback(socket.remoteAddress ?? '');
  const read: Guard = ({ req }, proceed) => check(req).then(proceed);
  // The change is then made with the client's credentials.
  const write: Guard = async (context, proceed) => {
    if (mayWrite(context.req)) return read(context, proceed);
    throw new ApiError(Status.PERMISSION_DENIED, 'changes need a token, or a browser on the same host');
  };
  const callerOf = (request: IncomingMessage): PageCaller => ({
    service,
    mayWrite: mayWrite(request),
    name: `somebody at ${request.socket.remoteAddress}`,
    call: () => new GatewayCall(request),
    check: () => check(request),
    rights: () => rightsOf(new GatewayCall(request), service),
  });
  const keys = { bodies: new BodyReader(environment.clock, plainBytesMax) };
  return {
    guards: { read, write },
    addRoutes: (router) => addDashboardRoutes(router, { dashboard, callerOf, keys, ...environment }),
    close() {
      dashboard.close();
      registry.close();
      keys.bodies.close();
    },
  };
}
