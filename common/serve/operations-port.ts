// Ports that serve only health and metrics (etcd's `--listen-metrics-urls`), so that they can be
// reached from places where clients may not connect, and even when all client connections are in
// use.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { createKoa } from '../gateway/create-koa.ts';
import { sendError } from '../gateway/unary-endpoint.ts';
import type { BindOptions } from '../listener/bind.ts';
import type { Logger } from '../log.ts';
import { addMetricsRoutes, type Operations } from '../operations/operations-routes.ts';
import type { Clock } from '../runtime/clock.ts';
import { createGrpcServer } from '../wire/grpc/server.ts';
import type { BrowserPolicy } from './browser-policy.ts';
import { type ClientPort, type ListenAddress, listen } from './client-port.ts';
import { HttpSide } from './http-side.ts';
import { http2Side } from './http2-side.ts';
import { type Declaration, Routes } from './routes.ts';

export interface OperationsPortOptions extends Pick<BindOptions, 'mayBeInstance'> {
  readonly operations: Operations;
  readonly browsers: BrowserPolicy;
  readonly listen: readonly ListenAddress[];
  /** The option that set them, for error messages. */
  readonly option: string;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface OperationsPort {
  readonly addresses: readonly ListenAddress[];
  readonly routes: readonly Declaration[];
  close(): Promise<void>;
}

/** Far more than scrapers and probes need; limits the damage if they fail to close connections. */
const connectionsMax = 256;
/** No route here reads a request body. */
const bodyBytesMax = 64 * 1024;

/** Rejects with a StartError if any port cannot be opened; the others are then closed. */
export async function openOperationsPort(options: OperationsPortOptions): Promise<OperationsPort> {
  const { option, mayBeInstance, clock, log } = options;
  const router = new Routes();
  addMetricsRoutes(router, options.operations);
  const app = createKoa(log);
  app.use(router.middleware());
  const answer = app.callback();
  const handle = (request: IncomingMessage, response: ServerResponse): void => {
    const refusal = options.browsers.judge(request, response);
    if (refusal === undefined) void answer(request, response);
    else sendError(response, refusal);
  };
  const http = new HttpSide(
    {
      handle,
      upgrade: (_, socket) => socket.destroy(),
      close() {},
    },
    clock,
    log,
  );
  // gRPC clients receive the error that there are no such methods.
  const http2 = createGrpcServer({
    methods: [],
    implement: () => undefined,
    clock,
    fallback: http2Side({ handle, clock, bodyBytesMax }),
  });
  const ports: ClientPort[] = [];
  const close = async (): Promise<void> => {
    await Promise.all(ports.map((port) => port.close()));
    await Promise.all([http2.close(0), http.close(0)]);
  };
  try {
    for (const address of options.listen) {
      ports.push(await listen({ ...address, option, mayBeInstance, clock, log, http2, http, connectionsMax }));
    }
  } catch (error) {
    await close();
    throw error;
  }
  return { addresses: ports.map(({ address }) => address), routes: router.declarations, close };
}
