// Who makes a request, in words for the journal.

import type { Context } from 'koa';

export function clientText({ req }: Pick<Context, 'req'>): string {
  return `a client at ${req.socket.remoteAddress ?? 'an unknown address'}`;
}
