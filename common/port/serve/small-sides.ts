// The HTTP/1.1 and HTTP/2 sides of a port that has only a few routes with small requests: no calls
// of the service, and no WebSockets.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Logger } from '../../log.ts';
import type { Clock } from '../../runtime/clock.ts';
import { methods } from '../../wire/api/generated/service.ts';
import type { ApiError } from '../../wire/api/status.ts';
import { createGrpcServer } from '../../wire/grpc/server.ts';
import { createKoa } from '../gateway/create-koa.ts';
import { sendError } from '../gateway/unary-endpoint.ts';
import type { BrowserPolicy } from '../routes/browser-policy.ts';
import { errorAnswer } from '../routes/error-answer.ts';
import type { Routes } from '../routes/routes.ts';
import type { Sides } from './client-port.ts';
import { HttpSide } from './http-side.ts';
import { http2Side } from './http2-side.ts';

export interface SmallSidesOptions {
  readonly browsers: BrowserPolicy;
  /** The answer to all other requests and calls. Default: there is no such route or method. */
  readonly refusal?: ApiError;
  /** Default: `smallBodyBytesMax`. */
  readonly bodyBytesMax?: number;
  readonly clock: Clock;
  readonly log: Logger;
}

export const smallBodyBytesMax = 64 * 1024;

export function smallSides(router: Routes, options: SmallSidesOptions): Sides & { close(): Promise<void> } {
  const { bodyBytesMax = smallBodyBytesMax, browsers, clock, log, refusal } = options;
  const app = createKoa(log);
  app.use((context, next) =>
    next().catch((error: unknown) => {
      context.respond = false;
      context.req.resume();
      sendError(context.res, errorAnswer(error, log, context.path));
    }),
  );
  app.use(router.middleware());
  if (refusal !== undefined) {
    app.use((context) => {
      context.respond = false;
      sendError(context.res, errorAnswer(refusal, log, context.path));
    });
  }
  const answer = app.callback();
  const handle = (request: IncomingMessage, response: ServerResponse): void => {
    const objection = browsers.judge(request, response);
    if (objection === undefined) void answer(request, response);
    else sendError(response, objection);
  };
  const http = new HttpSide({ handle, upgrade: (_, socket) => socket.destroy(), close() {} }, clock, log);
  const http2 = createGrpcServer({
    // Without any method, gRPC clients would get the response of the HTTP side.
    methods: refusal === undefined ? [] : [methods.status],
    implement: () => () => Promise.reject(refusal),
    refusal: () => refusal,
    clock,
    fallback: http2Side({ handle, clock, bodyBytesMax }),
  });
  return { http, http2, close: async () => void (await Promise.all([http2.close(0), http.close(0)])) };
}
