// Adapter: saves the pipelined requests of a client whose connection has broken. A client may send several and close
// without reading. Its machine then resets the connection at the first response, but a server would have got them all.

import { readSync } from 'node:fs';
import { unreadOf } from '../sockets/endings.ts';
import type { SocketWriter } from '../sockets/socket-writer.ts';

/** No other limit counts a connection that has closed. */
const bytesMax = 1024 * 1024;
const chunkBytes = 64 * 1024;
export const leftClientsMax = 128;

/** Returns a function that takes what the client has sent and nobody has read, once its socket has closed. */
export function keepUnread(writer: SocketWriter): () => Buffer {
  const ofKernel: Buffer[] = [];
  writer.onBroken = (fd) => {
    writer.onBroken = undefined;
    try {
      for (let total = 0; total < bytesMax;) {
        const chunk = Buffer.allocUnsafe(chunkBytes);
        const bytes = readSync(fd, chunk);
        if (bytes === 0) return;
        total += bytes;
        ofKernel.push(chunk.subarray(0, bytes));
      }
    } catch {
      // The input ends with the reset.
    }
  };
  return () => Buffer.concat([unreadOf(writer.socket), ...ofKernel]);
}
