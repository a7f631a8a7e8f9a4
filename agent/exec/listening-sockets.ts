// Finds the TCP ports on which a command and the processes that it has started listen. Linux only.

import { commandLine, environmentOf, namespaceOf, openFilesOf } from '../../common/linux/processes.ts';
import { socketStates, socketsSeenBy } from '../../common/linux/sockets.ts';

export interface ListeningSocket {
  /** `0.0.0.0` and `::` mean all interfaces. */
  readonly address: string;
  readonly port: number;
  /** The process runs under a debugger that listens on this port. */
  readonly isDebugger: boolean;
}

/** `pids`: the processes of the command. The first that still runs shows their network namespace. */
export function listeningSockets(pids: readonly number[]): readonly ListeningSocket[] {
  const running = pids.find((pid) => namespaceOf(pid, 'net'));
  const all = running === undefined ? [] : socketsSeenBy(running, 'tcp', socketStates.listen);
  const byInode = new Map(all.map(({ inode, local }) => [`socket:[${inode}]`, local]));
  const found: ListeningSocket[] = [];
  for (const owner of byInode.size === 0 ? [] : pids) {
    const inodes = [...new Set(openFilesOf(owner))].filter((inode) => byInode.has(inode));
    if (inodes.length === 0) continue;
    const variables = environmentOf(owner).filter((each) => /_OPTIONS=/.test(each));
    const debuggers = debuggerPorts([commandLine(owner).join(' '), ...variables]);
    for (const inode of inodes) {
      const place = byInode.get(inode)!;
      found.push({ ...place, isDebugger: debuggers.has(place.port) });
      byInode.delete(inode);
    }
  }
  return found;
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
