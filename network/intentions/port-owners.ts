// Finds the user who serves a socket that root has opened, as the workers of nginx do. Only an accepted connection
// shows that user to a process without privileges. A server sees that connection, so each socket gets at most one.

import type { Place } from '../../registry/model/guard-records.ts';
import type { Listener } from './listeners.ts';

/** Only root may open the ports below it, which is the usual reason to begin as root. */
const unprivilegedPortMin = 1_024;
const openMax = 8;

export interface PortOwnersOptions {
  /** Connects, and resolves with the user who accepts that. Never rejects. */
  readonly serverAt: (place: Place) => Promise<number | undefined>;
  /** `complete` has a new result. */
  readonly onFound: () => void;
}

export class PortOwners {
  readonly #options: PortOwnersOptions;
  /** By socket. Undefined while its connection is open. */
  #servers = new Map<number, number | undefined>();

  constructor(options: PortOwnersOptions) {
    this.#options = options;
  }

  /** `doubted` has the ports at which a user of this machine was refused. */
  complete(listeners: readonly Listener[], before: readonly Listener[], doubted: ReadonlySet<number>): Listener[] {
    this.#servers = new Map([...this.#servers].filter(([socket]) => listeners.some((it) => it.socket === socket)));
    return listeners.map((listener) => {
      const { address, isUdp, port, socket, user } = listener;
      if (user !== 0 || isUdp || socket === undefined) return listener;
      const last = before.find((it) => it.address === address && it.port === port && !it.isUdp);
      if (last?.socket === socket && last.served === socket) return last;
      const server = this.#servers.get(socket);
      if (server !== undefined) return { ...listener, server, served: socket };
      if (port < unprivilegedPortMin || doubted.has(port) || last?.server) this.#ask(listener, socket);
      // After a restart, the last user passes until the answer is there.
      return last?.server ? { ...listener, server: last.server } : listener;
    });
  }

  #ask(place: Place, socket: number): void {
    const open = [...this.#servers.values()].filter((server) => server === undefined);
    if (this.#servers.has(socket) || open.length >= openMax) return;
    this.#servers.set(socket, undefined);
    void this.#options.serverAt(place).then((user = 0) => {
      this.#servers.set(socket, user);
      this.#options.onFound();
    });
  }
}
