// What serves the HTTP clients of a proxy, on its HTTP port and at virtual addresses: a side for
// HTTP/1 and one for HTTP/2, with their connections to instances.

import type { Socket } from 'node:net';
import { lostTest } from '../../common/client/endpoints/open-sockets.ts';
import { hostNetwork } from '../../common/host/host-network.ts';
import type { Logger } from '../../common/log.ts';
import type { MetricsRegistry } from '../../common/metrics/metrics.ts';
import { keepAlive, lossMsMax } from '../../common/port/listener/kernel-tcp.ts';
import { type Http2Acceptor, type HttpAcceptor, type Sides, Sniffer } from '../../common/port/serve/client-port.ts';
import { RequestQueue, startsPerTurnMin } from '../../common/port/serve/request-queue.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { SharedTurns } from '../../common/runtime/tasks/shared-turns.ts';
import { createGrpcServer } from '../../common/wire/grpc/server.ts';
import { isGrpc } from '../../common/wire/grpc/server-connection.ts';
import type { RequestHead } from '../../common/wire/http2/header-rules.ts';
import type { SavedWork } from '../attempts/history.ts';
import { keepAliveMs, limitsFor } from '../attempts/limits.ts';
import { httpPortLimits } from '../attempts/socket-shares.ts';
import type { ProxyValues } from '../options.ts';
import { SocketWriter } from '../sockets/socket-writer.ts';
import { hasUnjoined } from '../tunnel/joined-sockets.ts';
import { AccessRules } from './access-rules.ts';
import type { Departure, Peer, SavedExchange } from './client-request.ts';
import { Exchange } from './exchange.ts';
import type { HttpContext } from './http-context.ts';
import { createHttpMetrics } from './http-metrics.ts';
import { HttpProxy } from './http-proxy.ts';
import { type ConnectionContext, Http1Connection, sweepMs } from './http1-connection.ts';
import { Http2Pool } from './http2-pool.ts';
import { type Http2Peer, Http2Request } from './http2-request.ts';
import { loadLlhttp } from './llhttp.ts';
import { parseAuthority } from './request-target.ts';
import { TurnWrites } from './turn-writes.ts';
import { UpstreamPool } from './upstream-pool.ts';

export type HttpValues = Pick<ProxyValues, (keyof ProxyValues & `http${string}`) | 'domain'>;

export interface HttpSidesParts extends AttemptsParts {
  readonly values: HttpValues;
  readonly metrics: MetricsRegistry;
}

type AttemptsParts = Pick<
  HttpContext,
  'accessLog' | 'balancer' | 'connecting' | 'gate' | 'joined' | 'shares' | 'turns'
>;

const addressCheckMs = 1_000;

export class HttpSides implements Sides {
  readonly http: Http1Side;
  readonly http2: Http2Acceptor;
  /** The clients that are more than their socket says. Set before a side gets the socket. */
  readonly #peers = new WeakMap<Socket, Peer>();
  readonly #context: HttpContext;
  readonly #addressCheck: Timer;
  readonly #log: Logger;
  #sniffer: Sniffer | undefined;
  #http2Closed: Promise<void> | undefined;

  constructor(
    { accessLog, balancer, connecting, gate, joined, metrics, shares, turns, values }: HttpSidesParts,
    { clock, log, random }: RoleEnvironment,
  ) {
    this.#log = log;
    const rules = { domains: values.domain, allowedHosts: values.httpAllowHost };
    loadLlhttp();
    const idleMs = values.httpIdleTimeout;
    const flags = {
      connectTimeoutMs: values.httpConnectTimeout,
      hedgeAfterMs: values.httpHedgeAfter,
      responseTimeoutMs: values.httpResponseTimeout,
      idleTimeoutMs: idleMs,
      proxyProtocol: values.httpProxyProtocol,
    };
    const peerOf = (socket: Socket): Peer => this.#peers.get(socket) ?? { socket, address: socket.remoteAddress };
    this.#context = {
      balancer,
      clock,
      accessLog,
      connecting,
      gate,
      joined,
      shares,
      turns,
      pool: new UpstreamPool(clock, turns),
      http2Pool: new Http2Pool(clock),
      limits: {
        request: limitsFor('request', flags),
        tunnel: limitsFor('tunnel', flags),
        call: limitsFor('call', flags),
      },
      metrics: createHttpMetrics(metrics, { clock, exists: (service) => balancer.isInUseAnywhere(service) }),
      via: `1.1 rollcall-${random.bits64().toString(16)}`,
      originOf: ({ socket, address = 'unknown' }, host) =>
        values.httpForwarded ? { address, isSecure: 'encrypted' in socket, host } : undefined,
      peerOf,
    };
    const handler = new HttpProxy(this.#context, new AccessRules(rules));
    this.http = new Http1Side({
      handler,
      clock,
      idleMs,
      left: new Set(),
      peerOf,
      writes: new TurnWrites(clock),
    });
    this.http2 = createHttp2Side(this.#context, handler);
    this.#addressCheck = clock.every(addressCheckMs, () => this.#dropLost());
  }

  /** Serves a client whose address has chosen its service. `option` is the setting that has opened that address. */
  admit(peer: Peer, option: string): void {
    const [{ clock }, { http, http2 }] = [this.#context, this];
    keepAlive(peer.socket);
    this.#peers.set(peer.socket, peer);
    this.#sniffer ??= new Sniffer({
      clock,
      log: this.#log,
      http,
      http2,
      option,
      firstBytesMs: keepAliveMs,
      ...httpPortLimits,
    });
    this.#sniffer.admit(peer.socket.resume());
  }

