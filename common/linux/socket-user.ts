// Adapter: which account of this machine is at the other end of a TCP connection. Linux only.

import { readdir, readFile, readlink } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { plainAddress, socketTablePlace } from '../host/address-octets.ts';

/**
 * Undefined if no other process of this machine has that end open. This process does not count, because it makes
 * connections for others: their checks, and what they send through the proxy.
 */
export async function socketUser({
  localAddress,
  localPort,
  remoteAddress,
  remotePort,
}: Socket): Promise<number | undefined> {
  const isAt = (text: string, address = '', port?: number): boolean => {
    if (Number.parseInt(text.slice(-4), 16) !== port) return false;
    return socketTablePlace(text).address === plainAddress(address);
  };
  const tables = await Promise.all(
    ['tcp', 'tcp6'].map((name) => readFile(`/proc/self/net/${name}`, 'utf8').catch(() => '')),
  );
  for (const line of tables.flatMap((table) => table.split('\n').slice(1))) {
    const [, own = '', other = '', , , , , user, , inode] = line.trim().split(/\s+/);
    if (!isAt(own, remoteAddress, remotePort) || !isAt(other, localAddress, localPort)) continue;
    // A socket that its process has closed has no inode, and appears as root's.
    return inode === '0' || (await ownFiles()).includes(`socket:[${inode}]`) ? undefined : Number(user);
  }
  return undefined;
}

async function ownFiles(): Promise<string[]> {
  const descriptors = await readdir('/proc/self/fd');
  return Promise.all(descriptors.map((fd) => readlink(`/proc/self/fd/${fd}`).catch(() => '')));
}
