// Adapter: a netlink(7) socket, over which the kernel lists its objects and reports their changes. That takes
// microseconds, where a tool or a table in /proc takes milliseconds.

import { closeSync } from 'node:fs';
import { constants } from 'node:os';
import { getSystemErrorName } from 'node:util';
import { type CLibrary, loadCLibrary } from './c-library.ts';

export interface NetlinkMessage {
  readonly type: number;
  readonly flags: number;
  readonly payload: Buffer;
}

export interface TakenEvents {
  readonly events: readonly NetlinkMessage[];
  /** Anything at all has happened, wanted or not. */
  readonly hasArrived: boolean;
  /** The kernel has dropped events that did not fit into the socket. */
  readonly isLost: boolean;
  /** Call again soon: a socket that has overflowed gets no events, and sends no signal, until it is empty. */
  readonly hasMore: boolean;
}

/** A protocol, and the bits of the groups whose events the socket gets. */
export interface NetlinkChannel {
  readonly protocol: number;
  readonly groups: number;
}

export const netlinkChannels = {
  sockets: { protocol: 4, groups: 0 },
  firewall: { protocol: 12, groups: 0 },
  /** NFNLGRP_NFTABLES */
  firewallEvents: { protocol: 12, groups: 0x40 },
  /** RTMGRP_LINK, RTMGRP_IPV4_IFADDR and RTMGRP_IPV6_IFADDR */
  interfaceEvents: { protocol: 0, groups: 0x111 },
  /** RTMGRP_IPV4_ROUTE */
  routeEvents: { protocol: 0, groups: 0x40 },
} as const satisfies Record<string, NetlinkChannel>;

const family = 16;
/** SOCK_RAW, SOCK_NONBLOCK and SOCK_CLOEXEC. */
const socketType = 0o2004003;
/** F_SETFL and F_SETOWN; O_NONBLOCK and O_ASYNC. */
const [setFlags, setOwner, withSignals] = [4, 8, 0o24000];
/** SOL_SOCKET and SO_RCVBUFFORCE, which needs CAP_NET_ADMIN. */
const forcedBufferOption = [1, 33] as const;
/** A firewall reports all changes of a reload at once. The kernel takes this memory only while events wait. */
const watchedBufferOctets = 16 * 1024 * 1024;
/** `struct nlmsghdr` */
const header = { lengthAt: 0, typeAt: 4, flagsAt: 6, octets: 16 } as const;
const types = { error: 2, done: 3 } as const;
const flags = { dumpRequest: 0x301, interrupted: 0x10 } as const;
/** Without NLA_F_NESTED and NLA_F_NET_BYTEORDER. */
const attributeTypeMask = 0x3fff;
/** The kernel makes no larger datagram of a list, and none of events. */
const datagram = Buffer.allocUnsafeSlow(32 * 1024);
/** For one turn of the event loop. */
const eventDatagramsMax = 1_000;

let calls: Promise<Calls | undefined> | undefined;
type Calls = ReturnType<typeof callsOf>;

function callsOf({ call, check, errno }: CLibrary) {
  type Call = (...args: (number | Buffer)[]) => number;
  return {
    check,
    errno,
    socket: call<Call>('int socket(int, int, int)'),
    bind: call<Call>('int bind(int, void *, unsigned int)'),
    setOption: call<Call>('int setsockopt(int, int, int, void *, unsigned int)'),
    fcntl: call<Call>('int fcntl(int, int, int)'),
    send: call<Call>('long send(int, void *, unsigned long, int)'),
    receive: call<Call>('long recv(int, void *, unsigned long, int)'),
  };
}

export class NetlinkSocket {
  readonly #calls: Calls;
  readonly #fd: number;
  #isClosed = false;

  /** Undefined on other systems than Linux, and if the kernel refuses. */
  static async open({ groups, protocol }: NetlinkChannel): Promise<NetlinkSocket | undefined> {
    calls ??= loadCLibrary().then((library) => library && callsOf(library));
    const loaded = await calls;
    const fd = loaded?.socket(family, socketType, protocol) ?? -1;
    if (loaded === undefined || fd < 0) return undefined;
    // `struct sockaddr_nl`
    const name = Buffer.alloc(12);
    name.writeUInt16LE(family);
    name.writeUInt32LE(groups, 8);
    if (loaded.bind(fd, name, name.length) === 0) return new NetlinkSocket(loaded, fd);
    closeSync(fd);
    return undefined;
  }

