// Adapter: which account of this machine is at the other end of a TCP connection. Linux only.

import type { Socket } from 'node:net';
import { plainAddress } from '../host/address-octets.ts';
import { openFilesOf } from './processes.ts';
import { type KernelSocket, socketsAt } from './sockets.ts';

/**
 * Undefined if no other process of this machine has that end open. This process does not count, because it makes
 * connections for others: their checks, and what they send through the proxy.
 */
export async function socketUser(socket: Socket): Promise<number | undefined> {
  const { localAddress = '', localPort, remoteAddress = '', remotePort = 0 } = socket;
  const isOtherEnd = ({ local, peer }: KernelSocket): boolean =>
    local.address === plainAddress(remoteAddress) &&
    peer.address === plainAddress(localAddress) &&
    peer.port === localPort;
  const found = (await socketsAt('tcp', new Set([remotePort]))).find(isOtherEnd);
  // A socket that its process has closed appears as root's.
  return !found?.inode || openFilesOf('self').includes(`socket:[${found.inode}]`) ? undefined : found.user;
}
