// Adapter: finds the TCP ports on which a command and the processes that it has started listen.
// Linux only: /proc has the listening sockets of a network namespace, and which process has which
// socket.

import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { socketTablePlace } from '../../common/host/address-octets.ts';
import { attempt } from '../../common/runtime/attempt.ts';

export interface ListeningSocket {
  /** `0.0.0.0` and `::` mean all interfaces. */
  readonly address: string;
  readonly port: number;
  /** The process runs under a debugger that listens on this port. */
  readonly isDebugger: boolean;
}

/** The state LISTEN in /proc/net/tcp. */
const listenState = '0A';

/** `pids`: the processes of the command. The first that still runs shows their network namespace. */
export function listeningSockets(pids: readonly number[]): readonly ListeningSocket[] {
  const byInode = socketsSeenBy(pids.find((pid) => attempt(() => readlinkSync(`/proc/${pid}/ns/net`))));
  const found: ListeningSocket[] = [];
  for (const owner of byInode.size === 0 ? [] : pids) {
    const inodes = socketInodes(owner).filter((inode) => byInode.has(inode));
    if (inodes.length === 0) continue;
    const variables = wordsOf(owner, 'environ').filter((each) => /_OPTIONS=/.test(each));
    const debuggers = debuggerPorts([wordsOf(owner, 'cmdline').join(' '), ...variables]);
    for (const inode of inodes) {
      const place = byInode.get(inode)!;
      found.push({ ...place, isDebugger: debuggers.has(place.port) });
      byInode.delete(inode);
    }
  }
  return found;
}

/** The range from which the kernel takes ports for programs that ask for any. */
export function anyPortRange(): readonly [from: number, to: number] {
  const text = attempt(() => readFileSync('/proc/sys/net/ipv4/ip_local_port_range', 'utf8')) ?? '32768 60999';
  const [from = 0, to = 0] = text.split(/\s+/).map(Number);
  return [from, to];
}

type Place = Omit<ListeningSocket, 'isDebugger'>;

/** All of its network namespace. */
function socketsSeenBy(pid: number | undefined): Map<string, Place> {
  return new Map(pid === undefined ? [] : [...readTable(pid, 'tcp'), ...readTable(pid, 'tcp6')]);
}

function readTable(pid: number, name: 'tcp' | 'tcp6'): readonly (readonly [inode: string, place: Place])[] {
  return parseSocketTable(attempt(() => readFileSync(`/proc/${pid}/net/${name}`, 'utf8')) ?? '');
}

/** Returns the listening sockets in the format of /proc/net/tcp and tcp6. */
export function parseSocketTable(text: string): readonly (readonly [inode: string, place: Place])[] {
  return text
    .split('\n')
    .slice(1)
    .flatMap((line) => {
      const [, local = '', , state, , , , , , inode = ''] = line.trim().split(/\s+/);
      return state === listenState ? [[inode, socketTablePlace(local)]] : [];
    });
}

function socketInodes(pid: number): readonly string[] {
  const directory = `/proc/${pid}/fd`;
  const links = (attempt(() => readdirSync(directory)) ?? []).map((fd) =>
    attempt(() => readlinkSync(`${directory}/${fd}`)),
  );
  return links.flatMap((link = '') => /^socket:\[(\d+)\]$/.exec(link)?.[1] ?? []);
}

function wordsOf(pid: number, file: 'cmdline' | 'environ'): readonly string[] {
  return attempt(() => readFileSync(`/proc/${pid}/${file}`, 'utf8').split('\0')) ?? [];
}

/** The pattern counts only after the first occurrence of the word. */
const debuggerArguments: readonly (readonly [word: string, pattern: RegExp, byDefault: number])[] = [
  ['--inspect', /--inspect(?:-brk|-wait|-port)?(?:[= ](?:[^\s=]*:)?(\d+))?(?=\s|$)/g, 9229],
  ['jdwp=', /(?:jdwp=|,)address=(?:[^\s,=]*:)?(\d+)/g, 5005],
  ['debugpy', /--listen[= ](?:[^\s=]*:)?(\d+)/g, 5678],
  ['--remote-debugging-port', /--remote-debugging-port=(\d+)/g, 9222],
];

/** The ports of Node's, Java's, Python's and Chromium's debuggers in command lines and options. */
export function debuggerPorts(texts: readonly string[]): ReadonlySet<number> {
  const ports = new Set<number>();
  for (const text of texts) {
    for (const [word, pattern, byDefault] of debuggerArguments) {
      const rest = text.includes(word) ? text.slice(text.indexOf(word)) : '';
      for (const [, port] of rest.matchAll(pattern)) ports.add(Number(port ?? byDefault));
    }
  }
  return ports;
}
