// Describes an RPC as data: adapters (gRPC, JSON, WebSocket, client, proxy) are loops over this
// table, without code per call.

import type { Codec } from '../protobuf/codec.ts';

export interface Method<Request = unknown, Response = unknown> {
  /** Name on the `Service` interface, for instance `range`. */
  readonly name: string;
  /** gRPC path, for instance `/etcdserverpb.KV/Range`. */
  readonly path: string;
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  /** Its responses go on until the client leaves, as always where requests are a stream. */
  readonly endless?: boolean;
  /** JSON gateway paths (POST), the canonical one first; empty for gRPC-only calls. */
  readonly httpPaths: readonly string[];
}
