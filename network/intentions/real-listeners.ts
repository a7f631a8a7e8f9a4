// Adapter: the sockets of this machine that wait for clients. Linux only; elsewhere, there are none.

import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { socketTablePlace } from '../../common/host/address-octets.ts';
import type { Listener } from './listeners.ts';

/** In /proc/net, the states of a TCP socket that listens, and of a UDP socket without a peer. */
const waitingStates = { tcp: '0A', udp: '07' } as const;

export async function readListeners(ports: ReadonlySet<number>): Promise<Listener[]> {
  const found = new Map<string, Listener>();
  for (const path of ['tcp', 'tcp6', 'udp', 'udp6'].map((name) => `/proc/self/net/${name}`).filter(existsSync)) {
    const [file, isUdp] = [await open(path), path.includes('udp')];
    try {
      for await (const line of file.readLines()) {
        const [, local = '', , state, , , , user, , inode] = line.trim().split(/\s+/);
        const [, digits] = local.split(':');
        const isWaiting = state === waitingStates[isUdp ? 'udp' : 'tcp'];
        // The listeners come first, and a busy server has very many connections.
        if (digits !== undefined && !isWaiting && !isUdp) break;
        if (!isWaiting || !ports.has(Number(`0x${digits}`))) continue;
        const socket = user === '0' ? Number(inode) : undefined;
        found.set(`${path} ${local}`, { ...socketTablePlace(local), user: Number(user), isUdp, socket });
      }
    } finally {
      await file.close();
    }
  }
  return [...found.keys()].sort().map((key) => found.get(key)!);
}
