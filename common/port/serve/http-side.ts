// The HTTP/1.1 half of a client port: a node:http server that does not listen itself but receives
// sockets. It closes idle connections, and requests in progress when the server stops; Node's own
// timers do that only for listening servers. The gateway handles the requests.

import { createServer, type IncomingMessage, type Server, type ServerOptions, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Logger } from '../../log.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import type { Occupant } from '../../wire/occupant.ts';
import { UnreadSockets } from '../../wire/unread-output.ts';
import { lastResponse } from '../listener/farewell.ts';
import { answerHalfOpen } from '../listener/half-open.ts';
import { handToHttp } from '../listener/hand-to-http.ts';
import { httpActivity } from '../listener/http-connections.ts';
import { inTurns, type RequestListener } from './pipelined-requests.ts';

/** Takes requests and WebSocket handshakes; `Gateway` is one. */
export interface HttpHandler {
  handle(request: IncomingMessage, response: ServerResponse): void;
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void;
  close(): void;
}

const headerBytesMax = 32 * 1024;
const sweepMs = 10_000;
/**
 * A connection without a request for this many sweeps is closed: 5.5 minutes, or a minute before
 * its first request. A client that sends a request just then gets an error, so this is not an
 * interval at which programs usually ask.
 */
const idleSweepsMax = 33;
const firstRequestSweepsMax = 6;

interface Connection {
  readonly socket: Duplex;
  /** The latest request's response; undefined before the first. */
  response: ServerResponse | undefined;
  idleSweeps: number;
  /** The connection is now a WebSocket, which the gateway closes. */
  upgraded: boolean;
}

export class HttpSide {
  readonly #handler: HttpHandler;
  readonly #handle: RequestListener;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #server: Server;
  readonly #connections = new Map<Duplex, Connection>();
  readonly #sweeper: Timer;
  readonly #unread: UnreadSockets;
  #closing = false;
  #isDismissed = false;
  #whenEmpty: (() => void) | undefined;

  constructor(handler: HttpHandler, clock: Clock, log: Logger) {
    this.#handler = handler;
    this.#handle = inTurns((request, response) => handler.handle(request, response), clock);
    this.#clock = clock;
    this.#log = log;
    const options: ServerOptions = {
      // curl and Java's client offer HTTP/2 with `Upgrade: h2c`, which a server may ignore (RFC 9110 section 7.8).
      shouldUpgradeCallback: isWebSocket,
      keepAliveTimeout: 0,
      requestTimeout: 0,
      headersTimeout: 0,
      maxHeaderSize: headerBytesMax,
    };
    this.#server = createServer(options);
    // By default, Node drops the header fields after the thousandth without a word.
    this.#server.maxHeadersCount = 0;
    answerHalfOpen(this.#server, clock);
    this.#server.on('request', (request, response) => this.#request(request, response));
    this.#server.on('upgrade', (request, socket, head) => this.#upgrade(request, socket, head));
    this.#server.on('clientError', (error: NodeJS.ErrnoException, socket) => this.#malformed(error, socket));
    this.#unread = new UnreadSockets(clock);
    this.#sweeper = clock.every(sweepMs, () => this.#sweep());
  }

  get connections(): number {
    return this.#connections.size;
  }

  /**
   * Takes over a socket that speaks HTTP/1.1. The caller has put back the bytes already read with
   * `unshift`.
   */
  accept(socket: Duplex): Occupant | undefined {
    if (this.#closing) {
      socket.destroy();
      return undefined;
    }
    const connection: Connection = {
      socket,
      response: undefined,
      idleSweeps: 0,
      upgraded: false,
    };
    this.#connections.set(socket, connection);
    socket.on('close', () => this.#closed(socket));
    this.#unread.add(socket);
    handToHttp(this.#server, socket);
    return occupantOf(connection);
  }

  /** From now on, each connection closes after its response. */
  dismiss(): void {
    this.#isDismissed = true;
    for (const { response, upgraded } of this.#connections.values()) {
      if (response !== undefined && !upgraded) lastResponse(response);
    }
  }

  /**
   * Ends streams and idle connections at once, other connections after their response, and all that
   * remain after `graceMs`.
   */
  close(graceMs: number): Promise<void> {
    this.dismiss();
    this.#closing = true;
    this.#sweeper.cancel();
    this.#unread.close();
    for (const connection of this.#connections.values()) {
      const { response, socket, upgraded } = connection;
      if (upgraded) continue;
      if (isIdle(connection)) socket.end();
      else response!.once('close', () => socket.end());
    }
    this.#handler.close();
    if (this.#connections.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#clock.after(graceMs, () => {
        for (const socket of this.#connections.keys()) socket.destroy();
      });
      this.#whenEmpty = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  #request(request: IncomingMessage, response: ServerResponse): void {
    const connection = this.#connections.get(request.socket);
    if (connection !== undefined) {
      connection.response = response;
      connection.idleSweeps = 0;
    }
    if (this.#isDismissed) lastResponse(response);
    this.#handle(request, response);
  }

  #upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const connection = this.#connections.get(socket);
    if (connection !== undefined) connection.upgraded = true;
    // ws adds its own listener after the handshake; a reset before that must also be handled.
    socket.on('error', () => socket.destroy());
    this.#handler.upgrade(request, socket, head);
  }

  #malformed(error: NodeJS.ErrnoException, socket: Duplex): void {
    if (socket.writable && error.code !== 'ECONNRESET') {
      const tooLong = error.code === 'HPE_HEADER_OVERFLOW';
      const status = tooLong ? '431 Request Header Fields Too Large' : '400 Bad Request';
      const message = tooLong
        ? `request headers larger than ${headerBytesMax} bytes`
        : `malformed HTTP request: ${error.message}`;
      const body = `{"code":3,"message":${JSON.stringify(message)},"details":[]}`;
      socket.end(
        `HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Type: application/json\r\n` +
          `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
        () => socket.destroy(),
      );
    } else socket.destroy();
    this.#log.debug('an HTTP client violated the protocol', { error: error.message });
  }

  #sweep(): void {
    for (const connection of this.#connections.values()) {
      if (connection.upgraded || !isIdle(connection)) continue;
      const sweepsMax = connection.response === undefined ? firstRequestSweepsMax : idleSweepsMax;
      if (++connection.idleSweeps >= sweepsMax) connection.socket.destroy();
    }
  }

  #closed(socket: Duplex): void {
    this.#connections.delete(socket);
    if (this.#connections.size === 0) this.#whenEmpty?.();
  }
}

function isWebSocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket';
}

function occupantOf(connection: Connection): Occupant {
  return {
    get activity() {
      return connection.upgraded ? 'serving' : httpActivity(connection.response);
    },
    close: () => connection.socket.destroy(),
  };
}

function isIdle({ response }: Connection): boolean {
  return response === undefined || response.writableFinished || response.destroyed;
}
