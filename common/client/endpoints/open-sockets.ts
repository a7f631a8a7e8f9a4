// Tracks the open sockets of a client, so that dead ones can be closed: when the host loses an
// address, the kernel keeps the connections from it, and keepalives may notice only after a lease
// has expired.

import type { Duplex } from 'node:stream';

export class OpenSockets {
  readonly #sockets = new Set<Duplex & { readonly localAddress?: string | undefined }>();

  add(socket: Duplex): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
  }

  closeUnlessFrom(addresses: ReadonlySet<string>): void {
    const isLost = lostTest(addresses);
    for (const socket of this.#sockets) {
      const { localAddress } = socket;
      if (isLost(localAddress)) socket.destroy(new Error(`this host no longer has the address ${localAddress}`));
    }
  }
}

export type LostTest = (localAddress: string | undefined) => boolean;

/** All of 127.0.0.0/8 is loopback, not only the configured addresses. */
export function lostTest(addresses: ReadonlySet<string>): LostTest {
  return (address) => address !== undefined && !addresses.has(address) && !address.startsWith('127.');
}
