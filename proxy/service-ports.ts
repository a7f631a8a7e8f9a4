// The ports of the proxy that lead to services instead of the cluster, and what they share: the
// registry, the balancer and the access log. Without such a port, the registry is not read.

import { formatHostPort } from '../common/config/host-port.ts';
import { listenFailure } from '../common/port/listener/listen-failure.ts';
import type { ExposedPort } from '../common/port/serve/exposure.ts';
import { type RoleEnvironment, StartError, UsageError } from '../common/runtime/role.ts';
import type { SharedParts } from '../registry/start-roles.ts';
import { AccessLog } from './access-log.ts';
import { type HttpPort, openHttpPort } from './http/http-port.ts';
import type { ProxyValues } from './options.ts';
import { parseRoute, type Route, repeatedAddress } from './routes/route.ts';
import { RouteTable } from './routes/route-table.ts';
import { RoutesFile } from './routes/routes-file.ts';
import { followServices } from './routes/services.ts';
import { registerServiceMetrics, statusReport } from './routes/status-report.ts';

/**
 * How long the ports stay closed until the registry has been read. Without the cluster, its saved
 * copy is used after a second; before that, connections would find no instance.
 */
const registryMsMax = 2_000;

export interface ServicePorts {
  /** For the ready line: `route 127.0.0.1:5432=db`. */
  readonly addresses: readonly string[];
  /** What their clients can do, for the warning at the start. */
  readonly exposed: readonly ExposedPort[];
  /** For /proxy/status. */
  status(): Readonly<Record<string, unknown>>;
  /** Reads the routes file again, and reopens the access log. */
  reload(): Promise<void>;
  /** Accepts no more connections, and gives those that are open `graceMs` to end. */
  close(graceMs: number): Promise<void>;
}

export function hasServicePorts({ httpListen, route, routesFile }: ProxyValues): boolean {
  return route.length > 0 || routesFile !== '' || httpListen !== undefined;
}

/** Resolves with undefined if the settings ask for no such port. */
export async function openServicePorts(
  { metrics, registry }: SharedParts,
  values: ProxyValues,
  environment: RoleEnvironment,
): Promise<ServicePorts | undefined> {
  const { clock, log } = environment;
  const fixed = readRoutes(values.route);
  if (!hasServicePorts(values)) return undefined;
  const accessLog = values.accessLog === '' ? undefined : await AccessLog.open(values.accessLog, log);
  const services = followServices(registry, environment, metrics);
  const keep = (routes: readonly Route[]): void => {
    for (const { service, datacenter } of routes) registry.keep(service, datacenter);
  };
  keep(fixed);
  registerServiceMetrics(metrics, services.balancer);
  const table = new RouteTable({ balancer: services.balancer, clock, log, accessLog });
  const replace = async (routes: readonly Route[]): Promise<void> => {
    keep(routes);
    for (const { route, error } of await table.replace([...fixed, ...routes])) {
      const failure = listenFailure(error, route.listen, fixed.includes(route) ? '--route' : '--routes-file');
      // The file may change at any time, so its routes never end the proxy.
      if (fixed.includes(route)) throw new StartError(failure, { cause: error });
      log.error('cannot open a route: trying again', { error: failure });
    }
  };
  let file: RoutesFile | undefined;
  let http: HttpPort | undefined;
  let closed: Promise<void> | undefined;
  const closeAll = async (graceMs: number): Promise<void> => {
    file?.close();
    await registry.leave();
    await Promise.all([table.close(graceMs), http?.close(graceMs)]);
    services.close();
    await accessLog?.close();
  };
  const close = (graceMs: number): Promise<void> => {
    closed ??= closeAll(graceMs);
    return closed;
  };
  try {
    if (values.routesFile !== '') {
      file = await RoutesFile.open({ path: values.routesFile, fixed, onRoutes: replace, clock, log });
    }
    await services.loaded(registryMsMax);
    await replace(file?.initial ?? []);
    if (values.httpListen !== undefined) {
      http = await openHttpPort({ values, balancer: services.balancer, accessLog, metrics }, environment);
    }
  } catch (error) {
    await close(0);
    throw error;
  }
  const routes = Array.from(
    table.routes(),
    ({ address, route }) => `route ${formatHostPort(address)}=${route.service}`,
  );
  return {
    addresses: http === undefined ? routes : [...routes, `services ${http.url}`],
    exposed: [
      ...Array.from(table.routes(), ({ address, route }) => ({
        address,
        protocol: 'tcp',
        allows: `use the service ${route.service}`,
      })),
      ...(http === undefined ? [] : [{ address: http.address, allows: 'use every service over HTTP' }]),
    ],
    status: () => ({
      registry: registry.resolver.status.freshness,
      ...statusReport(table.routes(), services.balancer, clock.monotonicMs()),
    }),
    async reload() {
      await Promise.all([file?.reload(), accessLog?.reopen()]);
    },
    close,
  };
}

export function readRoutes(texts: readonly string[]): Route[] {
  const routes = texts.map((text) => {
    const parsed = parseRoute(text);
    if ('problem' in parsed) throw new UsageError(`--route: ${parsed.problem}`);
    return parsed.route;
  });
  const repeated = repeatedAddress(routes);
  if (repeated !== undefined) throw new UsageError(`--route: ${repeated} has two routes`);
  return routes;
}