  /** Whether any of those clients is connected. */
  get hasAdmitted(): boolean {
    return (this.#sniffer?.connections ?? 0) > 0;
  }

  /** The kernel keeps the connections from an address that this machine has lost, and a request would hang in one. */
  #dropLost(): void {
    const pools = [this.#context.pool, this.#context.http2Pool].filter((pool) => !pool.isEmpty);
    const addresses = pools.length === 0 ? [] : hostNetwork.addresses();
    if (addresses.length > 0) for (const pool of pools) pool.dropFrom(lostTest(new Set(addresses)));
  }

  /** Whether something is under way that the next process could not finish. */
  get isBusy(): boolean {
    const all = [...this.http.connections];
    const tunnels = all.filter(({ isTunnel }) => isTunnel).map(({ peer }) => peer.socket);
    return all.some(({ isBusy }) => isBusy) || hasUnjoined(tunnels, this.#context.joined);
  }

  /** Tells the clients of HTTP/2 to connect again, and gives their streams `graceMs` to end. */
  closeHttp2(graceMs: number): Promise<void> {
    this.#http2Closed ??= this.http2.close(graceMs);
    return this.#http2Closed;
  }

  /** The HTTP/1 connections that the next process can finish. */
  depart(): Departure[] {
    return [...this.http.connections].flatMap((connection) => connection.depart() ?? []);
  }

  /** Finishes an exchange of an earlier process. `fd` is its connection to the instance. */
  resume(
    client: SocketWriter,
    fd: number,
    { exchange, work }: { readonly exchange: SavedExchange; readonly work: SavedWork },
  ): void {
    const { socket } = client;
    this.#peers.set(socket, { socket, address: work.address, sender: work.sender });
    const request = this.http.accept(socket, client).resumeRequest(exchange);
    const url = { authority: parseAuthority(exchange.host)!, path: exchange.path };
    new Exchange(this.#context, { request, url, target: work.target }).resume(exchange, work, fd);
  }

  async close(graceMs: number): Promise<void> {
    await Promise.all([this.http.close(graceMs), this.closeHttp2(graceMs)]);
    this.#sniffer?.close();
    this.#addressCheck.cancel();
    this.#context.pool.close();
    this.#context.http2Pool.close();
  }
}

/** The HTTP/1 half of the HTTP port: its connections, and how they end when the proxy stops. */
class Http1Side implements HttpAcceptor {
  readonly #context: ConnectionContext;
  readonly #connections = new Set<Http1Connection>();
  readonly #sweeper: Timer;
  #isDismissed = false;
  #whenEmpty: (() => void) | undefined;

  constructor(context: ConnectionContext) {
    this.#context = context;
    this.#sweeper = context.clock.every(sweepMs, () => {
      for (const connection of this.#connections) connection.sweep();
    });
  }

  get connections(): ReadonlySet<Http1Connection> {
    return this.#connections;
  }

  accept(socket: Socket, writer = new SocketWriter(socket)): Http1Connection {
    const connection = new Http1Connection(this.#context, writer);
    connection.isDismissed = this.#isDismissed;
    this.#connections.add(connection);
    socket.once('close', () => {
      this.#connections.delete(connection);
      if (this.#connections.size === 0) this.#whenEmpty?.();
    });
    return connection;
  }

  /** From now on, each connection closes after its response. */
  dismiss(): void {
    this.#isDismissed = true;
    for (const connection of this.#connections) connection.isDismissed = true;
  }

  /** Gives responses in progress `graceMs` to end. */
  async close(graceMs: number): Promise<void> {
    this.#sweeper.cancel();
    if (this.#connections.size === 0) return;
    for (const connection of this.#connections) connection.stop();
    const timer = this.#context.clock.after(graceMs, () => {
      for (const connection of this.#connections) connection.close();
    });
    await new Promise<void>((resolve) => {
      this.#whenEmpty = resolve;
    });
    timer.cancel();
  }
}

/** Finding the protocol takes a look at every instance, so a connection relies on the result for this long. */
const protocolMs = 1_000;

/**
 * The HTTP/2 half of the HTTP port. gRPC calls go to instances over HTTP/2, and so does everything at the virtual
 * address of a gRPC service, which may lack HTTP/1.1. All other requests take the same way as those of HTTP/1.1.
 */
function createHttp2Side({ balancer, clock, limits, peerOf }: HttpContext, proxy: HttpProxy): Http2Acceptor {
  const turns = new SharedTurns(clock, startsPerTurnMin);
  return createGrpcServer({
    methods: [],
    implement: () => undefined,
    clock,
    // The proxy cannot know which keepalive an instance would accept.
    http2: { pingIntervalMinMs: 0 },
    times: { unreadMs: limits.request.idleMs || Number.POSITIVE_INFINITY, keepAliveTimeoutMs: lossMsMax },
    fallback: (duplex) => {
      // The port passes sockets of TCP or TLS.
      const peer: Http2Peer = { ...peerOf(duplex as Socket), heldBytes: 0 };
      const queue = new RequestQueue({ clock, turns });
      let [needsHttp2, knownUntilMs] = [false, Number.NEGATIVE_INFINITY];
      const isRelayed = (head: RequestHead): boolean => {
        if (isGrpc(head)) return true;
        if (peer.target !== undefined && clock.monotonicMs() >= knownUntilMs) {
          const found = balancer.isGrpc(peer.target());
          if (found !== undefined) [needsHttp2, knownUntilMs] = [found, clock.monotonicMs() + protocolMs];
        }
        return needsHttp2 && head.method !== 'CONNECT';
      };
      return (stream, head, endStream) => {
        if (isRelayed(head)) return proxy.relay({ client: stream, head, peer }, endStream);
        const request = new Http2Request({ stream, head, hasBody: !endStream, peer, clock });
        queue.add({
          get isGone() {
            return stream.closed;
          },
          start: () => proxy.handle(request),
        });
        return request;
      };
    },
  });
}
