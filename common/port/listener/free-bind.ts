// Adapter: binds sockets to addresses that this machine does not have yet, which Node cannot do, and
// finds out whether it has one. DESIGN.md has the rules.

import { createSocket } from 'node:dgram';
import { closeSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import type { HostPort } from '../../config/host-port.ts';
import { addressOctets } from '../../host/address-octets.ts';
import { loadCLibrary } from '../../linux/c-library.ts';
import { inet, inet6, socketCalls, socketLevel, socketName, streamLikeNode } from '../../linux/socket-calls.ts';
import { codeOf } from '../../runtime/error-text.ts';

/** Level and name of IP_FREEBIND, which IPv6 sockets obey too. */
export const freeBindOption = [0, 15] as const;
const reuseAddressOption = [socketLevel, 2] as const;

/**
 * Resolves with the descriptor of a listening TCP socket, or with undefined if this system cannot
 * make one. Errors have the same codes as Node's.
 */
export async function listenFreely({ host, port }: HostPort, backlog: number): Promise<number | undefined> {
  const library = addressOctets(host) === undefined ? undefined : await loadCLibrary();
  if (library === undefined) return undefined;
  const { bind, listen, setOption, socket } = socketCalls(library);
  const { check } = library;
  const [name, yes] = [socketName(host, port), Buffer.of(1, 0, 0, 0)];
  const fd = check('socket', socket(isIPv6(host) ? inet6 : inet, streamLikeNode, 0));
  try {
    for (const option of [reuseAddressOption, freeBindOption]) {
      check('setsockopt', setOption(fd, ...option, yes, yes.length));
    }
    check('bind', bind(fd, name, name.length));
    check('listen', listen(fd, backlog));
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
