// Adapter: decides whether a connection of the proxy has ended at a port of Rollcall on this
// machine (common/port/listener/port-marks.ts). It judges by the addresses of the open socket, so no
// host name and no spelling of an address leads around it.

import { createSocket } from 'node:dgram';
import { isIPv4, type Socket } from 'node:net';
import { type HostPort, isLoopback } from '../../common/config/host-port.ts';
import { plainAddress } from '../../common/host/address-octets.ts';
import { isMarked, marksVersion } from '../../common/port/listener/port-marks.ts';
import type { Block } from '../../network/virtual/range.ts';

/** How long a place where something listens, and for which there is no mark, stays unmarked. */
const knownMs = 1_000;
let known = { unmarked: new Set<string>(), untilMs: 0, version: 0 };
const discardPort = 9;
/** Binding fails for the address of another machine; with `ip_nonlocal_bind`, connecting does. */
const foreign: readonly unknown[] = ['EADDRNOTAVAIL', 'ENETUNREACH', 'EINVAL'];

/** The virtual addresses of this process. A connection to one would come back to the proxy. */
let virtualRange: Pick<Block, 'has'> | undefined;

export function setVirtualRange(range: Pick<Block, 'has'> | undefined): void {
  virtualRange = range;
}

export function isVirtual(address: string): boolean {
  return virtualRange?.has(address) ?? false;
}

/** `socket` is connected to `dialed`. Takes no time for an address that was just asked about. May reject. */
export function isOwnPort(socket: Socket, dialed: HostPort): boolean | Promise<boolean> {
  if (performance.now() > known.untilMs || known.version !== marksVersion()) {
    known = { unmarked: new Set(), untilMs: performance.now() + knownMs, version: marksVersion() };
  }
  const { unmarked } = known;
  if (unmarked.has(`${dialed.host} ${dialed.port}`)) return false;
  const { localAddress, remoteAddress, remotePort: port } = socket;
  // The connection has been reset, and carries nothing.
  if (localAddress === undefined || remoteAddress === undefined || port === undefined) return false;
  const host = plainAddress(remoteAddress);
  const key = `${host} ${port}`;
  if (unmarked.has(key)) return false;
  const places = [host, ...(isIPv4(host) ? ['0.0.0.0', '::'] : ['::'])].map((each) => ({ host: each, port }));
  return Promise.all(places.map(isMarked)).then(([isBoundThere, ...everywhere]) => {
    if (isBoundThere) return true;
    // This is never remembered, because an address may move here at any time.
    if (everywhere.includes(true)) return isOfThisMachine(host, plainAddress(localAddress));
    unmarked.add(key);
    return false;
  });
}

/**
 * `source` is where a connection to `address` came from. With IPv6, that is the address itself if
 * it is ours (RFC 6724 section 5). With IPv4, it may be another address of the interface. The list
 * of interfaces lacks those without a carrier, so the system is asked for a route from `address`,
 * which exists only if it is ours. No packet is sent.
 */
function isOfThisMachine(address: string, source: string): boolean | Promise<boolean> {
  if (address === source || isLoopback(address) || isLoopback(source)) return true;
  if (!isIPv4(address)) return false;
  const socket = createSocket('udp4');
  return new Promise<boolean>((resolve, reject) => {
    socket.on('error', (error: NodeJS.ErrnoException) =>
      foreign.includes(error.code) ? resolve(false) : reject(error),
    );
    socket.on('connect', () => resolve(true));
    socket.bind({ address, port: 0 }, () => socket.connect(discardPort, address));
  }).finally(() => socket.close());
}
