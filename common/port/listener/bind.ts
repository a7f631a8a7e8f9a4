// Makes a server listen on a TCP address or a Unix socket. Node removes the file of a Unix socket
// when the server closes, but a killed server leaves it, and then no server can listen there. So an
// abandoned file is replaced. A TCP socket may outlive the process: kept-sockets.ts. It
// is marked, so that no proxy on this machine leads clients to it: port-marks.ts. Its address may come
// later: DESIGN.md.

import { lstat, unlink } from 'node:fs/promises';
import { type AddressInfo, connect, type ListenOptions, type Server } from 'node:net';
import type { HostPort } from '../../config/host-port.ts';
import { systemAddresses } from '../../host/system-lookup.ts';
import type { AwaitedAddresses } from './awaited-addresses.ts';
import { listenFreely } from './free-bind.ts';
import { dropKept, openKept, type SocketPlace } from './kept-sockets.ts';
import { markPort } from './port-marks.ts';
import { descriptorOf } from './socket-facts.ts';

/** Connections that wait to be accepted. Node's 511 overflow when a fleet connects at once. */
const backlog = 4_096;

export interface BindOptions extends HostPort {
  /** The port gives no rights to local clients, so users may register it as a service. */
  readonly mayBeInstance?: boolean | undefined;
}

/** Like the kept sockets, it belongs to the whole process. */
let awaited: AwaitedAddresses | undefined;

/** From now on, an address that this machine lacks is no error; `addresses` reports it. */
export function bindEarly(addresses: AwaitedAddresses | undefined): void {
  awaited = addresses;
}

/** Call this when the settings no longer have the place, while the role continues. */
export function stopAwaiting(place: HostPort): void {
  awaited?.delete(place);
}

/**
 * Resolves with the address, which has the chosen port if `port` was 0. Rejects with Node's error.
 */
export async function bind(server: Server, wanted: BindOptions): Promise<HostPort> {
  const { host, port, path } = wanted;
  if (path !== undefined) await removeStaleSocket(path);
  const address = host === 'localhost' ? await localhostAddress() : host;
  const place = path === undefined ? { ...(address === '' ? {} : { host: address }), port } : { path };
  await listenKept(server, place, { transport: 'tcp', ...wanted });
  if (path !== undefined) return { host, port, path };
  const actual = server.address() as AddressInfo;
  const bound = { host, port: actual.port };
  awaited?.add(bound, actual.address);
  if (wanted.mayBeInstance === true) return bound;
  try {
    // Clients can connect to a kept port between two processes, so its mark is kept as well.
    await markPort(server, (mark, name) => listenKept(mark, { path: name }, { transport: 'mark', host, port }));
  } catch (error) {
    unbind(server, wanted, () => {});
    throw error;
  }
  return bound;
}

/** Many systems list ::1 first. But etcd listens on 127.0.0.1, and that is the default of all clients. */
async function localhostAddress(): Promise<string> {
  const addresses = await systemAddresses('localhost');
  return (addresses.find(({ family }) => family === 4) ?? addresses[0]!).address;
}

/** Closes a server that `bind` has opened, while the role continues. Its connections stay. */
export function unbind(server: Server, place: HostPort, closed: () => void): void {
  for (const transport of ['tcp', 'mark'] as const) dropKept({ transport, ...place });
  server.close(closed);
}

function listenKept(server: Server, place: ListenOptions, kept: SocketPlace): Promise<void> {
  return openKept(kept, async (inherited) => {
    await listening(server, inherited === undefined ? place : { fd: inherited }).catch(
      async (error: NodeJS.ErrnoException & { readonly address?: string }) => {
        const mayComeLater = awaited !== undefined && error.code === 'EADDRNOTAVAIL';
        const fd = mayComeLater
          ? await listenFreely({ host: error.address ?? '', port: kept.port }, backlog)
          : undefined;
        if (fd === undefined) throw error;
        await listening(server, { fd });
      },
    );
    return descriptorOf(server);
  });
}

function listening(server: Server, place: ListenOptions | { readonly fd: number }): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ ...place, backlog }, () => {
      server.off('error', reject);
      resolve();
    });
  });
}

/**
 * Leaves the file if a server listens on it or if it is not a socket: listening then fails with
 * EADDRINUSE.
 */
async function removeStaleSocket(path: string): Promise<void> {
  // Errors are ignored: if the path cannot be used, listening on it fails and says why.
  const found = await lstat(path).catch(() => undefined);
  if (found?.isSocket() && (await isAbandoned(path))) await unlink(path).catch(() => {});
}

/**
 * Only ECONNREFUSED proves that no server listens. A server that is too busy to accept causes a
 * different error.
 */
function isAbandoned(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path });
    socket.once('connect', () => {
      socket.destroy();
      resolve(false);
    });
    socket.once('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'ECONNREFUSED'));
  });
}
