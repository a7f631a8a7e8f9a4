// Finds the user who serves a socket that root has opened, as the workers of nginx do. Only an accepted connection
// shows that user to a process without privileges. The server sees that connection, so each socket gets at most one.

import type { Listener } from './listeners.ts';

/** Only root may open the ports below it, which is the usual reason to begin as root. */
const unprivilegedPortMin = 1_024;

export class PortOwners {
  readonly #serverAt: (listener: Listener) => Promise<number | undefined>;
  /** By socket. Undefined while its connection is open. */
  #servers = new Map<number, number | undefined>();

  /** `serverAt` connects, and resolves with the user who accepts that. */
  constructor(serverAt: (listener: Listener) => Promise<number | undefined>) {
    this.#serverAt = serverAt;
  }

  /** Adds `server`. `doubted` has the ports at which a user of this machine was refused. */
  complete(listeners: readonly Listener[], before: readonly Listener[], doubted: ReadonlySet<number>): Listener[] {
    this.#servers = new Map([...this.#servers].filter(([socket]) => listeners.some((it) => it.socket === socket)));
    return listeners.map((listener) => {
      const { address, isUdp, port, socket } = listener;
      if (isUdp || socket === undefined) return listener;
      // After a restart, the last user passes until the answer is there.
      const last = before.find((it) => it.address === address && it.port === port && !it.isUdp)?.server;
      if (!this.#servers.has(socket) && (port < unprivilegedPortMin || doubted.has(port) || last)) {
        this.#servers.set(socket, undefined);
        const note = (user?: number): unknown => this.#servers.set(socket, user ?? 0);
        void this.#serverAt(listener).then(note, () => note());
      }
      return { ...listener, server: this.#servers.get(socket) ?? last };
    });
  }
}
