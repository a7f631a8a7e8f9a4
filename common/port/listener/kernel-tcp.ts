// Adapter: what only the kernel knows about a TCP socket, and the options that Node cannot set
// (tcp(7), socket(7)). Until `loadKernelTcp` has found the C library, and for a closed socket, each
// function returns undefined or does what Node can.

import { closeSync } from 'node:fs';
import type { Server, Socket } from 'node:net';
import { getSystemErrorName } from 'node:util';
import type { HostPort } from '../../config/host-port.ts';
import { type CLibrary, loadCLibrary } from '../../linux/c-library.ts';
import { descriptorOf } from './socket-facts.ts';

export interface LinkState {
  /** How long the other machine has answered nothing, although it was asked repeatedly; otherwise 0. */
  readonly awayMs: number;
  /** It grows when the other machine accepts bytes. Undefined if other clients share the connection. */
  readonly bytesAccepted: number | undefined;
}

type Option = readonly [level: number, name: number];

const options = {
  originalDestination: [0, 80],
  reuseAddress: [1, 2],
  keepAlive: [1, 9],
  linger: [1, 13],
  peerCredentials: [1, 17],
  keepIdle: [6, 4],
  keepInterval: [6, 5],
  keepCount: [6, 6],
  info: [6, 11],
  saveSyn: [6, 27],
  savedSyn: [6, 28],
} as const;
/** Offsets in `struct tcp_info`. */
const infoAt = { retransmits: 2, probes: 3, sinceAckMs: 56, bytesAcked: 120, bytesReceived: 128, end: 136 } as const;
/** Values of its first field. */
const states = { closed: 7, closeWait: 8 } as const;
/** SIOCOUTQ: the bytes that were accepted, and are not acknowledged yet. */
const outputQueue = 0x5411;
/** MSG_PEEK and MSG_DONTWAIT; SOCK_NONBLOCK and SOCK_CLOEXEC; F_DUPFD_CLOEXEC. */
const [peekNow, likeNode, duplicate] = [0x42, 0o2004000, 1030];
/** An acknowledgment may arrive between two calls. */
const readingsMax = 20;

/** A quiet connection is tested after 30 s, and given up as late as Linux gives up on unacknowledged data. */
const keepAliveSeconds = { idle: 30, interval: 10, total: 15 * 60 } as const;
export const lossMsMax = keepAliveSeconds.total * 1000;

const [value, number] = [Buffer.alloc(infoAt.end), Buffer.alloc(4)];
let calls: ReturnType<typeof callsOf> | undefined;

export async function loadKernelTcp(): Promise<void> {
  const library = calls === undefined ? await loadCLibrary() : undefined;
  calls ??= library && callsOf(library);
}

function callsOf({ call, errno }: CLibrary) {
  type Call = (...args: (number | Buffer | null)[]) => number;
  return {
    errno,
    get: call<Call>('int getsockopt(int, int, int, void *, void *)'),
    set: call<Call>('int setsockopt(int, int, int, void *, unsigned int)'),
    ioctl: call<Call>('int ioctl(int, unsigned long, void *)'),
    fcntl: call<Call>('int fcntl(int, int, int)'),
    receive: call<Call>('long recv(int, void *, unsigned long, int)'),
    accept: call<Call>('int accept4(int, void *, void *, int)'),
    shutdown: call<Call>('int shutdown(int, int)'),
  };
}

/** Node's own keepalive gives up after ten lost seconds, so without the C library it is made rare. */
export function keepAlive(socket: Socket): void {
  const fd = descriptorOf(socket);
  const { idle, interval, total } = keepAliveSeconds;
  if (!set(fd, options.keepIdle, idle)) socket.setKeepAlive(true, lossMsMax);
  else {
    set(fd, options.keepInterval, interval);
    set(fd, options.keepCount, total / interval);
    set(fd, options.keepAlive, 1);
  }
}

/** While this is on, closing the socket resets the connection, also if the process is killed. */
export function resetOnClose(fd: number | undefined, isOn: boolean): void {
  set(fd, options.linger, Number(isOn), 0);
}

/** Closes a connection that Node does not know, with a reset. */
export function resetDescriptor(fd: number): void {
  resetOnClose(fd, true);
  closeSync(fd);
}

/** For a socket that has reported the end of its stream. Node does so for a reset that came together with data. */
export function hasUnreadReset(socket: Socket): boolean {
  const fd = descriptorOf(socket);
  if (calls === undefined || fd === undefined || calls.receive(fd, number, 1, peekNow) >= 0) return false;
  return getSystemErrorName(-calls.errno()) === 'ECONNRESET';
}

