// The socket calls of the C library, with their addresses and constants, which are the same on x86-64
// and arm64. Callers decide what a failure means.

import { addressOctets } from '../host/address-octets.ts';
import { assert } from '../runtime/assert.ts';
import type { CLibrary } from './c-library.ts';

export const inet = 2;
export const inet6 = 10;
export const socketLevel = 1;
/** SOCK_STREAM, SOCK_NONBLOCK and SOCK_CLOEXEC. */
export const streamLikeNode = 0o2004001;
export const datagramCloseOnExec = 0o2000002;

export function socketCalls({ call }: CLibrary) {
  type Call = (...args: (number | Buffer)[]) => number;
  return {
    socket: call<Call>('int socket(int, int, int)'),
    bind: call<Call>('int bind(int, void *, unsigned int)'),
    listen: call<Call>('int listen(int, int)'),
    connect: call<Call>('int connect(int, void *, unsigned int)'),
    setOption: call<Call>('int setsockopt(int, int, int, void *, unsigned int)'),
    getOption: call<Call>('int getsockopt(int, int, int, void *, void *)'),
  };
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
