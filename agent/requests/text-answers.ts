// The answers that are not JSON: a line of text, or nothing.

import type { Context } from 'koa';

export function answerText(context: Context, status: number, text: string): void {
  context.status = status;
  context.type = 'text/plain; charset=utf-8';
  context.body = text;
}

/** Consul reports success with status 200, an empty body and no content type. */
export function answerDone(context: Context): void {
  context.status = 200;
  context.body = '';
  context.remove('Content-Type');
}