export function linkState(socket: Socket): LinkState | undefined {
  if (!read(descriptorOf(socket), options.info, infoAt.end)) return undefined;
  const isAsked = value[infoAt.retransmits]! > 1 || value[infoAt.probes]! > 1;
  return { awayMs: isAsked ? value.readUInt32LE(infoAt.sinceAckMs) : 0, bytesAccepted: bytesAcked() };
}

/** What the peer has sent since the connection began, whether or not that has been read. */
export function inputOf(socket: Socket): { bytes: number; hasEnded: boolean; isClosed: boolean } | undefined {
  if (!read(descriptorOf(socket), options.info, infoAt.end)) return undefined;
  const [hasEnded, isClosed] = [value[0] === states.closeWait, value[0] === states.closed];
  // The FIN counts as a byte.
  return { bytes: Number(value.readBigUInt64LE(infoAt.bytesReceived)) - Number(hasEnded), hasEnded, isClosed };
}

/** How far the kernel has got in sending: the bytes that it has taken, and one each for our first SYN and our FIN. */
export function sequenceTaken(fd: number): number | undefined {
  for (let readings = 0; readings < readingsMax && read(fd, options.info, infoAt.end); readings++) {
    const acked = bytesAcked();
    if (calls!.ioctl(fd, outputQueue, number) !== 0) return undefined;
    const queued = number.readUInt32LE();
    if (read(fd, options.info, infoAt.end) && bytesAcked() === acked) return acked + queued;
  }
  return undefined;
}

/** The IPv4 address and the port that the client has dialed, before a firewall rule changed them. */
export function dialedPlace(socket: Socket): HostPort | undefined {
  if (!read(descriptorOf(socket), options.originalDestination, 16)) return undefined;
  return { host: `${value[4]}.${value[5]}.${value[6]}.${value[7]}`, port: value.readUInt16BE(2) };
}

/** Has the kernel keep the SYN of each connection to this IPv4 listener, for `stampedUser`. */
export function saveSyns(server: Server): void {
  set(descriptorOf(server), options.saveSyn, 1);
}

/** The user id that the guard's rules have written into the SYN of a local client. It can be read once. */
export function stampedUser(socket: Socket): number | undefined {
  read(descriptorOf(socket), options.savedSyn, value.fill(0).length);
  const tcpAt = 4 * (value[0]! & 15);
  const urgentPointer = value.readUInt16BE(tcpAt + 18);
  return urgentPointer === 1 ? value.readUInt32BE(tcpAt + 8) : undefined;
}

/** The user who has opened the other end of a Unix socket. */
export function peerUser(socket: Socket): number | undefined {
  return read(descriptorOf(socket), options.peerCredentials, 12) ? value.readUInt32LE(4) : undefined;
}

/** The descriptor of a connection that waits to be accepted, if there is one. */
export function acceptWaiting(server: Server): number | undefined {
  const fd = descriptorOf(server);
  const accepted = fd === undefined ? undefined : calls?.accept(fd, null, null, likeNode);
  return accepted === undefined || accepted < 0 ? undefined : accepted;
}

/**
 * Makes a listening socket refuse connections. The caller closes the server in the same turn of the
 * event loop. No other socket can have its port until the result is called.
 */
export function reservePort(server: Server): () => void {
  const own = descriptorOf(server);
  const fd = own === undefined ? undefined : calls?.fcntl(own, duplicate, 0);
  if (fd === undefined || fd < 0) return () => {};
  set(fd, options.reuseAddress, 0);
  calls!.shutdown(fd, 0);
  return () => {
    // systemd may still have a copy.
    set(fd, options.reuseAddress, 1);
    closeSync(fd);
  };
}

function bytesAcked(): number {
  return Number(value.readBigUInt64LE(infoAt.bytesAcked));
}

function read(fd: number | undefined, [level, name]: Option, octets: number): boolean {
  number.writeUInt32LE(octets);
  return fd !== undefined && calls?.get(fd, level, name, value, number) === 0 && number.readUInt32LE() === octets;
}

function set(fd: number | undefined, [level, name]: Option, ...fields: readonly number[]): boolean {
  for (const [at, field] of fields.entries()) value.writeInt32LE(field, 4 * at);
  return fd !== undefined && calls?.set(fd, level, name, value, 4 * fields.length) === 0;
}
