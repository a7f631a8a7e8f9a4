// What all requests on the HTTP port share.

import type { Socket } from 'node:net';
import type { AttemptsContext, Limits } from '../routes/work.ts';
import type { Peer } from './client-request.ts';
import type { HttpMetrics } from './http-metrics.ts';
import type { Http2Pool } from './http2-pool.ts';
import type { Origin } from './request-fields.ts';
import type { UpstreamPool } from './upstream-pool.ts';

export interface HttpContext extends AttemptsContext {
  readonly pool: UpstreamPool;
  readonly http2Pool: Http2Pool;
  readonly limits: Limits;
  readonly metrics: HttpMetrics;
  /** Who the client of a new connection is. */
  readonly peerOf: (socket: Socket) => Peer;
  /** This proxy's name in Via: `1.1 rollcall-5f3a`. */
  readonly via: string;
  /** Undefined unless instances get X-Forwarded headers. */
  readonly originOf: (peer: Peer, host: string) => Origin | undefined;
  /** What an instance gets first on a connection for this client; mostly nothing. */
  readonly preambleFor: (peer: Peer) => Buffer | undefined;
}
