// Calls over WebSocket, as etcd serves them through grpc-websocket-proxy: each text message carries
// JSON requests, each response line is one text message, and the token is sent as subprotocol
// (`Sec-WebSocket-Protocol: Bearer, <token>`), because browsers cannot set headers. Unlike that
// proxy, this code closes with an error code, detects dead peers with pings, and applies
// back-pressure for slow ones.

import type { IncomingMessage } from 'node:http';
import type { RawData, WebSocket, WebSocketServer } from 'ws';
import type { Logger } from '../../log.ts';
import type { Clock } from '../../runtime/clock.ts';
import { lateLibraries } from '../../runtime/late-libraries.ts';
import { JsonError } from '../../wire/api/json.ts';
import { Status } from '../../wire/api/status.ts';
import { answer, type ErrorAnswer, errorAnswer } from '../routes/error-answer.ts';
import { GatewayCall } from './gateway-call.ts';
import { errorLine, GatewayStream, type StreamSink } from './gateway-stream.ts';
import { JsonSplitter } from './json-splitter.ts';
import type { GatewayStreamRoute } from './route-table.ts';

/** Close codes of RFC 6455 section 7.4.1. */
const closeCode = {
  normal: 1000,
  goingAway: 1001,
  protocolError: 1002,
  unsupportedData: 1003,
  badMessage: 1007,
  tooLarge: 1009,
  serverError: 1011,
} as const;
/** Above `high` the service is asked to pause, below `low` to continue. */
const bufferedBytes = { high: 1024 * 1024, low: 256 * 1024 } as const;
/** A close reason has at most 123 bytes (RFC 6455 section 5.5). */
const reasonBytesMax = 123;
/** Milliseconds between pings. */
const pingMs = 30_000;

export interface WebSocketOptions {
  /** Largest single request object. */
  readonly bytesMax: number;
  readonly clock: Clock;
  readonly log: Logger;
  /** Streams in progress, so that the gateway can end them when it closes. */
  readonly streams: Set<GatewayStream>;
}

/** Explains the codes with which ws itself closes a connection. */
const closeReasons: Readonly<Record<number, string>> = {
  [closeCode.protocolError]: 'malformed WebSocket frame',
  [closeCode.badMessage]: 'a text message that is not UTF-8',
  [closeCode.tooLarge]: 'etcdserver: request is too large',
};

/** Answers handshakes. `bytesMax` limits each message. */
export function createWebSocketServer(bytesMax: number): Pick<WebSocketServer, 'handleUpgrade'> {
  const ws = lateLibraries.ws();
  /** After a bad frame, ws closes with a code only; this class adds the reason. */
  class GatewayWebSocket extends ws.WebSocket {
    override close(code?: number, reason?: string | Buffer): void {
      super.close(code, reason ?? (code === undefined ? undefined : closeReasons[code]));
    }
  }
  return new ws.WebSocketServer({
    noServer: true,
    WebSocket: GatewayWebSocket,
    maxPayload: bytesMax,
    perMessageDeflate: false,
    handleProtocols: (offered) => (offered.has('Bearer') ? 'Bearer' : false),
  });
}

/** The token of `Bearer, <token>`; undefined if the client offers none. */
export function bearerOf(request: IncomingMessage): string | undefined {
  const offered = request.headers['sec-websocket-protocol'];
  const token = offered === undefined ? undefined : /^\s*Bearer\s*,(.*)$/s.exec(offered)?.[1]?.trim();
  return token === undefined || token === '' ? undefined : `Bearer ${token}`;
}

