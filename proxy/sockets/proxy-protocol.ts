// The header of the PROXY protocol, version 2, which tells a server the address of a client that
// comes through a proxy (haproxy.org/download/3.0/doc/proxy-protocol.txt, section 2.2).

import type { Socket } from 'node:net';
import { addressOctets, plainAddress } from '../../common/host/address-octets.ts';
import { dialedPlace } from '../../common/port/listener/kernel-tcp.ts';

const signature = Buffer.from('\r\n\r\n\0\r\nQUIT\n', 'latin1');
/** Version 2, command PROXY. */
const versionAndCommand = 0x21;
/** Version 2, command LOCAL. */
const versionAndLocal = 0x20;
const tcpOverIpv4 = 0x11;
const tcpOverIpv6 = 0x21;

export interface Source {
  /** The client's address, if its socket shows another. */
  readonly address?: string | undefined;
  /** It has dialed a virtual address, which its socket does not show. */
  readonly isVirtual?: boolean | undefined;
}

/** The header for the connection of this client. */
export function proxyHeaderFor(socket: Socket, { address = socket.remoteAddress ?? '', isVirtual }: Source): Buffer {
  const dialed = isVirtual ? dialedPlace(socket) : undefined;
  const { remotePort = 0, localAddress = '', localPort = 0 } = socket;
  const octets = [octetsOf(address), octetsOf(dialed?.host ?? localAddress)];
  const isVersion4 = octets.every(({ length }) => length === 4);
  const ports = Buffer.alloc(4);
  ports.writeUInt16BE(remotePort, 0);
  ports.writeUInt16BE(dialed?.port ?? localPort, 2);
  const body = Buffer.concat([...(isVersion4 ? octets : octets.map(inIpv6)), ports]);
  const head = Buffer.from([versionAndCommand, isVersion4 ? tcpOverIpv4 : tcpOverIpv6, 0, body.length]);
  return Buffer.concat([signature, head, body]);
}

/** For a connection that several clients share. */
export const localHeader: Buffer = Buffer.concat([signature, Buffer.from([versionAndLocal, 0, 0, 0])]);

/** Sockets that accept both families report IPv4 peers as `::ffff:10.0.0.1`. */
function octetsOf(address: string): Buffer {
  return addressOctets(plainAddress(address)) ?? Buffer.alloc(4);
}

function inIpv6(octets: Buffer): Buffer {
  return octets.length === 16 ? octets : Buffer.concat([Buffer.alloc(10), Buffer.from([0xff, 0xff]), octets]);
}
