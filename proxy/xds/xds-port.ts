// Opens the xDS port, from which gRPC programs and Envoy get the instances of services. DESIGN.md has the rules.

import type { HostPort } from '../../common/config/host-port.ts';
import { type HttpAcceptor, type ListenAddress, listen } from '../../common/port/serve/client-port.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Method } from '../../common/wire/api/method.ts';
import type { StreamHandler } from '../../common/wire/grpc/route.ts';
import { createGrpcServer } from '../../common/wire/grpc/server.ts';
import * as m from './generated/messages.ts';
import { streamsMax, XdsServer, type XdsServerOptions } from './xds-server.ts';

const bothWays = { requestStream: true, responseStream: true, httpPaths: [] };
export const discover: Method = {
  ...bothWays,
  name: 'discover',
  path: '/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources',
  request: m.DiscoveryRequest,
  response: m.DiscoveryResponse,
};
export const reportLoad: Method = {
  ...bothWays,
  name: 'reportLoad',
  path: '/envoy.service.load_stats.v3.LoadReportingService/StreamLoadStats',
  request: m.LoadStatsRequest,
  response: m.LoadStatsResponse,
};

/** For all requests that have only begun to arrive, and for all responses that clients have not read. */
const bufferedBytesMax = 32 * 1024 * 1024;
/** A client whose machine has vanished delays drains until a ping has found that out. */
const times = { keepAliveMs: 30_000, keepAliveTimeoutMs: 20_000 };

const refuseHttp1: HttpAcceptor = {
  accept(socket) {
    const text = 'This port serves xDS, which is gRPC.\n';
    const head = `HTTP/1.1 505 HTTP Version Not Supported\r\nConnection: close\r\nContent-Length: ${text.length}`;
    socket.end(`${head}\r\n\r\n${text}`, () => socket.destroy());
    return undefined;
  },
  close: async () => {},
};

export interface XdsPort {
  readonly address: ListenAddress;
  /** Clients keep their last answers, and connect to the next process. */
  close(): Promise<void>;
}

/** Rejects with a StartError for an unusable address. */
export async function openXdsPort(address: HostPort, options: XdsServerOptions): Promise<XdsPort> {
  const { clock, log } = options;
  const server = new XdsServer(options);
  const handlers = new Map([
    [discover, server.discover.bind(server) as StreamHandler],
    [reportLoad, server.reportLoad.bind(server) as StreamHandler],
  ]);
  const http2 = createGrpcServer({
    methods: [...handlers.keys()],
    implement: (method) => handlers.get(method),
    clock,
    times,
    // This leaves the 512 KiB that every request may have. Envoy's first one has about a tenth of that.
    maxRequestBytes: 0,
    gatherBytesTotalMax: bufferedBytesMax,
    unsentBytesTotalMax: bufferedBytesMax,
    handlerFailed: (error, path) => log.error('an xDS stream failed', { path, error: messageOf(error) }),
  });
  const sides = { http: refuseHttp1, http2, connectionsMax: streamsMax };
  const port = await listen({ ...address, ...sides, option: '--xds-listen', clock, log }).catch((error: unknown) => {
    server.close();
    throw error;
  });
  return {
    address: port.address,
    async close() {
      await Promise.all([port.close(), http2.close()]);
      server.close();
    },
  };
}
