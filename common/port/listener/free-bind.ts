// Adapter: binds sockets to addresses that this machine does not have yet, which Node cannot do, and
// finds out whether it has one. DESIGN.md has the rules.

import { createSocket } from 'node:dgram';
import { closeSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import type { HostPort } from '../../config/host-port.ts';
import { addressOctets } from '../../host/address-octets.ts';
import { assert } from '../../runtime/assert.ts';
import { loadCLibrary } from '../../runtime/c-library.ts';
import { codeOf } from '../../runtime/error-text.ts';

/** Level and name of IP_FREEBIND, which IPv6 sockets obey too. */
export const freeBindOption = [0, 15] as const;
const reuseAddressOption = [1, 2] as const;
const [inet, inet6] = [2, 10];
/** SOCK_STREAM, SOCK_NONBLOCK and SOCK_CLOEXEC. */
const streamLikeNode = 0o2004001;

/**
 * Resolves with the descriptor of a listening TCP socket, or with undefined if this system cannot
 * make one. Errors have the same codes as Node's.
 */
export async function listenFreely({ host, port }: HostPort, backlog: number): Promise<number | undefined> {
  const library = addressOctets(host) === undefined ? undefined : await loadCLibrary();
  if (library === undefined) return undefined;
  const call = (name: string, parameters: string, ...args: readonly (number | Buffer)[]): number =>
    library.check(name, library.call<(...all: typeof args) => number>(`int ${name}(${parameters})`)(...args));
  const [name, yes] = [socketName(host, port), Buffer.of(1, 0, 0, 0)];
  const fd = call('socket', 'int, int, int', isIPv6(host) ? inet6 : inet, streamLikeNode, 0);
  try {
    for (const option of [reuseAddressOption, freeBindOption]) {
      call('setsockopt', 'int, int, int, void *, unsigned int', fd, ...option, yes, yes.length);
    }
    call('bind', 'int, void *, unsigned int', fd, name, name.length);
    call('listen', 'int, int', fd, backlog);
    return fd;
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

/** The list of interfaces cannot tell: it lacks bridges without a carrier, and has tentative addresses. */
export function hasAddress(address: string): Promise<boolean> {
  const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4');
  return new Promise<boolean>((resolve, reject) => {
    socket.on('error', (error) => (codeOf(error) === 'EADDRNOTAVAIL' ? resolve(false) : reject(error)));
    socket.bind({ address, port: 0 }, () => resolve(true));
  }).finally(() => socket.close());
}

/** An address and port as the structure `sockaddr_in` or `sockaddr_in6`. */
export function socketName(host: string, port: number): Buffer {
  const octets = addressOctets(host);
  assert(octets !== undefined, 'the host is an IP address');
  const isV4 = octets.length === 4;
  const name = Buffer.alloc(isV4 ? 16 : 28);
  name.writeUInt16LE(isV4 ? inet : inet6, 0);
  name.writeUInt16BE(port, 2);
  octets.copy(name, isV4 ? 4 : 8);
  return name;
}
