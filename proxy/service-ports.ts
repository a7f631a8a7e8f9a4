// The ports of the proxy that lead to services instead of the cluster, and what they share: the
// registry, the balancer and the access log. Without such a port, the registry is not read.

import { formatHostPort } from '../common/config/host-port.ts';
import { processDescriptors } from '../common/port/listener/descriptor-limit.ts';
import { loadKernelTcp } from '../common/port/listener/kernel-tcp.ts';
import { listenFailure } from '../common/port/listener/listen-failure.ts';
import { type ClientPort, urlOf } from '../common/port/serve/client-port.ts';
import type { ExposedPort } from '../common/port/serve/exposure.ts';
import { StartError, UsageError } from '../common/runtime/role.ts';
import type { SharedParts } from '../network/host-parts.ts';
import { relayMachine } from '../network/intentions/guard/guard-files.ts';
import { RelayGate } from '../network/intentions/relay-gate.ts';
import { AccessLog } from './access-log.ts';
import { SocketShares } from './attempts/socket-shares.ts';
import type { Handover } from './handover/handover.ts';
import { openHttpPort } from './http/http-port.ts';
import { HttpSides } from './http/http-sides.ts';
import type { ProxyValues } from './options.ts';
import { registerServiceMetrics, statusReport } from './reports/status-report.ts';
import { parseRoute, type Route, repeatedAddress } from './routes/route.ts';
import { RouteTable } from './routes/route-table.ts';
import { RoutesFile } from './routes/routes-file.ts';
import { followServices, type ServicesEnvironment } from './services.ts';
import { BulkTurns } from './sockets/bulk-turns.ts';
import { untilQuiet } from './sockets/until-quiet.ts';
import type { RefusingParts } from './virtual/refusing-names.ts';
import { VirtualPort } from './virtual/virtual-port.ts';
import type { XdsPort } from './xds/xds-port.ts';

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
  /**
   * Accepts no more connections, and gives those that are open `graceMs` to end. Those that go to the
   * next process instead are served until `rest` has settled, which the process must still wait for.
   */
  close(graceMs: number, rest?: Promise<unknown>): Promise<void>;
}

/** What the last process has left to this one. */
export interface Inheritance {
  readonly handover: Handover | undefined;
  /** Lets the record for drains be written. */
  readonly onAttached: (() => void) | undefined;
}

export function hasServicePorts({ httpListen, route, routesFile, xdsListen }: ProxyValues): boolean {
  return route.length > 0 || routesFile !== '' || (httpListen ?? xdsListen) !== undefined;
}

export async function openServicePorts(
  { acls, handover, intentions, metrics, onAttached, registry, virtual: addresses }: SharedParts & Inheritance,
  values: ProxyValues,
  environment: ServicesEnvironment & Pick<RefusingParts, 'probePort'>,
): Promise<ServicePorts> {
  const { clock, limitList, log, probePort, random } = environment;
  const fixed = readRoutes(values.route);
  // A proxy whose last port was removed only finishes what it has inherited.
  const isNeeded = hasServicePorts(values) || addresses !== undefined;
  const isHandingOver = (): boolean => handover?.isDue === true && (isNeeded || handover.joined.size > 0);
  if (isNeeded) await loadKernelTcp();
  const accessLog = values.accessLog === '' ? undefined : await AccessLog.open(values.accessLog, log);
  const services = followServices(registry, environment, metrics, isHandingOver);
  const keep = (routes: readonly Route[]): void => {
    for (const { service, datacenter } of routes) registry.keep(service, datacenter);
  };
  keep(fixed);
  registerServiceMetrics(metrics, services.balancer, clock);
  const shares = new SocketShares(undefined, processDescriptors);
  for (const limit of [shares.sockets, shares.httpRequests]) limitList?.add(limit);
  const { balancer, vacancies } = services;
  const turns = new BulkTurns(clock);
  const { connecting, joined } = handover ?? {};
  const isSeparate = hasServicePorts(values) && (intentions ?? addresses) === undefined;
  const relay = isSeparate ? await RelayGate.open({ ...environment, machine: relayMachine(), registry }) : undefined;
  const gate = (intentions ?? relay)?.gate;
  const context = { balancer, gate, vacancies, clock, limitList, log, accessLog, connecting, joined, shares, turns };
  const table = new RouteTable(context);
  let sides: HttpSides | undefined;
  const httpSides = (): HttpSides => (sides ??= new HttpSides({ ...context, metrics, values }, environment));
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
  let http: ClientPort | undefined;
  let virtual: VirtualPort | undefined;
  let xds: XdsPort | undefined;
  let closed: Promise<void> | undefined;
  const closeAll = async (graceMs: number, rest?: Promise<unknown>): Promise<void> => {
    file?.close();
    const keepsRecord = isHandingOver();
    await registry.leave();
    sides?.http.dismiss();
    const farewell = { farewell: graceMs > 0 };
    await Promise.all([table.dismiss(), virtual?.dismiss(farewell), http?.close(farewell), xds?.close()]);
    if (handover?.isDue) {
      const isBusy = (): boolean => [table, virtual, sides].some((part) => part?.isBusy);
      await Promise.all([untilQuiet(clock, graceMs, isBusy), sides?.closeHttp2(graceMs), rest]);
      handover.readerKey = keepsRecord ? registry.status.readerKey : undefined;
      handover.pass(sides?.depart() ?? []);
    }
    const leftMs = handover?.isDue ? 0 : graceMs;
    await Promise.all([table.close(leftMs), virtual?.close(leftMs), sides?.close(leftMs)]);
    services.close();
    relay?.close();
    await accessLog?.close();
  };
  const close = (graceMs: number, rest?: Promise<unknown>): Promise<void> => {
    closed ??= closeAll(graceMs, rest);
    return closed;
  };
  try {
    void handover?.attach(context, httpSides).then(onAttached);
    if (values.routesFile !== '') {
      file = await RoutesFile.open({ path: values.routesFile, fixed, onRoutes: replace, clock, log });
    }
    await services.loaded(registryMsMax);
    await replace(file?.initial ?? []);
    if (values.httpListen !== undefined) http = await openHttpPort(httpSides(), values, environment);
    if (values.xdsListen !== undefined) {
      // Few hosts have this port, and the others do not load its code.
      const { openXdsPort } = await import('./xds/xds-port.ts');
      xds = await openXdsPort(values.xdsListen, {
        ...environment,
        acls,
        domains: values.domain,
        hosts: services.hosts,
        registry,
      });
    }
    if (addresses !== undefined) {
      virtual = await VirtualPort.open(
        { addresses, context, probePort, random, vacancies, sides: httpSides },
        environment,
      );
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
    addresses: [
      ...routes,
      ...(http === undefined ? [] : [`services ${urlOf(http.address)}`]),
      ...(xds === undefined ? [] : [`xds ${urlOf(xds.address)}`]),
      ...(addresses?.setup === undefined ? [] : [`virtual ${addresses.range}`]),
    ],
    exposed: [
      ...Array.from(table.routes(), ({ address, route }) => ({
        address,
        protocol: 'tcp',
        allows: `use the service ${route.service}`,
      })),
      ...(http === undefined ? [] : [{ address: http.address, allows: 'use every service over HTTP' }]),
      ...(xds === undefined
        ? []
        : [{ address: xds.address, allows: 'list instances', hasUsers: acls?.rules.mode === 'enforce' }]),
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
