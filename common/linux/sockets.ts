// Adapter: the TCP and UDP sockets that the kernel has. Other systems than Linux show none.

import { readFileSync } from 'node:fs';
import { addressOfOctets } from '../host/address-octets.ts';
import { attempt } from '../runtime/attempt.ts';
import { codeOf } from '../runtime/error-text.ts';
import { NetlinkSocket, netlinkChannels } from './netlink.ts';
import { type Pid, processFile } from './processes.ts';

export interface SocketEnd {
  readonly address: string;
  readonly port: number;
}

export interface KernelSocket {
  readonly local: SocketEnd;
  readonly peer: SocketEnd;
  readonly state: number;
  readonly user: number;
  /** 0 while no program has it: before it is accepted, and after it is closed. */
  readonly inode: number;
}

/** Of linux/tcp_states.h. A UDP socket without a peer is `unconnected`. */
export const socketStates = { established: 1, timeWait: 6, unconnected: 7, listen: 10 } as const;

const protocols = { tcp: 6, udp: 17 } as const;
type Protocol = keyof typeof protocols;
const families = [
  { family: 2, suffix: '', octets: 4 },
  { family: 10, suffix: '6', octets: 16 },
] as const;

/** SOCK_DIAG_BY_FAMILY, the size of `struct inet_diag_req_v2`, and offsets in `struct inet_diag_msg`. */
const [byFamily, requestOctets] = [20, 56];
const at = { state: 1, port: 4, peerPort: 6, address: 8, peerAddress: 24, user: 64, inode: 68 } as const;

let netlink: Promise<NetlinkSocket | undefined> | undefined;
/** The kernel lacks the module for these tables, and would try to load it at each request. */
const withoutModule = new Set<string>();

/**
 * Those of this network namespace at these local ports, in one state or in any. sock_diag(7) selects the state in
 * microseconds, while a table in /proc takes milliseconds even on an idle machine.
 */
export async function socketsAt(
  protocol: Protocol,
  ports: ReadonlySet<number>,
  state?: number,
): Promise<KernelSocket[]> {
  netlink ??= NetlinkSocket.open(netlinkChannels.sockets);
  const kernel = await netlink;
  return families.flatMap(({ family, octets, suffix }) => {
    const request = Buffer.alloc(requestOctets);
    request.set([family, protocols[protocol]]);
    request.writeInt32LE(state === undefined ? -1 : 1 << state, 4);
    try {
      const all = withoutModule.has(protocol + suffix) ? undefined : kernel?.dump(byFamily, request);
      if (all) return all.filter((it) => ports.has(it.readUInt16BE(at.port))).map((it) => socketIn(it, octets));
    } catch (error) {
      if (codeOf(error) === 'ENOENT') withoutModule.add(protocol + suffix);
    }
    const all = parseSocketTable(processFile('self', `net/${protocol}${suffix}`));
    return all.filter((it) => ports.has(it.local.port) && it.state === (state ?? it.state));
  });
}

function socketIn(message: Buffer, octets: number): KernelSocket {
  const end = (address: number, port: number): SocketEnd => ({
    address: addressOfOctets([...message.subarray(address, address + octets)]),
    port: message.readUInt16BE(port),
  });
  return {
    local: end(at.address, at.port),
    peer: end(at.peerAddress, at.peerPort),
    state: message[at.state]!,
    user: message.readUInt32LE(at.user),
    inode: message.readUInt32LE(at.inode),
  };
}

/** Those in the network namespace of a process, in one state or in any. None if the process has ended. */
export function socketsSeenBy(pid: Pid, protocol: Protocol, state?: number): KernelSocket[] {
  return families.flatMap(({ suffix }) => parseSocketTable(processFile(pid, `net/${protocol}${suffix}`), state));
}

/** The format of /proc/net/tcp and its like, in which an end is `0100007F:1F90`. */
export function parseSocketTable(text: string, wanted?: number): KernelSocket[] {
  const end = (field: string): SocketEnd => {
    const [address = '', port] = field.split(':');
    return { address: addressOfOctets([...Buffer.from(address, 'hex').swap32()]), port: Number(`0x${port}`) };
  };
  return text
    .split('\n')
    .slice(1)
    .flatMap((line) => {
      const [, local = '', peer = '', digits, , , , user, , inode] = line.trim().split(/\s+/);
      const state = Number(`0x${digits}`);
      if (inode === undefined || state !== (wanted ?? state)) return [];
      return { local: end(local), peer: end(peer), state, user: Number(user), inode: Number(inode) };
    });
}

/** The names of the abstract Unix sockets of this network namespace, without their `@`. */
export function abstractSocketNames(): string[] {
  return Array.from(processFile('self', 'net/unix', 'latin1').matchAll(/ @(.*)/g), ([, name]) => name!);
}

/** The range from which the kernel takes ports for programs that ask for any. */
export function anyPortRange(): readonly [from: number, to: number] {
  const text = attempt(() => readFileSync('/proc/sys/net/ipv4/ip_local_port_range', 'utf8')) ?? '32768 60999';
  const [from = 0, to = 0] = text.split(/\s+/).map(Number);
  return [from, to];
}
