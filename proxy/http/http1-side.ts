// The HTTP/1 half of the HTTP port: its connections, and how they end when the proxy stops.

import type { Socket } from 'node:net';
import type { HttpAcceptor } from '../../common/port/serve/client-port.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { SocketWriter } from '../sockets/socket-writer.ts';
import { type ConnectionContext, Http1Connection, sweepMs } from './http1-connection.ts';

export class Http1Side implements HttpAcceptor {
  readonly #context: ConnectionContext;
  readonly #connections = new Set<Http1Connection>();
  readonly #sweeper: Timer;
  #isDismissed = false;
  #whenEmpty: (() => void) | undefined;

  constructor(context: ConnectionContext) {
    this.#context = context;
    this.#sweeper = context.clock.every(sweepMs, () => {
      for (const connection of this.#connections) connection.sweep();
    });
  }

  get connections(): ReadonlySet<Http1Connection> {
    return this.#connections;
  }

  accept(socket: Socket, writer = new SocketWriter(socket)): Http1Connection {
    const connection = new Http1Connection(this.#context, writer);
    connection.isDismissed = this.#isDismissed;
    this.#connections.add(connection);
    socket.once('close', () => {
      this.#connections.delete(connection);
      if (this.#connections.size === 0) this.#whenEmpty?.();
    });
    return connection;
  }

  /** From now on, each connection closes after its response. */
  dismiss(): void {
    this.#isDismissed = true;
    for (const connection of this.#connections) connection.isDismissed = true;
  }

  /** Gives responses in progress `graceMs` to end. */
  async close(graceMs: number): Promise<void> {
    this.#sweeper.cancel();
    if (this.#connections.size === 0) return;
    for (const connection of this.#connections) connection.stop();
    const timer = this.#context.clock.after(graceMs, () => {
      for (const connection of this.#connections) connection.close();
    });
    await new Promise<void>((resolve) => {
      this.#whenEmpty = resolve;
    });
    timer.cancel();
  }
}
