// One HTTP/1 connection of a client: reads its requests, one at a time, and decides when it ends.
// Bytes of a later request wait in the socket. It does not use node:http, which refuses methods and
// targets that servers accept, and changes the bytes of some response headers.

import type { Socket } from 'node:net';
import type { Activity, Occupant } from '../../common/listener/connection-table.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { resetSocket } from '../routes/joined-sockets.ts';
import type { Peer, RequestHandler } from './client-request.ts';
import { MessageError, type RawHeaders } from './header-fields.ts';
import { Http1Request, type RequestOwner } from './http1-request.ts';
import { type Framing, MessageReader, type MessageReceiver } from './message-reader.ts';
import { refusalOfMessage, refusalText } from './refusal.ts';
import { readRequestHead } from './request-fields.ts';

export const sweepMs = 10_000;
/** Between requests. Not an interval at which programs usually ask, because one would then fail. */
const keepAliveMs = 330_000;
const headMs = 60_000;
/** How long bytes are read and dropped after the response. A close would reset it unread. */
const lingerMs = 30_000;
/** How long an exchange may stand still before the instance learns that the client has ended. */
const halfOpenMs = 5_000;

export interface ConnectionContext {
  readonly handler: RequestHandler;
  readonly clock: Clock;
  /** How long a client may leave the end of a response unread. 0: without a limit. */
  readonly idleMs: number;
}

export class Http1Connection implements Occupant, RequestOwner, MessageReceiver {
  readonly peer: Peer;
  isDismissed = false;
  readonly #context: ConnectionContext;
  readonly #socket: Socket;
  readonly #reader = new MessageReader('request', this);
  /** From its head until it is both released and read completely. */
  #request: Http1Request | undefined;
  #state: 'new' | 'used' | 'closing' | 'tunnel' = 'new';
  #quietMs = 0;
  #halfOpen: Timer | undefined;

  constructor(context: ConnectionContext, socket: Socket) {
    this.#context = context;
    this.#socket = socket;
    this.peer = { socket, address: socket.remoteAddress };
    socket.on('data', this.#read).on('end', this.#ended).on('drain', this.#drained);
    socket.on('close', () => {
      this.#halfOpen?.cancel();
      this.#request?.listener?.clientLeft();
    });
  }

  get activity(): Activity {
    const request = this.#request;
    if (this.#state === 'tunnel' || this.#socket.writableLength > 0) return 'serving';
    if (request === undefined || request.isReleased) return this.#state === 'new' ? 'waiting' : 'idle';
    // A client may send a body as slowly as headers.
    return request.body.isAwaited && request.framing === undefined ? 'waiting' : 'serving';
  }

  close(): void {
    this.#socket.destroy();
  }

  /** Closes it after the response in progress, or now. */
  stop(): void {
    if (this.#state === 'tunnel') this.close();
    else if (this.#request?.isReleased === false) this.#request.isPersistent = false;
    else this.#linger();
  }

  /** Called every `sweepMs`. Exchanges and tunnels have time limits of their own. */
  sweep(): void {
    if (this.#state === 'tunnel' || this.#request?.isReleased === false) return;
    this.#quietMs += sweepMs;
    let limitMs = this.#state === 'new' || this.#reader.isInHead ? headMs : keepAliveMs;
    if (this.#socket.writableLength > 0) limitMs = this.#context.idleMs || Number.POSITIVE_INFINITY;
    else if (this.#state === 'closing' || this.#request !== undefined) limitMs = lingerMs;
    if (this.#quietMs > limitMs) this.close();
  }

  head([, method, url, major, minor]: RegExpExecArray, fields: RawHeaders): Framing {
    if (major !== '1') throw new MessageError(`HTTP/${major}.${minor} is not supported`, 505);
    const head = readRequestHead({ method: method!, url: url!, version: minor === '0' ? '1.0' : '1.1' }, fields);
    this.#state = 'used';
    this.#request = new Http1Request(this, head);
    return method === 'CONNECT' ? 0 : (head.framing ?? 0);
  }

  data(chunk: Buffer): void {
    this.#request!.body.add(chunk);
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    if (this.#state !== 'tunnel') this.#socket.resume();
  }

  released(): void {
    const request = this.#request!;
    this.#quietMs = 0;
    this.#halfOpen?.cancel();
    // An orderly end would make the broken response look complete.
    if (!request.isAnswered && request.framing === 'close') resetSocket(this.#socket);
    else if (!request.isAnswered || !request.isPersistent || this.#socket.readableEnded) this.#linger();
    else if (this.#reader.isComplete) this.#next();
  }

  takeOver(): Socket {
    this.#state = 'tunnel';
    this.#request = undefined;
    this.#halfOpen?.cancel();
    return this.#socket.off('data', this.#read).off('end', this.#ended).off('drain', this.#drained).pause();
  }

  readonly #read = (chunk: Buffer): void => {
    if (this.#state === 'closing') return;
    const before = this.#request;
    if (before === undefined && !this.#reader.isInHead && this.#state === 'used') this.#quietMs = 0;
    try {
      const used = this.#reader.read(chunk);
      if (used < chunk.length) this.#socket.pause().unshift(chunk.subarray(used));
    } catch (error) {
      if (!(error instanceof MessageError)) throw error;
      this.#invalid(error, before);
      return;
    }
    const request = this.#request;
    if (request === undefined) return;
    const wasReleased = request.isReleased;
    if (this.#reader.isComplete) request.body.end(this.#reader.trailers);
    if (request !== before) this.#context.handler.handle(request);
    else if (wasReleased && this.#reader.isComplete) this.#next();
  };

  /** `request`: the one that the handler knows. */
  #invalid(error: MessageError, request: Http1Request | undefined): void {
    if (request === undefined) {
      this.#request = undefined;
      this.#context.handler.unreadable(this.peer, error);
      this.#socket.write(refusalText(refusalOfMessage(error)));
    } else {
      request.isPersistent = false;
      request.listener?.clientFailed(error);
    }
    this.#linger();
  }

  /** Requests that came together take turns with other clients, and wait for a slow reader. */
  #next(): void {
    this.#request = undefined;
    this.#reader.reset();
    if (this.#socket.writableNeedDrain) this.#socket.pause();
    else if (this.#socket.isPaused()) this.#context.clock.atTurnEnd(() => this.resume());
  }

  #linger(): void {
    this.#state = 'closing';
    this.#socket.end().resume();
  }

  readonly #drained = (): void => {
    this.#quietMs = 0;
    if (this.#request === undefined) this.resume();
    else this.#request.listener?.clientDrained();
  };

  /**
   * A client that has left looks like one that has ended its side and waits, as `nc -N` does. The
   * instance gets to see the same. Some servers give up at that point, so a client that ends before
   * its response begins is only passed on when the exchange stands still.
   */
  readonly #ended = (): void => {
    const request = this.#request;
    if (request === undefined || request.isReleased) this.#linger();
    else if (!request.body.isComplete) this.#invalid(new MessageError('the request ends within its body'), request);
    else if (request.framing !== undefined) request.listener?.clientEnded();
    else {
      let written = this.#socket.bytesWritten;
      this.#halfOpen = this.#context.clock.every(halfOpenMs, () => {
        const { bytesWritten, writableLength } = this.#socket;
        if (bytesWritten === written && writableLength === 0) request.listener?.clientEnded();
        written = bytesWritten;
      });
    }
  };
}
