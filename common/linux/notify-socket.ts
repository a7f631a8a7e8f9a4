// Adapter: the messages of sd_notify(3), with which a service tells systemd its state, and has it store sockets for the
// next process of the unit. Node has no Unix datagram sockets, so they go out with sendmsg(2).

import { closeSync } from 'node:fs';
import type { Logger } from '../log.ts';
import { messageOf } from '../runtime/error-text.ts';
import { type CLibrary, loadCLibrary } from './c-library.ts';
import { datagramCloseOnExec, socketCalls, socketLevel } from './socket-calls.ts';
import { unixMessages } from './unix-messages.ts';

export interface SocketStore {
  /** Stores a copy of the descriptor under a name. Throws an error with Node's code. */
  add(name: string, fd: number): void;
  /** Closes all stored sockets of that name, soon after the call. */
  remove(name: string): void;
}

/** They are the same on x86-64 and arm64. */
const unix = 1;
const sendTimeout = 21;

/** A message waits this long if systemd is busy; the role waits as well. */
const [storeMsMax, stateMsMax] = [200, 5_000];

/** `path` is from $NOTIFY_SOCKET. Undefined on other systems than Linux. */
export async function openSocketStore(path: string): Promise<SocketStore | undefined> {
  const library = await loadCLibrary();
  if (library === undefined) return undefined;
  const send = senderTo(path, library, storeMsMax);
  return {
    // Without FDPOLL=0, systemd would close a socket that reports an error.
    add: (name, fd) => send(`FDSTORE=1\nFDPOLL=0\nFDNAME=${name}`, fd),
    remove: (name) => send(`FDSTOREREMOVE=1\nFDNAME=${name}`),
  };
}

function senderTo(path: string, library: CLibrary, sendMsMax: number): (text: string, fd?: number) => void {
  const { check } = library;
  const messages = unixMessages(library);
  const { setOption, socket } = socketCalls(library);
  // An abstract address starts with a zero, which systemd writes as "@".
  const place = Buffer.from(path.replace(/^@/, '\0'));
  const name = Buffer.alloc(2 + place.length + (place[0] === 0 ? 0 : 1));
  name.writeUInt16LE(unix);
  place.copy(name, 2);
  const timeout = Buffer.alloc(16);
  timeout.writeBigInt64LE(BigInt(Math.floor(sendMsMax / 1000)));
  timeout.writeBigInt64LE(BigInt((sendMsMax % 1000) * 1000), 8);
  return (text, passed) => {
    const fd = check('socket', socket(unix, datagramCloseOnExec, 0));
    try {
      check('setsockopt', setOption(fd, socketLevel, sendTimeout, timeout, timeout.length));
      messages.send(fd, { data: Buffer.from(text), fds: passed === undefined ? [] : [passed] }, name);
    } finally {
      closeSync(fd);
    }
  };
}

export type NotifyState = 'READY=1' | 'STOPPING=1' | `EXTEND_TIMEOUT_USEC=${number}`;

export interface Notifier {
  /**
   * Resolves when the message was delivered, or when that failed (which is logged, never thrown).
   */
  notify(state: NotifyState): Promise<void>;
}

export function createNotifier(env: Readonly<Record<string, string | undefined>>, log: Logger): Notifier {
  const path = env.NOTIFY_SOCKET;
  let hasWarned = false;
  return {
    async notify(state) {
      try {
        const library = path ? await loadCLibrary() : undefined;
        if (library !== undefined) senderTo(path!, library, stateMsMax)(state);
      } catch (error) {
        if (!hasWarned)
          log.warn('cannot report the state of this service to systemd', { state, error: messageOf(error) });
        hasWarned = true;
      }
    },
  };
}
