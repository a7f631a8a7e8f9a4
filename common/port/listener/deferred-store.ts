// Has systemd keep the sockets of a process only if that asks for it when it stops. A core node
// asks if it is the only one. Clients of the others should be refused, and so go to another at
// once, also when a member has crashed.

import type { Logger } from '../../log.ts';
import { messageOf } from '../../runtime/error-text.ts';
import { openSocketStore, type SocketStore } from './socket-store.ts';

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
