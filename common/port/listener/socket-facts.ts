// Adapter: what only the kernel knows about a TCP socket. It is asked with getsockopt(2) and
// ioctl(2), which need the socket's descriptor.

import type { Server, Socket } from 'node:net';
import type { CLibrary } from '../../runtime/c-library.ts';

export interface SocketFacts {
  /** How many bytes the kernel has accepted from all writers of the socket. Undefined if that is not certain. */
  bytesTaken(fd: number): number | undefined;
  /** The IPv4 address that the client has dialed, before a firewall rule changed it. */
  dialedAddress(fd: number): string | undefined;
}

const ipLevel = 0;
const originalDestination = 80;
const tcpLevel = 6;
const tcpInfo = 11;
/** SIOCOUTQ: the bytes that were accepted, and are not acknowledged yet. */
const outputQueue = 0x5411;
/** Offsets in `struct tcp_info` of Linux 4.19 and later. */
const infoAt = { bytesAcked: 120, notSentBytes: 144, bytesSent: 200, bytesRetransmitted: 208, end: 216 } as const;
/** An acknowledgment may arrive between the two calls. */
const readingsMax = 20;

/** Node has no public way to get it. Undefined for a socket that is closed. */
export function descriptorOf(socket: Server | Socket): number | undefined {
  const fd = (socket as { readonly _handle?: { readonly fd?: number } | null })._handle?.fd;
  return fd !== undefined && fd >= 0 ? fd : undefined;
}

export function socketFacts({ call }: CLibrary): SocketFacts {
  const getOption = call<(fd: number, level: number, name: number, value: Buffer, length: Buffer) => number>(
    'int getsockopt(int, int, int, void *, void *)',
  );
  const control = call<(fd: number, request: number, value: Buffer) => number>('int ioctl(int, unsigned long, void *)');
  const [value, number] = [Buffer.alloc(infoAt.end), Buffer.alloc(4)];
  const read = (fd: number, level: number, name: number, octets: number): boolean => {
    number.writeUInt32LE(octets);
    return getOption(fd, level, name, value, number) === 0 && number.readUInt32LE() === octets;
  };
  const counter = (at: number): number => Number(value.readBigUInt64LE(at));
  return {
    // A wrong count would repeat or drop bytes, so two independent ones must agree. The second may
    // include the SYN.
    bytesTaken(fd) {
      for (let readings = 0; readings < readingsMax; readings++) {
        if (!read(fd, tcpLevel, tcpInfo, infoAt.end) || control(fd, outputQueue, number) !== 0) return undefined;
        const sent = counter(infoAt.bytesSent) - counter(infoAt.bytesRetransmitted);
        const taken = sent + value.readUInt32LE(infoAt.notSentBytes);
        const excess = counter(infoAt.bytesAcked) + number.readUInt32LE() - taken;
        if (excess === 0 || excess === 1) return taken;
      }
      return undefined;
    },
    dialedAddress: (fd) => (read(fd, ipLevel, originalDestination, 16) ? value.subarray(4, 8).join('.') : undefined),
  };
}
