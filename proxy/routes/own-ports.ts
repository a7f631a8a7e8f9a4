// Adapter: decides whether a connection of the proxy has ended at a port of Rollcall on this
// machine (common/listener/port-marks.ts). It judges by the addresses of the open socket, so no
// host name and no spelling of an address leads around it.

import type { Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { formatHostPort, isLoopback } from '../../common/config/host-port.ts';
import { isMarked, isMarkedHere } from '../../common/listener/port-marks.ts';

/** How long facts about the machine are used. A port is known only while something listens there. */
const knownMs = 1_000;

interface Facts {
  readonly untilMs: number;
  readonly addresses: ReadonlySet<string>;
  /** Local ports of other programs. */
  readonly foreignPorts: Set<string>;
}

let facts: Facts | undefined;

/** `socket` is connected. Only the first question about a local port takes time, and may reject. */
export function isOwnPort({ localAddress, remoteAddress, remotePort }: Socket): boolean | Promise<boolean> {
  // The connection has been reset, and carries nothing.
  if (remoteAddress === undefined || remotePort === undefined) return false;
  const { addresses, foreignPorts } = currentFacts();
  const place = { host: remoteAddress.replace(/^::ffff:/, '').split('%')[0]!, port: remotePort };
  // The list lacks the addresses of an interface that is down.
  if (!isLoopback(place.host) && remoteAddress !== localAddress && !addresses.has(place.host)) return false;
  const key = formatHostPort(place);
  if (foreignPorts.has(key)) return isMarkedHere(place);
  return isMarked(place).then((isOwn) => {
    if (!isOwn) foreignPorts.add(key);
    return isOwn;
  });
}

function currentFacts(): Facts {
  const nowMs = performance.now();
  if (facts === undefined || nowMs > facts.untilMs) {
    facts = { untilMs: nowMs + knownMs, addresses: interfaceAddresses(), foreignPorts: new Set() };
  }
  return facts;
}

function interfaceAddresses(): ReadonlySet<string> {
  try {
    return new Set(Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address)));
  } catch {
    // The process has no descriptor left, or may not ask. Most local addresses show without it.
    return facts?.addresses ?? new Set();
  }
}
