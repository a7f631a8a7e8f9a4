// Gives a connection that we have accepted to a node:http server.
//
// Node's parser reads directly from the socket's handle. If a request begins before the last answer has drained, Node
// stops that handle and pauses the parser. TLS still delivers the records that it has received, and the paused parser
// takes them for an error ("Parse Error: Paused"). The socket's stream keeps such bytes until the parser resumes.

import type { Server } from 'node:http';
import type { Duplex } from 'node:stream';

export function handToHttp(server: Server, socket: Duplex): void {
  server.emit('connection', socket);
  if (!('encrypted' in socket)) return;
  // A listener for data makes Node feed the parser from the stream, and that lasts.
  const listener = (): void => {};
  socket.on('data', listener).off('data', listener);
}

/** Reads on, unless Node waits for an answer to drain. It then resumes the socket itself, and must get no data before. */
export function resumeHttp(socket: Duplex): void {
  if (!(socket as Duplex & { readonly _paused?: boolean })._paused) socket.resume();
}
