// Adapter: a TCP server that keeps up with a burst of clients. Node accepts one connection in each turn
// of the event loop, which is too few when the turns are long: the kernel's queue then overflows.

import { createServer, type Server, type ServerOpts, Socket } from 'node:net';
import { acceptWaiting } from './kernel-tcp.ts';

export interface BurstTurns {
  /** Default 128. */
  readonly acceptsPerTurnMax?: number | undefined;
  /** Is told after the connections of each turn whether more may be waiting. */
  readonly onAccepted?: (isCrowded: boolean) => void;
}

/**
 * Its connections are half-open, and send without delay. `server.close` does not wait for all of them.
 * Call `loadKernelTcp` first, or it accepts no faster than Node does.
 */
export function createBurstServer(
  options: Pick<ServerOpts, 'keepAlive' | 'keepAliveInitialDelay' | 'pauseOnConnect'>,
  serve: (socket: Socket) => void,
  { acceptsPerTurnMax = 128, onAccepted }: BurstTurns = {},
): Server {
  const server = createServer({ ...options, allowHalfOpen: true, noDelay: true }, (first) => {
    serve(first);
    for (let count = 1; count < acceptsPerTurnMax; count++) {
      const fd = acceptWaiting(server);
      if (fd === undefined) return onAccepted?.(false);
      const socket = new Socket({ fd, readable: true, writable: true, allowHalfOpen: true }).setNoDelay();
      if (options.keepAlive) socket.setKeepAlive(true, options.keepAliveInitialDelay);
      serve(options.pauseOnConnect ? socket.pause() : socket);
    }
    onAccepted?.(true);
  });
  return server;
}