export function serveWebSocket(
  route: GatewayStreamRoute,
  request: IncomingMessage,
  socket: WebSocket,
  options: WebSocketOptions,
): void {
  const sink = new WebSocketSink(socket);
  let call: GatewayCall;
  try {
    call = new GatewayCall(request, bearerOf(request));
  } catch (error) {
    sink.end(errorAnswer(error, options.log, route.method.name));
    return;
  }
  const stream = new GatewayStream(route, call, sink, options.log);
  sink.onDrain = () => stream.drained();
  options.streams.add(stream);
  const stopPings = keepAlive(socket, options);
  socket.on('close', () => {
    stopPings();
    options.streams.delete(stream);
    stream.gone();
  });
  // ws itself closes the connection after a frame that is invalid or too large (1002, 1007, 1009).
  socket.on('error', (error) =>
    options.log.info('a WebSocket client violated the protocol', { peer: call.peer, error: error.message }),
  );

  let opened = false;
  const open = (): void => {
    opened = true;
    stream.open(options.clock);
  };
  if (route.method.requestStream) open();
  socket.on('message', (data, isBinary) => {
    if (stream.done) return;
    if (isBinary) {
      sink.closeCode = closeCode.unsupportedData;
      stream.stop(new JsonError('json: a binary message; requests are JSON in text messages'));
      return;
    }
    receive(data, (object) => {
      if (!route.method.requestStream && opened)
        throw new JsonError(`json: ${route.method.name} accepts only one request`);
      if (!opened) open();
      stream.receive(object);
      if (!route.method.requestStream) stream.finishInput();
    });
  });

  function receive(data: RawData, take: (object: Buffer) => void): void {
    const splitter = new JsonSplitter(options.bytesMax);
    try {
      splitter.push(bytesOf(data), take);
      splitter.finish();
    } catch (error) {
      stream.stop(error);
    }
  }
}

function bytesOf(data: RawData): Buffer {
  if (Buffer.isBuffer(data)) return data;
  return Array.isArray(data) ? Buffer.concat(data) : Buffer.from(data);
}

/** Sends pings. A peer that has not answered one by the time of the next is disconnected. */
function keepAlive(socket: WebSocket, { clock }: WebSocketOptions): () => void {
  let answered = true;
  socket.on('pong', () => {
    answered = true;
  });
  const timer = clock.every(pingMs, () => {
    if (!answered) {
      socket.terminate();
      return;
    }
    answered = false;
    socket.ping();
  });
  return () => timer.cancel();
}

class WebSocketSink implements StreamSink {
  /** Overrides the close code of the next error. */
  closeCode: number | undefined;
  onDrain: () => void = () => {};
  readonly #socket: WebSocket;
  #full = false;

  constructor(socket: WebSocket) {
    this.#socket = socket;
  }

  get unreadBytes(): number {
    return this.#socket.bufferedAmount;
  }

  write(line: string): boolean {
    // A closing socket accepts no more data; its 'close' event ends the stream.
    if (this.#socket.readyState !== this.#socket.OPEN) return false;
    this.#socket.send(line.slice(0, -1), this.#sent);
    if (this.#socket.bufferedAmount > bufferedBytes.high) this.#full = true;
    return !this.#full;
  }

  readonly #sent = (): void => {
    if (!this.#full || this.#socket.bufferedAmount > bufferedBytes.low) return;
    this.#full = false;
    this.onDrain();
  };

  end(error?: ErrorAnswer): void {
    // Resume input to read the peer's half of the closing handshake.
    this.resumeInput();
    if (error === undefined) {
      this.#socket.close(closeCode.normal);
      return;
    }
    if (this.#socket.readyState === this.#socket.OPEN) this.#socket.send(errorLine(error).slice(0, -1));
    this.#socket.close(this.closeCode ?? codeOf(error), reasonOf(error.message));
  }

  destroy(): void {
    this.#socket.terminate();
  }

  pauseInput(): void {
    this.#socket.pause();
  }

  resumeInput(): void {
    this.#socket.resume();
  }
}

function codeOf(error: ErrorAnswer): number {
  if (error.status === Status.INVALID_ARGUMENT) return closeCode.badMessage;
  return error.status === Status.UNAVAILABLE ? closeCode.goingAway : closeCode.serverError;
}

/** As much of the message as fits in a close frame, without splitting a character. */
function reasonOf(message: string): string {
  let reason = message.slice(0, reasonBytesMax);
  while (Buffer.byteLength(reason) > reasonBytesMax) reason = reason.slice(0, -1);
  return reason;
}

/** The response to an upgrade request for a call that does not stream. */
export const notAStream: ErrorAnswer = answer(Status.UNIMPLEMENTED, 'this call does not stream: POST it');
