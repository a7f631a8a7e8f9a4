// A Koa application that logs requests that fail for reasons of this process.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { RouterContext } from '@koa/router';
import Koa, { type Context } from 'koa';
import type { Logger } from '../../log.ts';

declare module 'koa' {
  /** Our applications get requests with the types of HTTP/1, and each of them has a router. */
  interface DefaultContext {
    req: IncomingMessage;
    res: ServerResponse;
    params: Record<string, string>;
  }
}

/**
 * The client has closed its connection before the end of the response. That is how clients end
 * watches and blocking queries.
 */
const clientLeft: ReadonlySet<unknown> = new Set(['ECONNRESET', 'EPIPE', 'ERR_STREAM_PREMATURE_CLOSE']);

export type Application = Koa<Koa.DefaultState, RouterContext>;

export function createKoa(log: Logger): Application {
  const app: Application = new Koa();
  app.on('error', (error: NodeJS.ErrnoException, context?: Context) => {
    const isClientGone = context?.req.socket.destroyed === true && clientLeft.has(error.code);
    if (!isClientGone) log.warn('an HTTP request failed', { error: error.message });
  });
  return app;
}
