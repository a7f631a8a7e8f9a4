// Keeps the listening sockets of a role open while its unit restarts. systemd stores a copy of each
// (FileDescriptorStoreMax= in the unit) and passes them to the next process. Until that listens,
// connections and datagrams wait in the kernel instead of being refused. Sockets belong to the
// whole process, so there is one collection for it; it is empty unless bin/ has called
// `keepSockets`. Open connections take the same way, in one queue (parcel-queue.ts).

import { closeSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type { HostPort } from '../../config/host-port.ts';
import { type CLibrary, loadCLibrary } from '../../linux/c-library.ts';
import { openSocketStore, type SocketStore } from '../../linux/notify-socket.ts';
import type { Logger } from '../../log.ts';
import { messageOf } from '../../runtime/error-text.ts';
import type { StopSignal } from '../../runtime/role.ts';
import { loadKernelTcp, resetDescriptor } from './kernel-tcp.ts';
import { type Parcel, ParcelQueue, receiveParcels } from './parcel-queue.ts';

export interface SocketPlace extends HostPort {
  /** `mark`: the mark of the TCP port at this place (port-marks.ts). */
  readonly transport: 'tcp' | 'udp' | 'mark';
}

/** systemd passes descriptors from this number on (sd_listen_fds(3)). */
const firstDescriptor = 3;
/** systemd closes a socket some milliseconds after it was asked to. */
const retriesMax = 20;
const retryMs = 50;

const queueName = 'connections';

let kept: KeptSockets | undefined;
let keepOnRequest: (() => Promise<void>) | undefined;

/**
 * Call this once, before the role starts. Resolves with undefined if systemd does not run this
 * process.
 */
export async function keepSockets(
  env: Readonly<Record<string, string | undefined>>,
  log: Logger,
): Promise<KeptSockets | undefined> {
  const path = env.NOTIFY_SOCKET;
  const store = path === undefined || path === '' ? undefined : await openSocketStore(path);
  kept = store === undefined ? undefined : new KeptSockets(store, inheritedSockets(env, process.pid), log);
  return kept;
}

/**
 * Instead of `keepSockets`, for a role whose clients may have other processes to go to: the sockets
 * are kept only if it calls `keepForNext`.
 */
export async function keepSocketsOnRequest(
  env: Readonly<Record<string, string | undefined>>,
  log: Logger,
): Promise<KeptSockets | undefined> {
  const path = env.NOTIFY_SOCKET;
  if (path === undefined || path === '') return undefined;
  const inherited = inheritedSockets(env, process.pid);
  const store = new DeferredStore(path, inherited);
  await store.takeOver(log);
  keepOnRequest = () => store.keep(log);
  kept = new KeptSockets(store, inherited, log);
  return kept;
}

/** Call this before the ports close if their clients have no other process to go to. */
export async function keepForNext(): Promise<void> {
  await keepOnRequest?.();
}

/**
 * Opens a listening socket, which the next process will inherit. `open` gets the descriptor that
 * this process inherited for the place, if any, and resolves with that of the open socket.
 */
export async function openKept(
  place: SocketPlace,
  open: (inherited?: number) => Promise<number | undefined>,
): Promise<void> {
  // The system chooses another port 0 each time, and a Unix socket ends with its file.
  if (kept === undefined || place.port === 0 || place.path !== undefined) await open();
  else await kept.open(place, open);
}

/** Call this when a port closes while the role continues. */
export function dropKept(place: SocketPlace): void {
  kept?.drop(place);
}

/** Whether clients that connect between this process and the next one will wait. */
export function isKept(place: SocketPlace): boolean {
  return kept?.has(place) ?? false;
}

/** Whether an earlier process has left its sockets, so that clients may be waiting. */
export function hasInherited(): boolean {
  return kept?.hasInherited ?? false;
}

/** The way for open connections from the last process to this one, and on to the next. */
export interface Passage {
  readonly received: readonly Parcel[];
  /** Whether this process was asked to end, and the next one would get what it sends. */
  readonly isDue: boolean;
  /** See `ParcelQueue.send`. */
  send(parcels: readonly Parcel[]): void;
  /** Sets what is called just before the process ends, also if the role has not started. */
  onExit(listener: () => void): void;
}

/** Undefined if systemd keeps nothing for this process, or if the process is about to end. */
export function openPassage(library: CLibrary): Passage | undefined {
  return keepOnRequest === undefined ? kept?.openPassage(library) : undefined;
}

/** Whether systemd runs this process. */
export function keepsSockets(): boolean {
  return kept !== undefined;
}

export class KeptSockets {
  readonly #store: SocketStore;
  readonly #log: Logger;
  /** By name; those for which nobody has asked yet. */
  readonly #inherited: Map<string, number>;
  readonly #open = new Set<string>();
  #isLeaving = false;
  #isRestarting = false;
  #onExit: (() => void) | undefined;
  #hasFailed = false;
  readonly hasInherited: boolean;

  constructor(store: SocketStore, inherited: ReadonlyMap<string, number>, log: Logger) {
    this.#store = store;
    this.#log = log;
    this.#inherited = new Map(inherited);
    this.hasInherited = inherited.size > 0;
  }

  async open(place: SocketPlace, open: (inherited?: number) => Promise<number | undefined>): Promise<void> {
    const name = nameOf(place);
    const inherited = this.#inherited.get(name);
    this.#inherited.delete(name);
    const fd = inherited === undefined ? await this.#openNew(place, open) : await open(inherited);
    if (inherited !== undefined || fd === undefined || this.#tell(() => this.#store.add(name, fd)))
      this.#open.add(name);
  }

  /** From now on, a port that closes leaves its socket to the next process. SIGINT means that none follows. */
  leave(signal: StopSignal = 'SIGTERM'): void {
    this.#isLeaving = true;
    this.#isRestarting = signal === 'SIGTERM';
  }

  /** The process ends now. */
  exit(): void {
    this.#onExit?.();
  }

  openPassage(library: CLibrary): Passage | undefined {
    if (this.#isLeaving) return undefined;
    const inherited = this.#inherited.get(queueName);
    const received = inherited === undefined ? [] : receiveParcels(library, inherited);
    if (inherited !== undefined) this.#discard(queueName, inherited);
    const queue = new ParcelQueue(library, (fd) => {
      if (this.#tell(() => this.#store.add(queueName, fd))) this.#open.add(queueName);
    });
    const isDue = (): boolean => this.#isRestarting && queue.isKept;
    return {
      received,
      get isDue() {
        return isDue();
      },
      send: (parcels) => queue.send(parcels),
      onExit: (listener) => {
        this.#onExit = listener;
      },
    };
  }

  has(place: SocketPlace): boolean {
    return this.#open.has(nameOf(place));
  }

  drop(place: SocketPlace): void {
    const name = nameOf(place);
    if (!this.#isLeaving && this.#open.delete(name)) this.#tell(() => this.#store.remove(name));
  }

  /** Closes the inherited sockets that this process does not use: its settings are others. */
  dropUnused(): void {
    for (const [name, fd] of this.#inherited) this.#discard(name, fd);
  }

  /** The role does not start, so nobody should wait for it. Connections that were left to it are reset. */
  async dropAll(): Promise<void> {
    const queue = this.#inherited.get(queueName);
    const library = queue === undefined ? undefined : await loadCLibrary();
    if (library !== undefined) {
      await loadKernelTcp();
      for (const { fds } of receiveParcels(library, queue!)) for (const fd of fds) resetDescriptor(fd);
    }
    this.dropUnused();
    for (const name of this.#open) this.#tell(() => this.#store.remove(name));
    this.#open.clear();
  }

  /** An inherited socket may be in the way: `0.0.0.0:53` of `127.0.0.1:53`. */
  async #openNew({ port }: SocketPlace, open: () => Promise<number | undefined>): Promise<number | undefined> {
    let isWaiting = false;
    for (let retries = 0; ; retries++) {
      try {
        return await open();
      } catch (error) {
        for (const [name, fd] of this.#inherited) {
          if (!name.endsWith(` ${port}`)) continue;
          this.#discard(name, fd);
          isWaiting = true;
        }
        if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE' || !isWaiting || retries === retriesMax) throw error;
        await delay(retryMs);
      }
    }
  }

  #discard(name: string, fd: number): void {
    this.#inherited.delete(name);
    closeSync(fd);
    this.#tell(() => this.#store.remove(name));
  }

  /** Returns whether systemd got the message. */
  #tell(message: () => void): boolean {
    try {
      message();
      return true;
    } catch (error) {
      if (!this.#hasFailed)
        this.#log.warn('systemd does not keep the sockets of this service', { error: messageOf(error) });
      this.#hasFailed = true;
      return false;
    }
  }
}

/** Names may not contain colons. */
function nameOf({ transport, host, port }: SocketPlace): string {
  return `${transport} ${host.replaceAll(':', '_') || '*'} ${port}`;
}

/** The descriptors that systemd has passed to process `pid`, by name. */
export function inheritedSockets(
  { LISTEN_PID, LISTEN_FDS, LISTEN_FDNAMES = '' }: Readonly<Record<string, string | undefined>>,
  pid: number,
): ReadonlyMap<string, number> {
  const sockets = new Map<string, number>();
  if (Number(LISTEN_PID) !== pid) return sockets;
  const names = LISTEN_FDNAMES.split(':').slice(0, Number(LISTEN_FDS));
  for (const [index, name] of names.entries()) sockets.set(name, firstDescriptor + index);
  return sockets;
}

/**
 * Has systemd keep the sockets of a process only if that asks for it when it stops. A core node asks if it is the only
 * one. Clients of the others should be refused, and so go to another at once, also when a member has crashed.
 */
export class DeferredStore implements SocketStore {
  readonly #path: string;
  readonly #open: Map<string, number>;
  readonly #openStore: (path: string) => Promise<SocketStore | undefined>;

  /** `inherited`: the sockets that systemd has passed to this process, by name. */
  constructor(path: string, inherited: ReadonlyMap<string, number>, openStore = openSocketStore) {
    this.#path = path;
    this.#open = new Map(inherited);
    this.#openStore = openStore;
  }

  add(name: string, fd: number): void {
    this.#open.set(name, fd);
  }

  remove(name: string): void {
    this.#open.delete(name);
  }

  /** systemd closes its copies of the inherited sockets. Those of this process stay. */
  async takeOver(log: Logger): Promise<void> {
    await this.#tell(log, (store, name) => store.remove(name));
  }

  /** Call this before the ports close. */
  async keep(log: Logger): Promise<void> {
    await this.#tell(log, (store, name, fd) => store.add(name, fd));
  }

  async #tell(log: Logger, message: (store: SocketStore, name: string, fd: number) => void): Promise<void> {
    if (this.#open.size === 0) return;
    try {
      const store = await this.#openStore(this.#path);
      if (store !== undefined) for (const [name, fd] of this.#open) message(store, name, fd);
    } catch (error) {
      log.warn('systemd does not keep the sockets of this service', { error: messageOf(error) });
    }
  }
}
