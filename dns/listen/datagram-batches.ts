// Receives and sends many datagrams with one system call each (recvmmsg(2), sendmmsg(2)). Node has
// no such calls: node:dgram needs about 9 µs of processor time per query, these about 3 µs. They
// come from the C library (common/linux/c-library.ts); where there is none, udp-listener.ts works
// without them.

import { closeSync } from 'node:fs';
import { SocketAddress } from 'node:net';
import { networkInterfaces } from 'node:os';
import { addressOctets } from '../../common/host/address-octets.ts';
import { type CLibrary, loadCLibrary } from '../../common/linux/c-library.ts';
import {
  datagramCloseOnExec,
  inet,
  inet6,
  socketCalls,
  socketLevel,
  socketName,
} from '../../common/linux/socket-calls.ts';
import { freeBindOption } from '../../common/port/listener/free-bind.ts';
import { ReusedBuffer } from './reused-buffer.ts';

/**
 * How many datagrams are received at once. Others wait in the socket. The clients get their
 * responses when all are ready, so more would make them wait, and would hardly be faster.
 */
const slots = 32;
/**
 * Every datagram fits into its slot. Most of this memory is never touched, so the system does not
 * provide it.
 */
const slotOctets = 0x10000;

/**
 * Sizes of the C structures mmsghdr, iovec and sockaddr_in6, positions in them in units of 32 bits,
 * and constants. They are the same on x86-64 and arm64.
 */
const headerOctets = 64;
const vectorOctets = 16;
const nameOctets = 28;
const inHeader = { name: 0, nameLength: 2, vectors: 4, vectorCount: 6, length: 14, size: 16 } as const;
const inVector = { start: 0, length: 2, size: 4 } as const;
const dontWait = 0x40;
const reusePort = 15;
const discardPort = 9;
const ipv6Level = 41;
const onlyIpv6 = 26;

export interface BoundAddress {
  readonly host: string;
  readonly port: number;
  /** Whether other sockets of this user may be bound to the same port and share its datagrams. */
  readonly isShared: boolean;
  /** A socket that an earlier process bound to this address. */
  readonly inherited?: number | undefined;
}

/** Returns the response, if there is one to send with the batch. The next call may overwrite both. */
export type Respond = (packet: Buffer, port: number, address: string) => Buffer | undefined;

/** Called for each response that could not be sent with its batch. */
export type SendAlone = (response: Buffer, port: number, address: string) => void;

interface SystemCalls extends ReturnType<typeof socketCalls>, Pick<CLibrary, 'addressOf' | 'check'> {
  readonly receive: (fd: number, headers: Buffer, count: number, flags: number, timeout: null) => number;
  readonly send: (fd: number, headers: Buffer, count: number, flags: number) => number;
}

/** Undefined where these calls are not available. */
export async function loadDatagramBatches(): Promise<DatagramBatches | undefined> {
  const library = await loadCLibrary();
  if (library === undefined) return undefined;
  return new DatagramBatches({
    ...socketCalls(library),
    receive: library.call('int recvmmsg(int, void *, unsigned int, int, void *)'),
    send: library.call('int sendmmsg(int, void *, unsigned int, int)'),
    addressOf: library.addressOf,
    check: library.check,
  });
}

export class DatagramBatches {
  readonly #calls: SystemCalls;
  /** Senders of the received messages. The responses in the same slots go there. */
  readonly #names = Buffer.alloc(slots * nameOctets);
  readonly #received: Messages;
  readonly #responses: Messages;
  /** The last IPv4 sender, whose next query often follows at once. */
  #lastName = 0;
  #lastAddress = '0.0.0.0';
  /** How many responses wait in the first slots. */
  #held = 0;
  /** The first slot, to which each datagram moves when it is answered. */
  readonly #packet: ReusedBuffer;

  constructor(calls: SystemCalls) {
    this.#calls = calls;
    this.#received = new Messages(this.#names, calls.addressOf);
    this.#responses = new Messages(this.#names, calls.addressOf);
    this.#packet = new ReusedBuffer(this.#received.data);
  }

