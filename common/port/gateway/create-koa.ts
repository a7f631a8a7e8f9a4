// A Koa application that logs requests that fail for reasons of this process.

import Koa, { type Context } from 'koa';
import type { Logger } from '../../log.ts';

/**
 * The client has closed its connection before the end of the response. That is how clients end
 * watches and blocking queries.
 */
const clientLeft: ReadonlySet<unknown> = new Set(['ECONNRESET', 'EPIPE', 'ERR_STREAM_PREMATURE_CLOSE']);

export function createKoa(log: Logger): Koa {
  const app = new Koa();
  app.on('error', (error: NodeJS.ErrnoException, context?: Context) => {
    const isClientGone = context?.req.socket.destroyed === true && clientLeft.has(error.code);
    if (!isClientGone) log.warn('an HTTP request failed', { error: error.message });
  });
  return app;
}
