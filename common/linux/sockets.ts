// Adapter: the sockets of this machine that wait for clients. Linux only; elsewhere, there are none.
// To end a table in /proc, the kernel searches its hash table of connections, which takes milliseconds
// even on an idle machine. So sock_diag(7) is asked first, which can select the state.

import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Listener } from '../../network/intentions/listeners.ts';
import { addressOfOctets, socketTablePlace } from '../host/address-octets.ts';
import { codeOf } from '../runtime/error-text.ts';
import { NetlinkSocket, netlinkChannels } from './netlink.ts';

/** The states are those of a TCP socket that listens, and of a UDP socket without a peer. */
const tables = [
  { name: 'tcp', family: 2, protocol: 6, state: 10, isUdp: false },
  { name: 'tcp6', family: 10, protocol: 6, state: 10, isUdp: false },
  { name: 'udp', family: 2, protocol: 17, state: 7, isUdp: true },
  { name: 'udp6', family: 10, protocol: 17, state: 7, isUdp: true },
] as const;
type Table = (typeof tables)[number];

/** SOCK_DIAG_BY_FAMILY, the size of `struct inet_diag_req_v2`, and offsets in `struct inet_diag_msg`. */
const [byFamily, requestOctets] = [20, 56];
const socketAt = { port: 4, address: 8, user: 64, inode: 68 } as const;

let netlink: Promise<NetlinkSocket | undefined> | undefined;
/** The kernel lacks the module for these tables, and would try to load it at each request. */
const withoutModule = new Set<Table>();

/** In an order that depends only on the sockets. */
export async function readListeners(ports: ReadonlySet<number>): Promise<Listener[]> {
  netlink ??= NetlinkSocket.open(netlinkChannels.sockets);
  const [kernel, listeners] = [await netlink, [] as Listener[]];
  for (const table of tables) {
    const found = (kernel && askKernel(kernel, table, ports)) ?? (await readTable(table, ports));
    // Several sockets may share a place.
    const byPlace = new Map(found.map((it) => [`${it.address} ${it.port}`, it]));
    listeners.push(...[...byPlace.keys()].sort().map((place) => byPlace.get(place)!));
  }
  return listeners;
}

/** Undefined if that fails. */
function askKernel(kernel: NetlinkSocket, table: Table, ports: ReadonlySet<number>): Listener[] | undefined {
  if (withoutModule.has(table)) return undefined;
  const request = Buffer.alloc(requestOctets);
  request.set([table.family, table.protocol]);
  request.writeUInt32LE(1 << table.state, 4);
  try {
    return kernel.dump(byFamily, request).flatMap((socket) => {
      const port = socket.readUInt16BE(socketAt.port);
      if (!ports.has(port)) return [];
      const octets = socket.subarray(socketAt.address, socketAt.address + (table.name.endsWith('6') ? 16 : 4));
      const [user, inode] = [socket.readUInt32LE(socketAt.user), socket.readUInt32LE(socketAt.inode)];
      return listenerOf(table, { address: addressOfOctets([...octets]), port, user, inode });
    });
  } catch (error) {
    if (codeOf(error) === 'ENOENT') withoutModule.add(table);
    return undefined;
  }
}

async function readTable(table: Table, ports: ReadonlySet<number>): Promise<Listener[]> {
  const [path, listeners] = [`/proc/self/net/${table.name}`, [] as Listener[]];
  if (!existsSync(path)) return [];
  await using file = await open(path);
  for await (const line of file.readLines()) {
    const [, local = '', , state, , , , user, , inode] = line.trim().split(/\s+/);
    const [, digits] = local.split(':');
    const isWaiting = Number(`0x${state}`) === table.state;
    // The listeners come first, and a busy server has very many connections.
    if (digits !== undefined && !isWaiting && !table.isUdp) break;
    if (!isWaiting || !ports.has(Number(`0x${digits}`))) continue;
    listeners.push(listenerOf(table, { ...socketTablePlace(local), user: Number(user), inode: Number(inode) }));
  }
  return listeners;
}

function listenerOf({ isUdp }: Table, { inode, ...socket }: Omit<Listener, 'isUdp'> & { inode: number }): Listener {
  return { ...socket, isUdp, socket: socket.user === 0 ? inode : undefined };
}
