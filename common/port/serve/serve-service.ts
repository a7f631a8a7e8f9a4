// Serves a Service on the network: gRPC, JSON, WebSocket, health and metrics on one or more client
// ports. The core node and the proxy both use it.

import type { Logger } from '../../log.ts';
import type { LimitList } from '../../runtime/limits/limit-list.ts';
import type { Declaration } from '../../runtime/route-declaration.ts';
import { apiError } from '../../wire/api/errors.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { LargeAnswers } from '../../wire/api/large-answers.ts';
import type { Method } from '../../wire/api/method.ts';
import { ApiError, Status } from '../../wire/api/status.ts';
import type { MethodStats } from '../../wire/grpc/method-stats.ts';
import type { BindOptions } from '../listener/bind.ts';
import { registerGrpcMetrics } from '../operations/grpc-metrics.ts';
import {
  addHealthRoutes,
  addOperationsRoutes,
  Operations,
  type OperationsOptions,
} from '../operations/operations-routes.ts';
import { BrowserPolicy, type BrowserRules } from '../routes/browser-policy.ts';
import type { Guards, Routes } from '../routes/routes.ts';
import { type ClientPort, type ListenAddress, listen, type Sides } from './client-port.ts';
import { type GuestOptions, guestSides } from './guest-sides.ts';
import { type OperationsPort, openOperationsPort } from './operations-port.ts';
import { serviceSides } from './service-sides.ts';
import { smallSides } from './small-sides.ts';

export interface ServeServiceOptions extends OperationsOptions, BrowserRules, Pick<BindOptions, 'mayBeInstance'> {
  readonly service: Service;
  /** The ports to open. If one fails, all are closed. */
  readonly listen: readonly ListenAddress[];
  /** The option that set them, for error messages: `--listen-client-urls`. */
  readonly option: string;
  readonly log: Logger;
  /** Whether to measure how long calls take (etcd's `--metrics extensive`). Default true. */
  readonly callTimes?: boolean;
  /** etcd's --max-request-bytes. Default 1.5 MiB. */
  readonly maxRequestBytes?: number;
  /**
   * How many calls one HTTP/2 connection may have open (etcd's --max-concurrent-streams), up to the
   * engine's own limit.
   */
  readonly concurrentStreamsMax?: number;
  /** For the role's routes that need the right to read or to write. */
  readonly guards?: Guards;
  /** Adds the role's routes to the HTTP side; `stats` returns the counters of a method. */
  readonly routes?: (router: Routes, stats: (method: Method) => MethodStats) => void;
  /**
   * Routes for clients without an acceptable certificate, who then also get the health checks, and
   * nothing else. Absent: they are refused.
   */
  readonly entranceRoutes?: Routes | undefined;
  /** What those of them may do that have a password. */
  readonly forGuests?: Omit<GuestOptions, 'routes'> | undefined;
  /** Additional ports for health and metrics only (etcd's --listen-metrics-urls). Default none. */
  readonly listenMetrics?: readonly ListenAddress[];
  /** Limit of open connections on each port. Default 10,000. */
  readonly connectionsMax?: number;
  readonly limitList?: LimitList | undefined;
  /** See `GrpcServerOptions.onInputWait`. */
  readonly onInputWait?: (waitedMs: number) => void;
}

/** A host that connects costs a millisecond or two. With more of them in a turn, an election would wait. */
const acceptsPerTurnMax = 8;

