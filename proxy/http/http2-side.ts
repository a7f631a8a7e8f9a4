// The HTTP/2 half of the HTTP port. gRPC calls go to instances over HTTP/2, and so does everything at the
// virtual address of a gRPC service, which may lack HTTP/1.1. All other requests take the same way as those of HTTP/1.1.

import type { Socket } from 'node:net';
import { lossMsMax } from '../../common/port/listener/kernel-tcp.ts';
import type { Http2Acceptor } from '../../common/port/serve/client-port.ts';
import { RequestQueue, startsPerTurnMin } from '../../common/port/serve/request-queue.ts';
import { SharedTurns } from '../../common/runtime/shared-turns.ts';
import { createGrpcServer } from '../../common/wire/grpc/server.ts';
import { isGrpc } from '../../common/wire/grpc/server-connection.ts';
import type { RequestHead } from '../../common/wire/http2/header-rules.ts';
import type { HttpContext } from './http-context.ts';
import type { HttpProxy } from './http-proxy.ts';
import { type Http2Peer, Http2Request } from './http2-request.ts';

/** Finding the protocol takes a look at every instance, so a connection relies on the result for this long. */
const protocolMs = 1_000;

export function createHttp2Side({ balancer, clock, limits, peerOf }: HttpContext, proxy: HttpProxy): Http2Acceptor {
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
