// The peer transport's sockets, implemented with ws: dialing, and wrapping connections that the
// peer port has accepted. No compression (entries are the clients' bytes, and latency matters), no
// UTF-8 checks, and no timers except ws's own for a closing handshake that the peer does not
// answer.

import type { IncomingMessage } from 'node:http';
import { connect, type LookupFunction } from 'node:net';
import { WebSocket } from 'ws';
import { messageOf } from '../../common/runtime/error-text.ts';
import { type ClientTls, connectTls, defaultClientTls } from '../../common/tls/client-tls.ts';
import type { PeerLimits } from './limits.ts';
import { closeCode, type Dial, type DialOutcome, type PeerSocket, type SocketHandlers } from './peer-socket.ts';
import { peerTarget } from './peer-target.ts';

/** A close reason has at most 123 bytes (RFC 6455 section 5.5). */
const reasonBytesMax = 123;
/** Limit for the body of a refusal. */
const bodyBytesMax = 4096;
/** Options for both ends. A frame is one message or several small ones, plus some overhead. */
export function webSocketOptions({ frameBytes, messageBytesMax }: PeerLimits) {
  return {
    perMessageDeflate: false,
    maxPayload: messageBytesMax + frameBytes,
    skipUTF8Validation: true,
    closeTimeout: 2_000,
  };
}

export interface WebSocketDialOptions {
  readonly limits: PeerLimits;
  /** Resolves the hosts of peer URLs. */
  readonly lookup: LookupFunction;
  /** For https URLs; default: public CAs, no certificate. */
  readonly tls?: ClientTls;
}

export function webSocketDial({ limits, lookup, tls = defaultClientTls }: WebSocketDialOptions): Dial {
  return ({ url: peerUrl, path, headers }, done) => {
    const { url, secure, socketPath } = peerTarget(peerUrl, path);
    let over = false;
    const finish = (outcome: DialOutcome): void => {
      if (over) return;
      over = true;
      done(outcome);
    };
    let socket: WebSocket;
    try {
      socket = new WebSocket(url, {
        ...webSocketOptions(limits),
        headers: { ...headers },
        createConnection: () => {
          const { host, place } = placeOf(url, socketPath, lookup);
          return secure ? connectTls(place, host, tls, 'http/1.1') : connect(place);
        },
        followRedirects: false,
        generateMask: noMask,
      });
    } catch (error) {
      // ws rejects the URL. Members' URLs are checked when they are added.
      const reason = `cannot dial: ${messageOf(error)}`;
      queueMicrotask(() => finish({ kind: 'failed', reason }));
      return {
        abort: () => {
          over = true;
        },
      };
    }
    let upgrade: IncomingMessage | undefined;
    socket.once('upgrade', (response) => {
      upgrade = response;
    });
    socket.once('unexpected-response', (request, response) => {
      readBody(response, (body) => {
        request.destroy();
        finish({ kind: 'refused', status: response.statusCode ?? 0, headers: response.headers, body });
      });
    });
    socket.once('open', () => {
      finish({
        kind: 'open',
        socket: new WebSocketPeer(socket, socketPath ?? new URL(url).host),
        headers: upgrade?.headers ?? {},
      });
    });
    socket.on('error', (error) => finish({ kind: 'failed', reason: reasonOf(error) }));
    return {
      abort: () => {
        if (over) return;
        over = true;
        socket.terminate();
      },
    };
  };
}

function placeOf(url: string, socketPath: string | undefined, lookup: LookupFunction) {
  const { hostname, port, protocol } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, '');
  if (socketPath !== undefined) return { host, place: { path: socketPath } };
  // A URL omits the default port.
  const number = port === '' ? (protocol === 'https:' ? 443 : 80) : Number(port);
  return { host, place: { host, port: number, noDelay: true, lookup } };
}

/**
 * Client frames must be masked with an unpredictable key (RFC 6455 section 5.3), so that scripts in
 * browsers cannot produce bytes that a proxy would misinterpret. No script chooses frames here. The
 * key zero is valid for any server and saves two passes over every byte of log.
 */
function noMask(key: Buffer): void {
  key.fill(0);
}

function readBody(response: IncomingMessage, done: (body: string) => void): void {
  const chunks: Buffer[] = [];
  let bytes = 0;
  const finish = (): void => done(Buffer.concat(chunks).toString('utf8', 0, bodyBytesMax).trim());
  response.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    chunks.push(chunk);
    if (bytes >= bodyBytesMax) response.destroy();
  });
  response.on('error', () => {});
  response.once('close', finish);
}

function reasonOf(error: NodeJS.ErrnoException): string {
  // A name that resolves to several addresses causes an AggregateError without a message.
  return error.message === '' ? (error.code ?? error.name) : error.message;
}

export class WebSocketPeer implements PeerSocket {
  readonly remote: string;
  readonly #socket: WebSocket;
  #handlers: SocketHandlers | undefined;
  #early: ((handlers: SocketHandlers) => void)[] = [];
  #trouble = '';

  constructor(socket: WebSocket, remote: string) {
    this.#socket = socket;
    this.remote = remote;
    socket.on('message', (data, isBinary) => {
      if (!isBinary) this.close(closeCode.malformed, 'a text message');
      else if (Buffer.isBuffer(data)) this.#tell((handlers) => handlers.message(data));
    });
    socket.on('ping', () => this.#tell((handlers) => handlers.pinged()));
    socket.on('pong', (payload) => this.#tell((handlers) => handlers.pong(payload)));
    // The 'close' event follows: ws has ended the connection, for instance because of a frame that
    // is too large.
    socket.on('error', (error) => {
      this.#trouble = reasonOf(error);
    });
    socket.on('close', (code, reason) => {
      const text = reason.toString('utf8');
      this.#tell((handlers) => handlers.closed(code, text === '' ? this.#trouble : text));
    });
  }

  get unsentBytes(): number {
    return this.#socket.bufferedAmount;
  }

  start(handlers: SocketHandlers): void {
    this.#handlers = handlers;
    for (const event of this.#early.splice(0)) event(handlers);
  }

  send(frame: Buffer): void {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(frame, this.#sent);
  }

  ping(payload: Buffer): void {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.ping(payload, undefined, ignore);
  }

  close(code: number, reason: string): void {
    let text = reason.slice(0, reasonBytesMax);
    while (Buffer.byteLength(text) > reasonBytesMax) text = text.slice(0, -1);
    this.#socket.close(code, text);
  }

  terminate(): void {
    this.#socket.terminate();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  readonly #sent = (error?: Error | null): void => {
    // Without an argument, the frame was sent; with an error, 'close' follows.
    if (error === undefined || error === null) this.#tell((handlers) => handlers.sent());
  };

  #tell(event: (handlers: SocketHandlers) => void): void {
    if (this.#handlers === undefined) this.#early.push(event);
    else event(this.#handlers);
  }
}

function ignore(): void {}
