// Chooses the ports of `rollcall dev` before anything starts. Ports in use are reported together,
// with their flags, and a port 0 is replaced by a free one, because the roles need each other's
// addresses.

import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';
import { StartError } from '../../common/runtime/role.ts';

/** The port of each role. */
export interface DevPorts {
  readonly client: number;
  readonly peer: number;
  readonly http: number;
  readonly dns: number;
  readonly proxy: number;
  /** The proxy's HTTP port for all services. */
  readonly services: number;
}

export interface WantedPort {
  /** `--client-port` */
  readonly flag: string;
  /** 0 means any free port. */
  readonly port: number;
  readonly udp: boolean;
}

/** Limit for attempts to find a port that is free for both TCP and UDP. */
const attemptsMax = 20;

/** Limit for starts that fail because a port was taken after it had been found free. */
const startsMax = 3;

/**
 * Calls `start` with the ports. Until it listens, the system may give one of them to any outgoing
 * connection. It is then called again with others, so it must undo its work before it rejects.
 */
export async function startOnPorts<T>(
  host: string,
  wanted: readonly WantedPort[],
  start: (ports: readonly number[]) => Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    const ports = await settlePorts(host, wanted);
    try {
      return await start(ports);
    } catch (error) {
      const cause = error instanceof StartError ? (error.cause as NodeJS.ErrnoException | undefined) : undefined;
      if (cause?.code !== 'EADDRINUSE' || attempt === startsMax) throw error;
    }
  }
}

/** Returns the ports in the requested order. Throws a StartError that names every port in use. */
export async function settlePorts(host: string, wanted: readonly WantedPort[]): Promise<readonly number[]> {
  const settled: number[] = [];
  const taken: string[] = [];
  for (const want of wanted) {
    const port = await (want.port === 0 ? anyPort(host, want.udp, settled) : probe(host, want.port, want.udp));
    if (port === undefined) taken.push(`port ${want.port} (${want.flag})`);
    settled.push(port ?? want.port);
  }
  const twice = wanted.find(({ port }, index) => port !== 0 && settled.indexOf(port) < index);
  if (twice !== undefined) throw new StartError(`port ${twice.port} (${twice.flag}) is given to two roles`);
  if (taken.length > 0) throw new StartError(`already in use on ${host}: ${taken.join(', ')}`);
  return settled;
}

async function anyPort(host: string, udp: boolean, settled: readonly number[]): Promise<number> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const port = await probe(host, 0, false);
    if (port === undefined || settled.includes(port)) continue;
    if (!udp || (await probeUdp(host, port)) !== undefined) return port;
  }
  throw new StartError(`no free port found on ${host}`);
}

async function probe(host: string, port: number, udp: boolean): Promise<number | undefined> {
  const free = await probeTcp(host, port);
  return free === undefined || !udp ? free : probeUdp(host, free);
}

/** The port if it is free (for 0, the one that was chosen), or undefined if it is in use. */
export function probeTcp(host: string, port: number): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => decide(error, resolve, reject));
    server.listen({ host, port }, () => {
      const { port: bound } = server.address() as { port: number };
      server.close(() => resolve(bound));
    });
  });
}

function probeUdp(host: string, port: number): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const socket = createSocket('udp4');
    socket.once('error', (error: NodeJS.ErrnoException) => decide(error, resolve, reject));
    socket.bind({ address: host, port, exclusive: true }, () => {
      const bound = socket.address().port;
      socket.close(() => resolve(bound));
    });
  });
}

function decide(
  error: NodeJS.ErrnoException,
  resolve: (port: undefined) => void,
  reject: (error: Error) => void,
): void {
  if (error.code === 'EADDRINUSE') resolve(undefined);
  else reject(new StartError(`cannot listen: ${error.message}`, { cause: error }));
}
