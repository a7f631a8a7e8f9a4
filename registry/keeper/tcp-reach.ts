// Adapter: finds out whether an instance accepts TCP connections. It sends no data.

import { connect, type Socket } from 'node:net';

/**
 * `unknown`: this process could not ask, for example because it has no free descriptors. That says
 * nothing about the instance.
 */
export type Reach = 'alive' | 'dead' | 'unknown';

/** A packet may be lost, so a second connection starts before the first one has timed out. */
const secondAttemptMs = 400;
export const reachTimeoutMs = 1_000;
const ownProblems = new Set(['EMFILE', 'ENFILE', 'ENOBUFS', 'ENOMEM', 'EACCES', 'EPERM', 'EADDRNOTAVAIL']);

/** Resolves after `reachTimeoutMs` at the latest. */
export function tcpReach(host: string, port: number): Promise<Reach> {
  return new Promise((resolve) => {
    const sockets: Socket[] = [];
    const settle = (reach: Reach): void => {
      clearTimeout(second);
      clearTimeout(last);
      for (const socket of sockets) socket.destroy();
      resolve(reach);
    };
    const attempt = (): void => {
      const socket = connect({ host, port });
      sockets.push(socket);
      socket.once('connect', () => settle('alive'));
      socket.on('error', (error: NodeJS.ErrnoException) =>
        settle(ownProblems.has(error.code ?? '') ? 'unknown' : 'dead'),
      );
    };
    const second = setTimeout(attempt, secondAttemptMs);
    // If this process was busy, a connection may be established that it has not noticed yet.
    const last = setTimeout(() => setImmediate(() => settle('dead')), reachTimeoutMs);
    attempt();
  });
}
