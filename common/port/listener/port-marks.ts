// Adapter: tells the proxies of this machine which TCP ports are Rollcall's own. Those ports trust
// local programs, and a proxy is one, so it must not lead its clients there.
//
// On Linux, a port's mark is an abstract Unix socket that is named after it (unix(7)). Like the
// port, it belongs to the network namespace, needs no file and no common user, and ends with its
// process. On other systems, a process knows only its own marks.

import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import type { HostPort } from '../../config/host-port.ts';
import { plainAddress } from '../../host/address-octets.ts';

const hasAbstractSockets = process.platform === 'linux';
/** The last listener on a port keeps the mark while it finishes its connections. The next one waits. */
const retryMs = 50;
/** The marks of this process, by name. */
const ownMarks = new Map<string, Server>();
/** Questions in progress, by name. A burst of connections shares one, because each takes a file descriptor. */
const questions = new Map<string, Promise<boolean>>();

let markedCount = 0;

/** Makes `mark` listen at `path`. Rejects with Node's error. */
export type OpenMark = (mark: Server, path: string) => Promise<void>;

/** Marks the port of a listening server until the server and its last connection have closed. */
export async function markPort(server: Server, open: OpenMark): Promise<void> {
  const { address, port } = server.address() as AddressInfo;
  const name = markName({ host: address, port });
  let mark: Server | undefined;
  ownMarks.set(name, server);
  markedCount++;
  server.once('close', () => {
    if (ownMarks.get(name) === server) ownMarks.delete(name);
    mark?.close();
  });
  if (!hasAbstractSockets) return;
  const openMark = (): Promise<void> => {
    // An asker has its answer even if accepting it fails.
    mark = createServer((asker) => asker.destroy()).on('error', () => {});
    return open(mark.unref(), name);
  };
  const takeOver = async (): Promise<void> => {
    await delay(retryMs, undefined, { ref: false });
    if (server.listening) openMark().catch(takeOver);
  };
  await openMark().catch(({ code }: NodeJS.ErrnoException) => {
    if (code !== 'EADDRINUSE') throw new Error(`cannot open the Unix socket that marks the port for proxies: ${code}`);
    void takeOver();
  });
}

/** Grows whenever this process marks a port. */
export function marksVersion(): number {
  return markedCount;
}

/** Whether this process has marked a listener there. `host` is an IP address, or `0.0.0.0` or `::`. */
export function isMarkedHere(place: HostPort): boolean {
  return ownMarks.has(markName(place));
}

/** Whether any process has marked the port. Rejects if the system does not say. */
export async function isMarked(place: HostPort): Promise<boolean> {
  return isMarkedHere(place) || (hasAbstractSockets && ask(markName(place)));
}

/**
 * Other releases look for the same name. It fills the whole address of the socket, because releases
 * of Node.js differ in how they pad a shorter one.
 */
export function markName({ host, port }: HostPort): string {
  return `\0rollcall port ${plainAddress(host)} ${port} `.padEnd(108, '.');
}

function ask(name: string): Promise<boolean> {
  return questions.getOrInsertComputed(name, () => exists(name).finally(() => questions.delete(name)));
}

function exists(path: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = connect({ path }, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      // EAGAIN: the owner is frozen or restarts, and the queue of its mark is full.
      if (error.code === 'ECONNREFUSED' || error.code === 'EAGAIN') resolve(error.code === 'EAGAIN');
      else reject(error);
    });
  });
}
