// What all requests on the HTTP port share.

import type { Socket } from 'node:net';
import type { ClientKind, Limits } from '../attempts/limits.ts';
import type { TunnelContext } from '../tunnel/tunnel.ts';
import type { Peer } from './client-request.ts';
import type { HttpMetrics } from './http-metrics.ts';
import type { Http2Pool } from './http2-pool.ts';
import type { Origin } from './request-fields.ts';
import type { UpstreamPool } from './upstream-pool.ts';

export interface HttpContext extends TunnelContext {
  readonly pool: UpstreamPool;
  readonly http2Pool: Http2Pool;
  /** From the flags of the host. */
  readonly limits: Readonly<Record<Exclude<ClientKind, 'tcp'>, Limits>>;
  readonly metrics: HttpMetrics;
  /** Who the client of a new connection is. */
  readonly peerOf: (socket: Socket) => Peer;
  /** This proxy's name in Via: `1.1 rollcall-5f3a`. */
  readonly via: string;
  /** Undefined unless instances get X-Forwarded headers. */
  readonly originOf: (peer: Peer, host: string) => Origin | undefined;
}
