// The dashboard of a core node, put together. Its clients see what they may read over the API: with
// authentication, a page needs a session or a token of a user.

import type { OpenProvider } from '../../access/sign-on/provider.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { BodyReader } from '../../common/port/gateway/request-body.ts';
import { type Guards, Routes } from '../../common/port/routes/routes.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { productVersion } from '../../common/version.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { addDashboardRoutes } from '../../dashboard/dashboard-routes.ts';
import { DashboardViews } from '../../dashboard/dashboard-views.ts';
import { addCoreEntrance } from '../../dashboard/page-entrance.ts';
import { plainBytesMax } from '../../registry/kv/key-messages.ts';
import { OnDemandRegistry } from '../../registry/on-demand-registry.ts';
import type { KeyLayout } from '../../registry/records/layouts/key-layout.ts';
import { type DatacenterRecord, datacenterRecords } from '../../registry/records/routing/datacenter-record.ts';
import type { AccessTo } from '../../registry/sites/site-access.ts';
import type { AuditOptions } from '../audit/audited-service.ts';
import type { LoginLanes } from '../auth/login-lanes.ts';
import type { CoreNode } from '../node/core-node.ts';
import { statusOf } from '../node/member-status.ts';
import { dashboardGuards } from './dashboard-guards.ts';
import { withOwnCalls } from './own-calls.ts';
import { Sessions, type SessionsOptions } from './sessions.ts';
import { SignOn } from './sign-on.ts';

export interface NodeDashboard {
  /** For the port that gets the routes. */
  readonly guards: Guards;
  addRoutes(router: Routes): void;
  /** The same routes with these guards, for clients that get no others. */
  readonly routes: Routes;
  close(): void;
}

export interface NodeDashboardOptions extends Pick<SessionsOptions, 'codeWriter'> {
  readonly name: string;
  /** Clients must have a certificate. */
  readonly needsCertificate: () => boolean;
  readonly foreignLayouts?: readonly KeyLayout[];
  readonly audit?: AuditOptions | undefined;
  readonly lanes: LoginLanes;
  readonly sessionTtlMs: number;
  readonly access: AccessTo;
  readonly openProvider: OpenProvider;
}

export function nodeDashboard(
  node: CoreNode,
  options: NodeDashboardOptions,
  environment: RoleEnvironment,
): NodeDashboard {
  const { access, audit, codeWriter, foreignLayouts = [], lanes, name, needsCertificate, openProvider } = options;
  const service = withOwnCalls(node.service);
  const registry = new OnDemandRegistry({ ...environment, service, foreignLayouts });
  const views = new DashboardViews({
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
    service,
    foreignLayouts,
    datacenters: () => readDatacenters(service),
    access,
    ...environment,
  });
  const sessions = new Sessions({ ...environment, node, lanes, codeWriter, ttlMs: options.sessionTtlMs });
  const signOn = new SignOn({ ...environment, store: { service, call: outgoingCall }, sessions, openProvider });
  const { callerOf, guards } = dashboardGuards(node, sessions, audit);
  const keys = { bodies: new BodyReader(environment.clock, plainBytesMax) };
  const addRoutes = (router: Routes): void => {
    addDashboardRoutes(router, { views, callerOf, keys, ...environment });
    sessions.addRoutes(router);
    signOn.addRoutes(router);
    addCoreEntrance(router, { service, call: outgoingCall }, environment.clock);
  };
  const routes = new Routes(guards);
  addRoutes(routes);
  return {
    guards,
    addRoutes,
    routes,
    close() {
      views.close();
      registry.close();
      sessions.close();
      signOn.close();
      keys.bodies.close();
    },
  };
}

async function readDatacenters(service: Service): Promise<ReadonlyMap<string, DatacenterRecord>> {
  const all = await datacenterRecords.values({ service, call: outgoingCall }, { serializable: true });
  return new Map(all.map((record) => [record.name, record]));
}
