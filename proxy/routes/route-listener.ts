// Adapter: the listening socket of one TCP route. It can refuse connections for a while, and keeps its
// port meanwhile, so that no other program answers in place of the service.

import type { Server, Socket } from 'node:net';
import { formatHostPort, type HostPort } from '../../common/config/host-port.ts';
import type { Logger } from '../../common/log.ts';
import { bind, stopAwaiting, unbind } from '../../common/port/listener/bind.ts';
import { createBurstServer } from '../../common/port/listener/burst-server.ts';
import { reservePort } from '../../common/port/listener/kernel-tcp.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';

const retryMs = 1_000;

export interface ListenerParts {
  readonly clock: Clock;
  readonly log: Logger;
  /** The client's bytes wait in its socket. */
  readonly serve: (client: Socket) => void;
}

export class RouteListener {
  /** It has the chosen port once it has listened. */
  address: HostPort;
  readonly #parts: ListenerParts;
  readonly #warnings: ThrottledLog;
  #server: Server | undefined;
  #unreserve: (() => void) | undefined;
  #wanted: 'listening' | 'refusing' | 'closed' = 'listening';
  #changing: Promise<void> = Promise.resolve();
  #retry: Timer | undefined;

  constructor(address: HostPort, parts: ListenerParts) {
    this.address = address;
    this.#parts = parts;
    this.#warnings = new ThrottledLog(parts.log, parts.clock, { burst: 1, perSecond: 0.1 });
  }

  /** Rejects with Node's error. */
  async listen(): Promise<void> {
    const server = createBurstServer({ pauseOnConnect: true }, this.#parts.serve);
    this.address = await bind(server, this.address);
    server.on('error', (error) => this.#warnings.warn('accepting a connection failed', { error: error.message }));
    this.#server = server;
  }

  refuse(isRefusing: boolean): void {
    if (this.#wanted !== 'closed') void this.#want(isRefusing ? 'refusing' : 'listening');
  }

  /** Open connections stay. */
  close(): Promise<void> {
    const closed = this.#want('closed');
    // Another route may want the port in this turn.
    this.#stopListening();
    this.#release();
    stopAwaiting(this.address);
    return closed;
  }

  #want(state: 'listening' | 'refusing' | 'closed'): Promise<void> {
    this.#wanted = state;
    this.#changing = this.#changing.then(() => this.#change());
    return this.#changing;
  }

  async #change(): Promise<void> {
    this.#retry?.cancel();
    if (this.#wanted === 'refusing' && this.#server !== undefined) this.#unreserve = reservePort(this.#server);
    if (this.#wanted !== 'listening') this.#stopListening();
    else if (this.#server === undefined) {
      this.#release();
      await this.listen().catch((error: unknown) => {
        const fields = { route: formatHostPort(this.address), error: messageOf(error) };
        this.#warnings.warn('cannot open a route: trying again', fields);
        this.#retry = this.#parts.clock.after(retryMs, () => void this.#want(this.#wanted));
      });
    }
  }

  #stopListening(): void {
    if (this.#server !== undefined) unbind(this.#server, this.address, () => {});
    this.#server = undefined;
  }

  #release(): void {
    this.#unreserve?.();
    this.#unreserve = undefined;
  }
}
