// Memory for the bytes of instances on their way to clients. Node allocates a buffer for each read,
// and collecting those costs more than relaying them. So all connections to instances read into one
// buffer, and what a client's socket must keep is copied into one of a few that are used again.

import type { Socket } from 'node:net';

/** A slow client keeps two of these in memory at most. */
const readBytesMax = 256 * 1024;
/** A shorter chunk gets a buffer of its own size, so that it does not keep a long one in memory. */
const sparedBytesMin = 32 * 1024;
const sparesMax = 16;

/** A read and its callback are one step of the event loop, so connections can share it. */
export const readBuffer = Buffer.allocUnsafeSlow(readBytesMax);
const spares: Buffer[] = [];

/** Like `socket.write`, for a chunk that is valid only during this call. */
export function writeBorrowed(socket: Socket, chunk: Buffer): boolean {
  if (chunk.length < sparedBytesMin || socket.writableLength > sparedBytesMin) return socket.write(Buffer.from(chunk));
  const spare = spares.pop() ?? Buffer.allocUnsafeSlow(readBytesMax);
  return socket.write(spare.subarray(0, chunk.copy(spare)), (error) => {
    if (!error && spares.length < sparesMax) spares.push(spare);
  });
}
