// What serves the HTTP clients of a proxy, on its HTTP port and at virtual addresses: a side for
// HTTP/1 and one for HTTP/2, with their connections to instances.

import type { Socket } from 'node:net';
import { lostTest } from '../../common/client/open-sockets.ts';
import { hostNetwork } from '../../common/host/host-network.ts';
import type { MetricsRegistry } from '../../common/metrics/metrics.ts';
import type { Http2Acceptor, Sides } from '../../common/port/serve/client-port.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { SavedWork } from '../attempts/journey.ts';
import { limitsFor } from '../attempts/limits.ts';
import type { ProxyValues } from '../options.ts';
import type { SocketWriter } from '../sockets/socket-writer.ts';
import { hasUnjoined } from '../tunnel/joined-sockets.ts';
import { AccessRules } from './access-rules.ts';
import type { Departure, Peer, SavedExchange } from './client-request.ts';
import { Exchange } from './exchange.ts';
import type { HttpContext } from './http-context.ts';
import { createHttpMetrics } from './http-metrics.ts';
import { HttpProxy } from './http-proxy.ts';
import { Http1Side } from './http1-side.ts';
import { Http2Pool } from './http2-pool.ts';
import { createHttp2Side } from './http2-side.ts';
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
  readonly peers = new WeakMap<Socket, Peer>();
  readonly #context: HttpContext;
  readonly #addressCheck: Timer;
  #http2Closed: Promise<void> | undefined;

  constructor(
    { accessLog, balancer, connecting, gate, joined, metrics, shares, turns, values }: HttpSidesParts,
    { clock, random }: RoleEnvironment,
  ) {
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
    const peerOf = (socket: Socket): Peer => this.peers.get(socket) ?? { socket, address: socket.remoteAddress };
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
    this.peers.set(socket, { socket, address: work.address, sender: work.sender });
    const request = this.http.accept(socket, client).resumeRequest(exchange);
    const url = { authority: parseAuthority(exchange.host)!, path: exchange.path };
    new Exchange(this.#context, { request, url, target: work.target }).resume(exchange, work, fd);
  }

  async close(graceMs: number): Promise<void> {
    await Promise.all([this.http.close(graceMs), this.closeHttp2(graceMs)]);
    this.#addressCheck.cancel();
    this.#context.pool.close();
    this.#context.http2Pool.close();
  }
}
