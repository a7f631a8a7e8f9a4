// Gives koa a JSON answer as text. Given an object, koa tests whether it is a `Response`, and that
// name makes Node.js load `fetch` and web streams: about 3 MB for the first request to /health.

import type { Context } from 'koa';

export function setJsonBody(context: Pick<Context, 'body' | 'type'>, value: object | boolean): void {
  context.type = 'json';
  context.body = JSON.stringify(value);
}
