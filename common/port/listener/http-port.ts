// The port of a node:http server that is not a client port: the agent's API, and the port for other
// members. With TLS, the server receives its connections from here instead of listening itself.

import type { Server as HttpServer } from 'node:http';
import { createServer, Server, type Socket } from 'node:net';
import type { Logger } from '../../log.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { ServerTls } from '../../tls/server-tls.ts';
import { startsTls, TlsAcceptor } from '../../tls/tls-acceptor.ts';
import { handToHttp } from './hand-to-http.ts';

export interface HttpPort {
  /** The server that must listen. */
  readonly listener: Server;
  /**
   * Stops listening, and ends handshakes in progress. Resolves when every connection has closed;
   * the caller closes those that the HTTP server has.
   */
  close(): Promise<void>;
}

export interface HttpPortOptions {
  /** Absent: no TLS. */
  readonly tls?: ServerTls | undefined;
  /** Accepts connections without TLS as well. */
  readonly alsoPlain?: boolean | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** How long a connection may take to show whether it uses TLS. */
const firstByteMs = 10_000;
/** Connections that have not shown it yet; another one replaces the oldest. */
const silentMax = 1_000;
const keepAliveMs = 30_000;

export function httpPort(http: HttpServer, { tls, alsoPlain = false, clock, log }: HttpPortOptions): HttpPort {
  if (tls === undefined) {
    const close = async (): Promise<void> => {
      await closed(http);
      http.close();
    };
    return { listener: http, close };
  }
  const acceptor = new TlsAcceptor({ tls, clock, log, secured: (socket) => handToHttp(http, socket) });
  const sniffer = new Sniffer(clock, (socket, isTls) => {
    if (isTls) {
      acceptor.accept(socket);
      return;
    }
    handToHttp(http, socket);
    socket.resume();
  });
  const listener = createServer({ noDelay: true, keepAlive: true, keepAliveInitialDelay: keepAliveMs }, (socket) => {
    socket.on('error', () => socket.destroy());
    if (alsoPlain) sniffer.add(socket);
    else acceptor.accept(socket);
  });
  // Node enforces its time limits for requests only on servers that listen, from this event on.
  listener.once('listening', () => http.emit('listening'));
  return {
    listener,
    close: async () => {
      acceptor.close();
      sniffer.close();
      await closed(listener);
      http.close();
    },
  };
}

/** Only stops listening: `close` of an HTTP server would also end connections that seem idle. */
function closed(server: Server): Promise<void> {
  return new Promise((resolve) => Server.prototype.close.call(server, () => resolve()));
}

/** Waits for the first byte of each connection, which shows whether it uses TLS. */
class Sniffer {
  readonly #clock: Clock;
  /** Takes over the socket, which is paused and has its first bytes again. */
  readonly #found: (socket: Socket, isTls: boolean) => void;
  /** The oldest first. */
  readonly #silent = new Set<Socket>();

  constructor(clock: Clock, found: (socket: Socket, isTls: boolean) => void) {
    this.#clock = clock;
    this.#found = found;
  }

  add(socket: Socket): void {
    if (this.#silent.size >= silentMax) this.#silent.values().next().value!.destroy();
    this.#silent.add(socket);
    const timer = this.#clock.after(firstByteMs, () => socket.destroy());
    const over = (): void => {
      timer.cancel();
      this.#silent.delete(socket);
    };
    socket.once('close', over);
    socket.once('data', (head: Buffer) => {
      over();
      socket.pause();
      socket.unshift(head);
      this.#found(socket, startsTls(head));
    });
  }

  close(): void {
    for (const socket of this.#silent) socket.destroy();
  }
}
