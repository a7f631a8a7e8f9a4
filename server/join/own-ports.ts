// Adapter: tries the ports of a core node before it founds or joins a cluster.

import { createServer, isIP, type Server } from 'node:net';
import { hasAddress } from '../../common/port/listener/free-bind.ts';
import { listenFailure } from '../../common/port/listener/listen-failure.ts';
import { withDeadline } from '../../common/runtime/at-most.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { StartError } from '../../common/runtime/role.ts';
import { startsTls } from '../../common/tls/tls-acceptor.ts';
import type { ListenUrl } from '../options/tls-config.ts';

/**
 * Listens for a while, and resolves with the address of the first caller that begins a TLS
 * handshake, if any. Rejects with a StartError if a port cannot be opened.
 */
export async function listenForCallers(
  urls: readonly ListenUrl[],
  clock: Clock,
  ms: number,
): Promise<string | undefined> {
  const servers: Server[] = [];
  const over = new AbortController();
  let heard: (caller: string | undefined) => void = () => {};
  const caller = new Promise<string | undefined>((resolve) => {
    heard = resolve;
  });
  try {
    for (const url of urls.filter(({ path }) => path === undefined)) {
      const server = createServer((socket) => {
        over.signal.addEventListener('abort', () => socket.destroy());
        socket.on('error', () => socket.destroy());
        socket.once('data', (head: Buffer) => (startsTls(head) ? heard(socket.remoteAddress) : socket.destroy()));
      });
      server.maxConnections = 8;
      servers.push(server);
      await new Promise<void>((resolve, reject) => {
        server.on('error', (error) => reject(new StartError(listenFailure(error, url, '--address'), { cause: error })));
        server.listen({ host: url.host || undefined, port: url.port }, resolve);
      });
    }
    return await withDeadline(clock, ms, caller, () => undefined);
  } finally {
    over.abort();
    await Promise.all(servers.map((server) => new Promise((closed) => server.close(closed))));
  }
}

/** Rejects with a StartError if the node must listen on `address`, and the machine lacks it. Opens none of the ports. */
export async function requireAddress(address: string, urls: readonly ListenUrl[]): Promise<void> {
  const isListening = isIP(address) !== 0 && urls.some(({ host }) => host === address);
  // The listeners report every other error.
  if (!isListening || (await hasAddress(address).catch(() => true))) return;
  throw new StartError(`no interface of this machine has ${address}; wait for the network, or correct --address`);
}
