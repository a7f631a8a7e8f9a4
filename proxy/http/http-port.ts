// Opens the HTTP port of the proxy: one address for HTTP/1.1, WebSocket, CONNECT and HTTP/2 without
// TLS, which gRPC uses.

import type { MetricsRegistry } from '../../common/metrics/metrics.ts';
import { type ListenAddress, listen, urlOf } from '../../common/port/serve/client-port.ts';
import { type RoleEnvironment, UsageError } from '../../common/runtime/role.ts';
import { readServerTls, wantsTls } from '../../common/tls/server-tls.ts';
import type { ProxyValues } from '../options.ts';
import { localHeader, proxyHeaderFor } from '../routes/proxy-protocol.ts';
import { AccessRules, rulesProblem } from './access-rules.ts';
import type { Peer } from './client-request.ts';
import type { HttpContext } from './http-context.ts';
import { createHttpMetrics } from './http-metrics.ts';
import { HttpProxy } from './http-proxy.ts';
import { Http1Side } from './http1-side.ts';
import { Http2Pool } from './http2-pool.ts';
import { createHttp2Side } from './http2-side.ts';
import { loadLlhttp } from './llhttp.ts';
import { TurnWrites } from './turn-writes.ts';
import { UpstreamPool } from './upstream-pool.ts';

export interface HttpPort {
  /** `http://127.0.0.1:8080`. */
  readonly url: string;
  readonly address: ListenAddress;
  close(graceMs: number): Promise<void>;
}

export type HttpPortValues = Pick<
  ProxyValues,
  (keyof ProxyValues & `http${string}`) | 'domain' | 'certFile' | 'keyFile' | 'trustedCaFile' | 'clientCertAuth'
>;

export interface HttpPortParts extends Pick<HttpContext, 'balancer' | 'accessLog'> {
  readonly values: HttpPortValues;
  readonly metrics: MetricsRegistry;
}

/** Rejects with a UsageError for invalid settings, and a StartError for an unusable address. */
export async function openHttpPort(
  { values, balancer, accessLog, metrics }: HttpPortParts,
  { clock, log, random }: RoleEnvironment,
): Promise<HttpPort> {
  const problem = rulesProblem({ domains: values.domain, allowedHosts: values.httpAllowHost });
  if (problem !== undefined) throw new UsageError(problem);
  if (values.httpTls && !wantsTls(values)) throw new UsageError('--http-tls needs --cert-file and --key-file');
  const tls = values.httpTls ? { tls: readServerTls(values) } : {};
  loadLlhttp();
  const hasPreamble = values.httpProxyProtocol === 'v2';
  const preambleFor = ({ socket }: Peer) => (hasPreamble ? proxyHeaderFor(socket) : undefined);
  const { httpConnectTimeout: connectMs, httpResponseTimeout: responseMs, httpIdleTimeout: idleMs } = values;
  const unreadMs = idleMs || Number.POSITIVE_INFINITY;
  const context: HttpContext = {
    balancer,
    clock,
    accessLog,
    pool: new UpstreamPool(clock, preambleFor),
    http2Pool: new Http2Pool(clock, { connectMs, unreadMs, preamble: hasPreamble ? localHeader : undefined }),
    limits: { connectMs, hedgeMs: values.httpHedgeAfter, responseMs, idleMs, frozenMs: responseMs, unmatchedMs: 0 },
    metrics: createHttpMetrics(metrics),
    via: `1.1 rollcall-${random.bits64().toString(16)}`,
    originOf: ({ socket, address = 'unknown' }, host) =>
      values.httpForwarded ? { address, isSecure: 'encrypted' in socket, host } : undefined,
    preambleFor,
  };
  const proxy = new HttpProxy(context, new AccessRules({ domains: values.domain, allowedHosts: values.httpAllowHost }));
  const http = new Http1Side({ handler: proxy, clock, idleMs, writes: new TurnWrites(clock) });
  const http2 = createHttp2Side(context, proxy);
  const closeSides = async (graceMs: number): Promise<void> => {
    await Promise.all([http.close(graceMs), http2.close(graceMs)]);
    context.pool.close();
    context.http2Pool.close();
  };
  try {
    const port = await listen({ ...values.httpListen!, ...tls, http, http2, clock, log, option: '--http-listen' });
    return {
      url: urlOf(port.address),
      address: port.address,
      async close(graceMs) {
        http.dismiss();
        await port.close({ farewell: graceMs > 0 });
        await closeSides(graceMs);
      },
    };
  } catch (error) {
    await closeSides(0);
    throw error;
  }
}