  /** Memory for a response that `hold` or `exchange` gets before the next one is made. */
  readonly allocate = new ReusedBuffer(Buffer.alloc(slotOctets)).take;

  /** Whether `hold` has no room. */
  get isFull(): boolean {
    return this.#held === slots;
  }

  /** Returns the descriptor of a UDP socket. Errors have the same codes as Node's. */
  bind({ host, port, isShared, inherited }: BoundAddress): number {
    const { socket, bind, setOption, check } = this.#calls;
    if (inherited !== undefined) {
      // The earlier process may have had a single thread.
      if (isShared) this.#share(inherited);
      return inherited;
    }
    const name = socketName(host, port);
    const isV4 = name.length < nameOctets;
    const fd = check('socket', socket(isV4 ? inet : inet6, datagramCloseOnExec, 0));
    try {
      if (isShared) this.#share(fd);
      // `::` includes IPv4, also where the system's default is different (net.ipv6.bindv6only).
      if (!isV4) check('setsockopt', setOption(fd, ipv6Level, onlyIpv6, Buffer.alloc(4), 4));
      // The TCP listener has decided whether the address may be missing. If this fails, `bind` reports it.
      setOption(fd, ...freeBindOption, Buffer.of(1, 0, 0, 0), 4);
      check('bind', bind(fd, name, name.length));
      return fd;
    } catch (error) {
      closeSync(fd);
      throw error;
    }
  }

  /**
   * From now on, queries to `host` go to the other sockets of the port. Those that wait in this
   * socket can still be answered. A connected socket receives only what its peer sends.
   */
  divert(fd: number, host: string): void {
    const name = socketName(host, discardPort);
    this.#calls.connect(fd, name, name.length);
  }

  #share(fd: number): void {
    const { setOption, check } = this.#calls;
    const yes = Buffer.of(1, 0, 0, 0);
    check('setsockopt', setOption(fd, socketLevel, reusePort, yes, yes.length));
  }

  /**
   * Keeps a response for `exchange` or `flush`, which must follow at once. That costs half as much
   * as sending it with Node. Returns false for clients without an IPv4 address, and if all slots
   * are taken.
   */
  hold(response: Buffer, port: number, address: string): boolean {
    if (this.isFull || address.includes(':')) return false;
    const names = this.#names;
    const start = this.#held * nameOctets;
    names.writeUInt16LE(inet, start);
    names.writeUInt16BE(port, start + 2);
    names.writeUInt32BE(address === this.#lastAddress ? this.#lastName : octetsOf(address), start + 4);
    this.#respondIn(this.#held++, response);
    return true;
  }

  /** Sends the responses that are held. */
  flush(fd: number, sendAlone: SendAlone): void {
    const held = this.#held;
    this.#held = 0;
    this.#send(fd, 0, held, sendAlone);
  }

  /**
   * Answers the datagrams that wait in the socket, at most one batch of them. Returns whether there
   * may be more.
   */
  exchange(fd: number, respond: Respond, sendAlone: SendAlone): boolean {
    const { headers, data } = this.#received;
    const held = this.#held;
    this.#held = 0;
    const end = held + Math.max(0, this.#calls.receive(fd, this.#received.from(held), slots - held, dontWait, null));
    let first = 0;
    for (let slot = held; slot < end; slot++) {
      const header = slot * inHeader.size;
      // The system has replaced it by the length of the sender's address.
      headers[header + inHeader.nameLength] = nameOctets;
      const octets = headers[header + inHeader.length]!;
      data.copyWithin(0, slot * slotOctets, slot * slotOctets + octets);
      const response = respond(this.#packet.take(octets), this.#portIn(slot), this.#addressIn(slot));
      if (response === undefined) {
        this.#send(fd, first, slot, sendAlone);
        first = slot + 1;
        continue;
      }
      this.#respondIn(slot, response);
    }
    this.#send(fd, first, end, sendAlone);
    return end === slots;
  }

  #respondIn(slot: number, response: Buffer): void {
    this.#responses.data.set(response, slot * slotOctets);
    this.#responses.vectors[slot * inVector.size + inVector.length] = response.length;
  }

  /** Sends the responses in the slots from `first` until before `end`. */
  #send(fd: number, first: number, end: number, sendAlone: SendAlone): void {
    const { vectors, data } = this.#responses;
    for (let next = first; next < end;) {
      const sent = this.#calls.send(fd, this.#responses.from(next), end - next, dontWait);
      if (sent > 0) {
        next += sent;
        continue;
      }
      const start = next * slotOctets;
      const response = Buffer.from(data.subarray(start, start + vectors[next * inVector.size + inVector.length]!));
      sendAlone(response, this.#portIn(next), this.#addressIn(next));
      next++;
    }
  }

  #portIn(slot: number): number {
    return this.#names.readUInt16BE(slot * nameOctets + 2);
  }

  /** The sender in the form that node:dgram reports. */
  #addressIn(slot: number): string {
    const names = this.#names;
    const start = slot * nameOctets;
    if (names[start] !== inet) return longAddress(names.subarray(start, start + nameOctets));
    const name = names.readUInt32BE(start + 4);
    if (name !== this.#lastName) {
      this.#lastName = name;
      this.#lastAddress = `${name >>> 24}.${(name >>> 16) & 255}.${(name >>> 8) & 255}.${name & 255}`;
    }
    return this.#lastAddress;
  }
}