  private constructor(loaded: Calls, fd: number) {
    this.#calls = loaded;
    this.#fd = fd;
  }

  /** The payloads of a list. Throws an error with Node's code. It never waits, because each `recv` has the kernel continue. */
  dump(type: number, request: Buffer): Buffer[] {
    const message = Buffer.concat([Buffer.alloc(header.octets), request]);
    message.writeUInt32LE(message.length, header.lengthAt);
    message.writeUInt16LE(type, header.typeAt);
    message.writeUInt16LE(flags.dumpRequest, header.flagsAt);
    this.#calls.check('send', this.#calls.send(this.#fd, message, message.length, 0));
    const messages: NetlinkMessage[] = [];
    const isEnd = (last?: NetlinkMessage): boolean => last?.type === types.done || last?.type === types.error;
    while (!isEnd(messages.at(-1))) messages.push(...messagesIn(this.#calls.check('recv', this.#receive())));
    const isInterrupted = messages.some((it) => it.flags & flags.interrupted);
    const errno = messages.pop()!.payload.readInt32LE();
    const code = errno < 0 ? getSystemErrorName(errno) : isInterrupted ? 'EINTR' : undefined;
    if (code !== undefined) throw Object.assign(new Error(`netlink ${code}`), { code });
    return messages.map(({ payload }) => payload);
  }

  /** Reads the events that wait. Only datagrams that contain `wanted` are taken apart, and without it none. */
  takeEvents(wanted?: Buffer): TakenEvents {
    const events: NetlinkMessage[] = [];
    let isLost = false;
    for (let count = 0; count < eventDatagramsMax; count++) {
      const length = this.#receive();
      if (length >= 0) {
        if (wanted !== undefined && datagram.subarray(0, length).includes(wanted)) events.push(...messagesIn(length));
      } else if (this.#calls.errno() === constants.errno.EAGAIN) {
        return { events, isLost, hasArrived: count > 0, hasMore: false };
      } else isLost = true;
    }
    return { events, isLost, hasArrived: true, hasMore: true };
  }

  /**
   * Calls the listener when events may have arrived. Node cannot wait for this kind of socket, so the kernel sends
   * SIGIO (fcntl(2)). That signal ends a process that does not handle it, so the handler stays after `close`.
   */
  onEvents(listener: () => void): void {
    const { check, fcntl, setOption } = this.#calls;
    const size = Buffer.alloc(4);
    size.writeUInt32LE(watchedBufferOctets);
    // If this fails, events are lost sooner, which `takeEvents` says.
    setOption(this.#fd, ...forcedBufferOption, size, size.length);
    process.on('SIGIO', () => this.#isClosed || listener());
    check('fcntl', fcntl(this.#fd, setOwner, process.pid));
    check('fcntl', fcntl(this.#fd, setFlags, withSignals));
  }

  close(): void {
    if (!this.#isClosed) closeSync(this.#fd);
    this.#isClosed = true;
  }

  #receive(): number {
    return this.#calls.receive(this.#fd, datagram, datagram.length, 0);
  }
}

/** Copies them from the datagram that was received last. */
function messagesIn(length: number): NetlinkMessage[] {
  const [copy, messages] = [Buffer.from(datagram.subarray(0, length)), [] as NetlinkMessage[]];
  for (let at = 0; at < length; at += aligned(copy.readUInt32LE(at + header.lengthAt))) {
    messages.push({
      type: copy.readUInt16LE(at + header.typeAt),
      flags: copy.readUInt16LE(at + header.flagsAt),
      payload: copy.subarray(at + header.octets, at + copy.readUInt32LE(at + header.lengthAt)),
    });
  }
  return messages;
}

/** `struct nlattr` with a string. */
export function textAttribute(type: number, text: string): Buffer {
  const length = 4 + Buffer.byteLength(text) + 1;
  const attribute = Buffer.alloc(aligned(length));
  attribute.writeUInt16LE(length);
  attribute.writeUInt16LE(type, 2);
  attribute.write(text, 4);
  return attribute;
}

/** The values of the attributes with this type, in a list of `struct nlattr`. */
export function attributesIn(list: Buffer, type: number): Buffer[] {
  const values: Buffer[] = [];
  for (let at = 0; at < list.length; at += aligned(list.readUInt16LE(at))) {
    if ((list.readUInt16LE(at + 2) & attributeTypeMask) === type)
      values.push(list.subarray(at + 4, at + list.readUInt16LE(at)));
  }
  return values;
}

function aligned(length: number): number {
  return (length + 3) & ~3;
}
