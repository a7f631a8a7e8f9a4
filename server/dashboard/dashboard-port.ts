// The ports of --listen-dashboard-urls. They serve the dashboard and none of etcd's API, so a firewall can open
// them to laptops, and their certificate can be one that browsers trust while hosts trust only the cluster's CA.

import { jsonBytesMax } from '../../common/port/gateway/gateway.ts';
import { BrowserPolicy } from '../../common/port/routes/browser-policy.ts';
import { Routes } from '../../common/port/routes/routes.ts';
import { type OperationsPort, openSmallPort } from '../../common/port/serve/operations-port.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { anyName } from '../../common/tls/certificate-rules.ts';
import { readServerTls, type ServerTls } from '../../common/tls/server-tls.ts';
import { metricsAddress } from '../listen-address.ts';
import type { ServerConfig } from '../options/server-config.ts';
import type { NodeDashboard } from './node-dashboard.ts';

/** Rejects with a StartError. `clientTls` is that of the client port. */
export function openDashboardPort(
  dashboard: NodeDashboard,
  { config, tls: clientTls }: { readonly config: ServerConfig; readonly tls: ServerTls | undefined },
  { clock, log }: RoleEnvironment,
): Promise<OperationsPort> {
  const { listen, tls: files } = config.dashboard;
  const tls = files === undefined ? clientTls && forEverybody(clientTls) : readServerTls(files);
  const router = new Routes(dashboard.guards);
  router.get('/', 'public', (context) => context.redirect('ui/'));
  dashboard.addRoutes(router);
  return openSmallPort(router, {
    listen: listen.map((url) => metricsAddress(url, tls)),
    option: '--listen-dashboard-urls',
    mayBeInstance: true,
    browsers: new BrowserPolicy(config.browsers),
    bodyBytesMax: jsonBytesMax(config.node.requestBytesMax),
    clock,
    log,
  });
}

function forEverybody({ credentials, options }: ServerTls): ServerTls {
  const open = { ...options, requestCert: false, rejectUnauthorized: false };
  return { credentials, options: open, allowed: anyName, objection: undefined };
}