export interface ServedService {
  /** The listening addresses, in the order of `listen`, with the chosen port where it was 0. */
  readonly addresses: readonly ListenAddress[];
  /** The listening addresses of the metrics ports. */
  readonly metricsAddresses: readonly ListenAddress[];
  /** Besides the calls of the service, each of which the cluster decides on. */
  readonly routes: readonly Declaration[];
  readonly metricsRoutes: readonly Declaration[];
  readonly connections: number;
  /**
   * Accepts no more calls, gives those in progress `graceMs` to finish, then closes every
   * connection. Idempotent. With `farewell`, HTTP/1.1 clients have a moment for a last request, so
   * the service must go on until this resolves.
   */
  close(graceMs: number, options?: { readonly farewell: boolean }): Promise<void>;
  /**
   * Has clients repeat elsewhere the calls that arrive from now on. Call it after `close`, which
   * lets clients learn of the stop first.
   */
  refuseCalls(): void;
  /** Ends the watches and keepalives of gRPC clients, which then open them elsewhere. */
  endEndless(): void;
}

const needsCertificate = new ApiError(
  Status.UNAUTHENTICATED,
  'rollcall: a valid client certificate is required; on a core node, admin.env in its data directory names one',
);

/** Rejects with a StartError if any port cannot be opened; the others are then closed. */
export async function serveService(options: ServeServiceOptions): Promise<ServedService> {
  const stats = registerGrpcMetrics(options.metrics, options.clock, options.callTimes ?? true);
  const operations = new Operations(options);
  const browsers = new BrowserPolicy(options);
  const largeAnswers = new LargeAnswers();
  const shared = { ...options, browsers, largeAnswers, stats };
  const main = serviceSides({
    ...shared,
    routes: (router) => {
      addOperationsRoutes(router, operations);
      options.routes?.(router, stats);
    },
  });
  const { entranceRoutes, forGuests } = options;
  if (entranceRoutes !== undefined) addHealthRoutes(entranceRoutes, operations);
  const entrance = entranceRoutes && smallSides(entranceRoutes, { ...options, browsers, refusal: needsCertificate });
  const guest =
    forGuests &&
    guestSides({
      ...shared,
      ...forGuests,
      routes: (router) => addOperationsRoutes(router, operations),
    });
  const sides = guest === undefined ? [main] : [main, guest];
  const unverified =
    entrance && ((hasShown: boolean): Sides => (hasShown || guest === undefined ? entrance : guest.sidesFor(entrance)));
  const ports: ClientPort[] = [];
  let listed: readonly ((() => void) | undefined)[] = [];
  let operationsPort: OperationsPort | undefined;
  const close = async (graceMs: number, options = { farewell: false }): Promise<void> => {
    for (const unlist of listed) unlist?.();
    for (const { http } of sides) http.dismiss();
    const stopped = Promise.all(ports.map((port) => port.close(options)));
    if (!options.farewell) await stopped;
    const drained = sides.map(({ http2 }) => http2.close(graceMs));
    await stopped;
    await Promise.all([
      ...drained,
      ...sides.map(({ http }) => http.close(graceMs)),
      operationsPort?.close(),
      entrance?.close(),
    ]);
  };
  try {
    for (const address of options.listen)
      ports.push(await listen({ ...options, ...address, ...main, acceptsPerTurnMax, entrance: unverified }));
    listed = ports.flatMap(({ limits }) => limits.map((limit) => options.limitList?.add(limit)));
    const listenMetrics = options.listenMetrics ?? [];
    operationsPort = await openOperationsPort({
      ...options,
      browsers,
      operations,
      listen: listenMetrics,
      option: '--listen-metrics-urls',
    });
  } catch (error) {
    await close(0);
    throw error;
  }
  let closed: Promise<void> | undefined;
  return {
    addresses: ports.map((port) => port.address),
    metricsAddresses: operationsPort.addresses,
    routes: main.declarations,
    metricsRoutes: operationsPort.routes,
    get connections() {
      return ports.reduce((sum, port) => sum + port.connections, 0);
    },
    close(graceMs, options) {
      closed ??= close(graceMs, options);
      return closed;
    },
    refuseCalls() {
      for (const { http2 } of sides) http2.refuseCalls();
    },
    endEndless() {
      for (const { http2 } of sides) http2.endEndless(apiError('stopped'));
    },
  };
}
