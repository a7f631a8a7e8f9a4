// Adapter: the machine of a host, as intentions see it.

import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { socketTablePlace } from '../../common/host/address-octets.ts';
import { hostNetwork } from '../../common/host/host-network.ts';
import { canonicalAddress } from '../../common/host/network.ts';
import { loadKernelTcp, peerUser } from '../../common/port/listener/kernel-tcp.ts';
import { isMarkedHere, markName } from '../../common/port/listener/port-marks.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { quoted } from '../../registry/model/dns-label.ts';
import type { DeclaredCaller, Place } from '../../registry/model/guard-records.ts';
import { findAccount, userIdOf } from './accounts.ts';
import { type CallerSetting, distinct } from './callers.ts';
import { readKernelId } from './guard-socket.ts';
import type { IntentionsMachine } from './host-intentions.ts';
import type { Listener } from './listeners.ts';

/** The package runs the core node as this user. Its keeper probes instances. */
const coreUser = 'rollcall-server';
/** In /proc/net, the states of a TCP socket that listens, and of a UDP socket without a peer. */
const waitingStates = { tcp: '0A', udp: '07' } as const;
const namesMax = 200;
const marksMax = 1_000;

export class RealMachine implements IntentionsMachine {
  readonly kernelId = readKernelId();
  readonly lookup = hostNetwork.lookup;
  /** Root, and the users of Rollcall. */
  readonly trusted: readonly number[];
  readonly #names: Map<number, string>;
  #lookups = 0;

  /** Starts no program, because every joined host does this. */
  static async open(): Promise<RealMachine> {
    const lines = (await readFile('/etc/passwd', 'utf8').catch(() => '')).split('\n').map((line) => line.split(':'));
    return new RealMachine(new Map(lines.flatMap(([name = '', , id]) => (id ? [[Number(id), name]] : []))));
  }

  private constructor(names: Map<number, string>) {
    this.#names = names;
    this.trusted = distinct([
      0,
      process.getuid?.() ?? 0,
      ...[...names].flatMap(([id, name]) => (name === coreUser ? id : [])),
    ]);
  }

  interfaces(): string[][] {
    // This process may lack the permission, or have too many open files.
    const lists = Object.values(attempt(networkInterfaces) ?? {});
    return lists.map((list = []) => list.flatMap((it) => canonicalAddress(it.address) ?? []));
  }

  nameOfUser(id: number): string {
    if (!this.#names.has(id) && this.#lookups++ < namesMax) {
      this.#names.set(id, '');
      void findAccount(String(id)).then((found) => this.#names.set(id, found?.name ?? ''));
    }
    return this.#names.get(id) ?? '';
  }

  async listeners(ports: ReadonlySet<number>): Promise<Listener[]> {
    const found = new Map<string, Listener>();
    for (const path of ['tcp', 'tcp6', 'udp', 'udp6'].map((name) => `/proc/self/net/${name}`).filter(existsSync)) {
      const [file, isUdp] = [await open(path), path.includes('udp')];
      try {
        for await (const line of file.readLines()) {
          const [, local = '', , state, , , , user] = line.trim().split(/\s+/);
          const [, digits] = local.split(':');
          const isWaiting = state === waitingStates[isUdp ? 'udp' : 'tcp'];
          // The listeners come first, and a busy server has very many connections.
          if (digits !== undefined && !isWaiting && !isUdp) break;
          if (isWaiting && ports.has(Number(`0x${digits}`)))
            found.set(`${path} ${local}`, { ...socketTablePlace(local), user: Number(user), isUdp });
        }
      } finally {
        await file.close();
      }
    }
    return distinct(found.keys()).map((key) => found.get(key)!);
  }

  /** Any user can make the mark of a port, so only those of trusted users count. */
  async ownPlaces(): Promise<Place[]> {
    await loadKernelTcp();
    const sockets = await readFile('/proc/self/net/unix', 'latin1');
    const marks = distinct(
      Array.from(sockets.matchAll(/@rollcall port ([\da-f.:]{1,45} \d{1,5}) /g), ([, place]) => place!),
    );
    const places: Place[] = [];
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

/** Rejects with a UsageError for a user that this machine does not have. */
export async function resolveCallers(settings: readonly CallerSetting[]): Promise<DeclaredCaller[]> {
  const callers: DeclaredCaller[] = [];
  for (const { address, name, user } of settings) {
    const id = user === undefined ? undefined : await userIdOf(user);
    if (user !== undefined && id === undefined)
      throw new UsageError(`--callers: this machine has no user ${quoted(user)}`);
    const [users, containers] = [id === undefined ? [] : [id], address === undefined ? [] : [address]];
    callers.push({ name, isWhole: (user ?? address) === undefined, users, containers });
  }
  return callers;
}
