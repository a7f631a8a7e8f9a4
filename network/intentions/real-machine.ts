// Adapter: the machine of a host, as intentions see it.

import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { hostNetwork } from '../../common/host/host-network.ts';
import { canonicalAddress } from '../../common/host/network.ts';
import { abstractSocketNames, socketStates, socketsAt } from '../../common/linux/sockets.ts';
import { loadKernelTcp, peerUser } from '../../common/port/listener/kernel-tcp.ts';
import { isMarkedHere, markName } from '../../common/port/listener/port-marks.ts';
import type { Endpoint } from '../../registry/records/intentions/guard-records.ts';
import { findAccount, userIdOf } from './accounts.ts';
import { type CallerSetting, distinct, type ResolvedCaller } from './callers.ts';
import { readKernelId } from './guard-socket.ts';
import type { IntentionsMachine } from './host-intentions.ts';
import type { Listener } from './listeners.ts';
import { RealInterfaces } from './real-interfaces.ts';

/** The package runs the core node as this user. Its keeper probes instances. */
const coreUser = 'rollcall-server';
/** The ids that systemd lends to units with `DynamicUser`. */
const dynamicUsers = { first: 61_184, last: 65_519 } as const;
const namesMax = 200;
const marksMax = 1_000;
/** A server with TCP_DEFER_ACCEPT, such as Apache, gets a silent connection only after half a minute. */
const acceptPausesMs = [10, 50, 200, 700, 2_000, 5_000, 10_000, 10_000, 5_000, 5_000];

export class RealMachine extends RealInterfaces implements IntentionsMachine {
  readonly kernelId = readKernelId();
  readonly lookup = hostNetwork.lookup;
  readonly listeners = readListeners;
  /** Root, and the users of Rollcall. */
  readonly trusted: readonly number[];
  readonly #names: Map<number, string>;
  #lookups = 0;

  /** Starts no program, because every joined host does this. */
  static async open(): Promise<RealMachine> {
    return new RealMachine(await localUsers());
  }

  private constructor(names: Map<number, string>) {
    super();
    this.#names = names;
    this.trusted = distinct([
      0,
      process.getuid?.() ?? 0,
      ...[...names].flatMap(([id, name]) => (name === coreUser ? id : [])),
    ]);
  }

  async serverAt({ address, port }: Endpoint): Promise<number | undefined> {
    const host = { '0.0.0.0': '127.0.0.1', '::': '::1' }[address] ?? address;
    const socket = connect({ host, port }).on('error', () => {});
    try {
      await once(socket.resume().unref(), 'connect', { signal: AbortSignal.timeout(acceptPausesMs.at(-1)!) });
      for (const pauseMs of acceptPausesMs) {
        const ends = await socketsAt('tcp', new Set([port]));
        const accepted = ends.find(({ inode, peer }) => peer.port === socket.localPort && inode !== 0);
        if (accepted !== undefined || socket.destroyed) return accepted?.user ?? 0;
        await sleep(pauseMs, undefined, { ref: false });
      }
      return undefined;
    } finally {
      socket.destroy();
    }
  }

  nameOfUser(id: number): string {
    if (!this.#names.has(id) && this.#lookups++ < namesMax) {
      this.#names.set(id, '');
      void findAccount(String(id)).then((found) => this.#names.set(id, found?.name ?? ''));
    }
    return this.#names.get(id) ?? '';
  }

  /** Any user can make the mark of a port, so only those of trusted users count. */
  async ownPlaces(): Promise<Endpoint[]> {
    await loadKernelTcp();
    const marks = distinct(
      abstractSocketNames().flatMap((name) => /^rollcall port ([\da-f.:]{1,45} \d{1,5}) /.exec(name)?.[1] ?? []),
    );
    const places: Endpoint[] = [];
    for (const [at, mark] of marks.entries()) {
      const [host = '', digits] = mark.split(' ');
      const [address, port] = [canonicalAddress(host), Number(digits)];
      const isOurs =
        isMarkedHere({ host, port }) || (at < marksMax && (await this.#isTrusted(markName({ host, port }))));
      if (isOurs && address !== undefined)
        places.push({ address: ['0.0.0.0', '::'].includes(address) ? '' : address, port });
    }
    return places;
  }

  async #isTrusted(path: string): Promise<boolean> {
    const socket = connect({ path }).on('error', () => {});
    const user = await once(socket, 'connect').then(
      () => peerUser(socket),
      () => undefined,
    );
    socket.destroy();
    return user !== undefined && this.trusted.includes(user);
  }
}

/** Returns a function that finds the programs of these settings. It never rejects. */
export function callerResolver(settings: readonly CallerSetting[]): () => Promise<ResolvedCaller[]> {
  /** A directory service may be away, so its users keep their last ids, unless other users have them. */
  const ofDirectory = new Map<string, number>();
  const programsOf = async (user: string, local: ReadonlyMap<number, string>) => {
    const id = await userIdOf(user);
    if (id === undefined) {
      const former = ofDirectory.get(user);
      if (former !== undefined && (await findAccount(String(former))) === undefined) return { users: [former] };
      ofDirectory.delete(user);
      return { users: [], absentUser: user, isTransient: true };
    }
    const isTransient = id >= dynamicUsers.first && id <= dynamicUsers.last;
    if (isTransient || local.has(id)) ofDirectory.delete(user);
    else ofDirectory.set(user, id);
    return { users: [id], isTransient };
  };
  return async () => {
    const [callers, local]: [ResolvedCaller[], ReadonlyMap<number, string>] = [[], await localUsers()];
    for (const { address, name, user } of settings) {
      const programs = user === undefined ? { users: [] } : await programsOf(user, local);
      callers.push({
        name,
        isWhole: (user ?? address) === undefined,
        containers: address ? [address] : [],
        ...programs,
      });
    }
    return callers;
  };
}

/** Their names, by id. */
async function localUsers(): Promise<Map<number, string>> {
  const lines = (await readFile('/etc/passwd', 'utf8').catch(() => '')).split('\n').map((line) => line.split(':'));
  return new Map(lines.flatMap(([name = '', , id]) => (id ? [[Number(id), name]] : [])));
}

/** In an order that depends only on the sockets. */
export async function readListeners(ports: ReadonlySet<number>): Promise<Listener[]> {
  const listeners: Listener[] = [];
  for (const isUdp of [false, true]) {
    const found = await socketsAt(isUdp ? 'udp' : 'tcp', ports, socketStates[isUdp ? 'unconnected' : 'listen']);
    // Several sockets may share a place.
    const byPlace = new Map(found.map((it) => [`${it.local.address} ${it.local.port}`, it]));
    for (const { inode, local, user } of [...byPlace.keys()].sort().map((place) => byPlace.get(place)!))
      listeners.push({ ...local, user, isUdp, socket: user === 0 ? inode : undefined });
  }
  return listeners;
}