/** Messages, and their headers as the system calls expect them. */
class Messages {
  readonly headerOctets = Buffer.alloc(slots * headerOctets);
  readonly headers = wordsOf(this.headerOctets);
  readonly vectors: Uint32Array;
  readonly data = Buffer.alloc(slots * slotOctets);
  readonly #starts: Buffer[] = [];

  constructor(names: Buffer, addressOf: (buffer: Buffer) => bigint) {
    const vectors = Buffer.alloc(slots * vectorOctets);
    this.vectors = wordsOf(vectors);
    const [namesAt, vectorsAt, dataAt] = [names, vectors, this.data].map(addressOf);
    for (let slot = 0; slot < slots; slot++) {
      const header = slot * headerOctets;
      this.headerOctets.writeBigUInt64LE(namesAt! + BigInt(slot * nameOctets), header + inHeader.name * 4);
      this.headerOctets.writeUInt32LE(nameOctets, header + inHeader.nameLength * 4);
      this.headerOctets.writeBigUInt64LE(vectorsAt! + BigInt(slot * vectorOctets), header + inHeader.vectors * 4);
      this.headerOctets.writeUInt32LE(1, header + inHeader.vectorCount * 4);
      vectors.writeBigUInt64LE(dataAt! + BigInt(slot * slotOctets), slot * vectorOctets + inVector.start * 4);
      vectors.writeUInt32LE(slotOctets, slot * vectorOctets + inVector.length * 4);
      this.#starts.push(this.headerOctets.subarray(header));
    }
  }

  /** The headers from this slot on. */
  from(slot: number): Buffer {
    return this.#starts[slot]!;
  }
}

/** `10.0.0.1` as a number. */
function octetsOf(address: string): number {
  return addressOctets(address)!.readUInt32BE(0);
}

function wordsOf(octets: Buffer): Uint32Array {
  return new Uint32Array(octets.buffer, octets.byteOffset, octets.length / 4);
}

/** `::ffff:10.0.0.1`, `fd00::1`, `fe80::1%eth0` */
function longAddress(name: Buffer): string {
  const text = name.toString('hex', 8, 24).replace(/.{4}(?!$)/g, '$&:');
  const { address } = new SocketAddress({ family: 'ipv6', address: text });
  const scope = name.readUInt32LE(24);
  return scope === 0 ? address : `${address}%${interfaceName(scope)}`;
}

function interfaceName(scope: number): string {
  const interfaces = Object.entries(networkInterfaces());
  const found = interfaces.find(([, all]) => all?.some((each) => each.family === 'IPv6' && each.scopeid === scope));
  return found?.[0] ?? String(scope);
}
