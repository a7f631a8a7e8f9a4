// Adapter: finds out whether an instance accepts TCP connections. It sends no data. Servers count
// empty connections against a client, so where it can, it does not complete the handshake
// (quiet-socket.ts). A caller that repeats probes must ration those that are seen (probe-ration.ts).

import { connect, isIP, type Socket } from 'node:net';
import { systemAddresses } from '../../common/host/system-lookup.ts';
import { loadCLibrary } from '../../common/linux/c-library.ts';
import { testSegmentBytes } from '../records/intentions/probe-segments.ts';
import { type OpenQuietSocket, type QuietSocket, quietSockets } from './quiet-socket.ts';

/**
 * `unknown`: this process could not ask, for example because it has no free descriptors. That says
 * nothing about the instance.
 */
export type Reach = 'alive' | 'dead' | 'unknown';

/** `seen`: it is alive, and its program may have got a connection. With any other result it got none. */
export type ProbeResult = Reach | 'seen';

/** Never rejects. */
export type ProbePort = (host: string, port: number) => Promise<ProbeResult>;

/** A packet may be lost, so a second connection starts before the first one has timed out. */
const secondAttemptMs = 400;
export const reachTimeoutMs = 1_000;
/** The pause between two looks at a socket doubles, because most servers answer at once or never. */
const pollMs = { min: 1, max: 32 } as const;
/** Hundreds of starts in one turn of the event loop would delay the resets until the ACKs have left. */
const startsPerTurnMax = 16;
/** How many addresses of a host name are tried. */
const addressesMax = 8;
const ownProblems = new Set(['EMFILE', 'ENFILE', 'ENOBUFS', 'ENOMEM', 'EACCES', 'EPERM', 'EADDRNOTAVAIL']);
/** Only a connection that the server has accepted fails like this. */
const resets = new Set(['ECONNRESET', 'EPIPE']);

let opener: Promise<OpenQuietSocket | undefined> | undefined;
let testOpener: typeof opener;
let startsInTurn = 0;

/**
 * Resolves at most `reachTimeoutMs` after the probe has started. The first call loads the C library.
 * `source` is the IP address to send from; by default, the route decides.
 */
export async function probePort(host: string, port: number, source?: string): Promise<ProbeResult> {
  opener ??= loadCLibrary().then((library) => library && quietSockets(library));
  const open = await opener;
  // Only Node knows the index of the interface in `fe80::1%eth0`.
  return open === undefined || host.includes('%')
    ? plainProbe(host, port, source)
    : quietProbe(open, host, port, source);
}

/** A probe that a guard judges like any caller, without noting it. An ordinary connection of a stranger is `withheld`. */
export async function testPort(address: string, port: number, isStranger: boolean): Promise<Reach | 'withheld'> {
  testOpener ??= loadCLibrary().then((library) => library && quietSockets(library, testSegmentBytes));
  const open = await testOpener;
  if (open === undefined) return isStranger ? 'withheld' : reachOf(await plainProbe(address, port));
  return reachOf(await quietProbe(open, address, port));
}

/** For a single probe, which needs no ration. */
export async function tcpReach(host: string, port: number): Promise<Reach> {
  return reachOf(await probePort(host, port));
}

export function reachOf(result: ProbeResult): Reach {
  return result === 'seen' ? 'alive' : result;
}

/** Works on every system, and a living server always sees it. */
export function plainProbe(host: string, port: number, source?: string): Promise<ProbeResult> {
  return new Promise((resolve) => {
    const sockets: Socket[] = [];
    let isSettled = false;
    const settle = (result: ProbeResult): void => {
      isSettled = true;
      clearTimeout(second);
      clearTimeout(last);
      for (const socket of sockets) socket.destroy();
      resolve(result);
    };
    const attempt = (): void => {
      if (isSettled) return;
      const socket = connect({ host, port, localAddress: source });
      sockets.push(socket);
      socket.once('connect', () => settle('seen'));
      socket.on('error', (error) => settle(resultOf(error)));
    };
    // If this process was busy, a connection may be established that it has not noticed yet.
    const second = setTimeout(() => setImmediate(attempt), secondAttemptMs);
    const last = setTimeout(() => setImmediate(() => settle('dead')), reachTimeoutMs);
    attempt();
  });
}

async function quietProbe(open: OpenQuietSocket, host: string, port: number, source?: string): Promise<ProbeResult> {
  await turnToStart();
  const startMs = performance.now();
  const addresses = isIP(host) === 0 ? await addressesOf(host || 'localhost') : [host];
  if (typeof addresses === 'string') return addresses;
  const waiting = new Set<QuietSocket>();
  const results: ProbeResult[] = [];
  let attempts = 0;
  const attempt = (): void => {
    try {
      waiting.add(open(addresses[attempts++ % addresses.length]!, port, source));
    } catch (error) {
      results.push(resultOf(error));
    }
  };
  attempt();
  for (let pauseMs: number = pollMs.min; ; pauseMs = Math.min(2 * pauseMs, pollMs.max)) {
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    const nowMs = performance.now();
    for (const socket of waiting) {
      if (socket.isWaiting()) continue;
      waiting.delete(socket);
      results.push(finish(socket));
    }
    const isAlive = results.includes('alive') || results.includes('seen');
    if (isAlive || results.length >= addresses.length || nowMs >= startMs + reachTimeoutMs) break;
    const waitingMax = nowMs < startMs + secondAttemptMs ? 1 : 2;
    if (waiting.size < waitingMax && attempts < Math.max(2, addresses.length)) attempt();
  }
  results.push(...Array.from(waiting, finish));
  if (results.includes('seen')) return 'seen';
  return results.includes('alive') ? 'alive' : results[0]!;
}

async function turnToStart(): Promise<void> {
  while (startsInTurn >= startsPerTurnMax) await new Promise((resolve) => setImmediate(resolve));
  if (startsInTurn++ > 0) return;
  setImmediate(() => {
    startsInTurn = 0;
  });
}

function finish(socket: QuietSocket): ProbeResult {
  try {
    return ({ unanswered: 'dead', unseen: 'alive', seen: 'seen' } as const)[socket.close()];
  } catch (error) {
    return resultOf(error);
  }
}

/** The second address is of the other family, because a whole family may be unreachable (RFC 8305 section 4). */
function addressesOf(host: string): Promise<readonly string[] | ProbeResult> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => setImmediate(() => resolve('dead')), reachTimeoutMs);
    void systemAddresses(host)
      .then((found) => {
        const other = found.find(({ family }) => family !== found[0]!.family);
        const ordered = new Set([found[0], other, ...found].flatMap((entry) => entry?.address ?? []));
        return [...ordered].slice(0, addressesMax);
      })
      .then(resolve, (error: unknown) => resolve(resultOf(error)))
      .finally(() => clearTimeout(timer));
  });
}

function resultOf(error: unknown): ProbeResult {
  const { code = '' } = error as NodeJS.ErrnoException;
  if (resets.has(code)) return 'seen';
  return ownProblems.has(code) ? 'unknown' : 'dead';
}
