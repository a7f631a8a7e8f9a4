// Connects two sockets so that neither side notices the proxy: bytes pass in both directions, each
// as fast as its reader takes them; one side may end and still receive; a reset is passed on.

import type { Socket } from 'node:net';
import { writeBorrowed } from './borrowed-bytes.ts';
import type { Leg } from './leg.ts';

export interface JoinedSockets {
  readonly client: Socket;
  /** Its chunks need only be valid during their `data` event. */
  readonly instance: Socket;
  readonly leg: Leg;
}

/** Resolves once both sockets have closed, with the first error, if any. */
export function joinSockets({ client, instance, leg }: JoinedSockets): Promise<string | undefined> {
  leg.attempt?.countAsRequest(false);
  return new Promise((resolve) => {
    let problem: string | undefined;
    let open = 2;
    const follow = (side: string, from: Socket, to: Socket, count: (bytes: number) => void): void => {
      from.on('data', (chunk: Buffer) => {
        count(chunk.length);
        if (!(from === instance ? writeBorrowed(to, chunk) : to.write(chunk))) from.pause();
      });
      to.on('drain', () => from.resume());
      from.on('error', (error) => {
        problem ??= `${side}: ${error.message}`;
      });
      const closed = (hadError: boolean): void => {
        if (hadError) resetSocket(to);
        // Closed by us: after a normal end, the other side closes by itself.
        else if (!from.readableEnded || !from.writableFinished) to.destroy();
        if (--open === 0) resolve(problem);
      };
      if (from.destroyed) closed(false);
      else from.on('close', closed);
      if (from.readableEnded) to.end();
      else from.on('end', () => to.end());
      from.resume();
    };
    follow('client', client, instance, (bytes) => leg.sent(bytes));
    follow('instance', instance, client, (bytes) => leg.received(bytes));
  });
}

/** Only plain TCP can be reset, and only before it has begun to end. */
export function resetSocket(socket: Socket): void {
  if (socket.destroyed) return;
  if (socket.writableEnded) socket.destroySoon();
  else if ('encrypted' in socket || socket.localPort === undefined) socket.destroy();
  else socket.resetAndDestroy();
}
