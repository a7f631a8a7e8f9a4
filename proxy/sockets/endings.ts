// Tells a reset from an orderly end, and resets sockets of every kind.

import type { Socket } from 'node:net';
import { hasUnreadReset } from '../../common/port/listener/kernel-tcp.ts';
import { InstanceSocket } from './open-instance.ts';

/** For a socket that has reported the end of its stream. */
export function wasReset(socket: Socket): boolean {
  return (socket instanceof InstanceSocket && socket.hasFailedByReset) || hasUnreadReset(socket);
}

/** Only plain TCP can be reset, and only before it has begun to end. Otherwise it still writes what it has. */
export function resetSocket(socket: Socket): void {
  if (socket.destroyed) return;
  if (socket.writableEnded) socket.destroySoon();
  else if ('encrypted' in socket || socket.connecting || socket.localPort === undefined) socket.destroy();
  else socket.resetAndDestroy();
}

/** Like `resetSocket`, but it writes nothing more. */
export function cutSocket(socket: Socket): void {
  resetSocket(socket);
  socket.destroy();
}

/** What Node has read from the socket and not passed on. The socket delivers nothing more. */
export function unreadOf(socket: Socket): Buffer {
  const chunks: Buffer[] = [];
  socket.removeAllListeners('data').pause();
  while (socket.readableLength > 0) chunks.push(socket.read() as Buffer);
  return Buffer.concat(chunks);
}
