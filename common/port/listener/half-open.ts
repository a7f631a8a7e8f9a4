// HTTP/1.1 clients that end their side and wait for the answer, as `printf … | nc -N` does. Node
// would end the connection at once. Clients that have gone look the same until something is written
// to them, so streams end, and an answer that has not begun has a limited time to do so.

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../runtime/clock.ts';

const answerMsMax = 5_000;
const endEvent = 'rollcall:clientEnd';

/** Calls `listener` once the client has ended its side, at once if it already has. */
export function onClientEnd(response: ServerResponse, listener: () => void): void {
  if (response.socket?.readableEnded) listener();
  else response.once(endEvent, listener);
}

export function answerHalfOpen(server: Server, clock: Clock): void {
  const newest = new WeakMap<Duplex, ServerResponse>();
  // Not documented, but in every version.
  (server as Server & { httpAllowHalfOpen: boolean }).httpAllowHalfOpen = true;
  server.on('request', (request: IncomingMessage, response: ServerResponse) => newest.set(request.socket, response));
  server.on('connection', (socket: Socket) => {
    socket.on('end', () => {
      const response = newest.get(socket);
      // Node ends idle connections itself, and others are no longer HTTP.
      if (response === undefined || response.writableFinished) return;
      if (response.headersSent) {
        socket.end();
        return;
      }
      const timer = clock.after(answerMsMax, () => {
        if (!response.headersSent) socket.destroy();
      });
      response.once('close', () => timer.cancel());
      response.emit(endEvent);
    });
  });
}
