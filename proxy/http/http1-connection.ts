// One HTTP/1 connection of a client: serves its requests, one at a time, and decides when it ends.

import type { Socket } from 'node:net';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Activity, Occupant } from '../../common/wire/occupant.ts';
import { keepAliveMs } from '../attempts/limits.ts';
import { cutSocket, resetSocket } from '../sockets/endings.ts';
import type { SocketWriter } from '../sockets/socket-writer.ts';
import type { Departure, Peer, SavedExchange } from './client-request.ts';
import { linesOf } from './field-lines.ts';
import { MessageError } from './header-fields.ts';
import type { HttpContext } from './http-context.ts';
import type { HttpProxy } from './http-proxy.ts';
import { Http1Request } from './http1-request.ts';
import { keepUnread, leftClientsMax } from './left-requests.ts';
import { readRequestHead } from './request-fields.ts';
import { RequestParser } from './request-parser.ts';
import type { TurnWrites } from './turn-writes.ts';

export const sweepMs = 10_000;
const headMs = 60_000;
/** How long bytes are read and dropped after the response. A close would reset it unread. */
const lingerMs = 30_000;
/** How long an exchange may stand still before the instance learns that the client has ended. */
const halfOpenMs = 5_000;
/** Each keeps its whole buffer in memory. */
const headChunksMax = 32;

export interface ConnectionContext extends Pick<HttpContext, 'peerOf'> {
  readonly handler: HttpProxy;
  readonly clock: Clock;
  readonly writes: TurnWrites;
  /** How long a client may leave the end of a response unread. 0: without a limit. */
  readonly idleMs: number;
  /** The closed connections whose requests are still being delivered. */
  readonly left: Set<Http1Connection>;
}

export class Http1Connection implements Occupant {
  readonly peer: Peer;
  readonly writes: TurnWrites;
  readonly writer: SocketWriter;
  isDismissed = false;
  readonly #context: ConnectionContext;
  readonly #socket: Socket;
  /** Reads the current request. The bytes of later ones wait in the socket. */
  #parser = new RequestParser();
  /** From its head until it is both released and read completely. */
  #request: Http1Request | undefined;
  /** `head`: a part of a later request has arrived. */
  #state: 'new' | 'used' | 'head' | 'closing' | 'tunnel' = 'new';
  /** At a virtual address: the bytes of a head that is not complete yet. */
  readonly #headChunks: Buffer[] = [];
  #quietMs = 0;
  #halfOpen: Timer | undefined;
  /** Set once the client has sent a request before it had the response to the last (left-requests.ts). */
  #takeUnread: (() => Buffer) | undefined;
  /** The requests that remain after the socket has closed. */
  #left: Buffer | undefined;

  constructor(context: ConnectionContext, writer: SocketWriter) {
    const { socket } = writer;
    this.writer = writer;
    this.#context = context;
    this.#socket = socket;
    this.writes = context.writes;
    this.peer = context.peerOf(socket);
    socket.on('data', this.#read).on('end', this.#ended).on('drain', this.#drained);
    socket.on('close', (hadError) => {
      const { left } = context;
      const hasMore = this.#takeUnread !== undefined || this.#request?.listener?.isUndelivered === true;
      if (hadError && hasMore && this.#state === 'used' && left.size < leftClientsMax) {
        this.#left = this.#takeUnread?.() ?? Buffer.alloc(0);
        left.add(this);
      }
      this.#goOnAlone();
    });
  }

  get activity(): Activity {
    const request = this.#request;
    if (this.#state === 'tunnel' || this.writer.isWriting) return 'serving';
    if (request === undefined || request.isReleased) return this.#state === 'new' ? 'waiting' : 'idle';
    // A client may send a body as slowly as headers.
    return request.body.isAwaited && request.framing === undefined ? 'waiting' : 'serving';
  }

  get isTunnel(): boolean {
    return this.#state === 'tunnel';
  }

  /** Whether a request is under way that the next process could not finish. */
  get isBusy(): boolean {
    const [request, { isTls, isWriting }] = [this.#request, this.writer];
    if (this.#state === 'tunnel') return false;
    if (request?.isReleased === false) return isTls || !request.listener?.isPassable;
    return this.#state === 'head' || (isTls && isWriting);
  }

  /** The request that an earlier process has sent to an instance. The connection ends after its response. */
  resumeRequest({ framing, host, method, path, version }: SavedExchange): Http1Request {
    const head = readRequestHead({ method, url: path, version }, linesOf(['Host', host, 'Connection', 'close']));
    this.#state = 'closing';
    this.#request = new Http1Request(this, head);
    this.#request.framing = framing;
    if (framing === 'close') this.writer.resetUnlessEnded();
    return this.#request;
  }

  /** What the next process can finish: an exchange, or the end of a response. */
  depart(): Departure | undefined {
    const [request, client] = [this.#request, this.writer];
    if (this.#state === 'tunnel') return undefined;
    client.flush();
    if (request?.isReleased !== false) return this.#socket.writableLength > 0 ? { writers: [client] } : undefined;
    if (!request.listener?.isPassable) return undefined;
    const saved = request.listener.save();
    const exchange = { ...saved.exchange, framing: request.framing };
    return { writers: [client, saved.instance], work: saved.work, exchange };
  }

  close(): void {
    this.#socket.destroy();
  }

  /** Closes it after the response in progress, or now. */
  stop(): void {
    if (this.#state === 'tunnel') cutSocket(this.#socket);
    else if (this.#request?.isReleased === false) this.#request.isPersistent = false;
    else this.#linger();
  }

  /** Called every `sweepMs`. Exchanges and tunnels have time limits of their own. */
  sweep(): void {
    if (this.#state === 'tunnel' || this.#request?.isReleased === false) return;
    this.#quietMs += sweepMs;
    let limitMs = this.#state === 'used' ? keepAliveMs : headMs;
    if (this.#socket.writableLength > 0) limitMs = this.#context.idleMs || Number.POSITIVE_INFINITY;
    else if (this.#state === 'closing' || this.#request !== undefined) limitMs = lingerMs;
    if (this.#quietMs > limitMs) this.close();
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
    if (this.#left !== undefined) this.#context.clock.atTurnEnd(this.#goOnAlone);
    // An orderly end would make the broken response look complete.
    else if (!request.isAnswered && request.framing === 'close') resetSocket(this.#socket);
    else if (!request.isAnswered || !request.isPersistent) this.#linger();
    else if (request.body.isComplete) this.#next();
  }

  takeOver(): SocketWriter {
    this.writer.onBroken = undefined;
    this.writer.flush();
    this.#state = 'tunnel';
    this.#request = undefined;
    this.#halfOpen?.cancel();
    this.#socket.off('data', this.#read).off('end', this.#ended).off('drain', this.#drained).pause();
    return this.writer;
  }

  readonly #read = (chunk: Buffer): void => {
    if (this.#state === 'closing') return;
    if (this.#request === undefined && this.#state === 'used') {
      this.#state = 'head';
      this.#quietMs = 0;
    }
    const used = this.#parser.read(chunk);
    if (this.#request === undefined && this.#passesThrough(chunk)) return;
    if (this.#left !== undefined) this.#left = chunk.subarray(used);
    else if (used < chunk.length) {
      this.#takeUnread ??= keepUnread(this.writer);
      this.#socket.pause().unshift(chunk.subarray(used));
    }
    this.#advance();
  };

  /** The socket has closed. Delivers the requests that its client has left, and waits `halfOpenMs` for each response. */
  readonly #goOnAlone = (): void => {
    const { clock, left } = this.#context;
    this.#halfOpen?.cancel();
    while (this.#left?.length && (this.#state === 'used' || this.#state === 'head')) {
      const last = this.#request;
      if (last?.body.isComplete && !(last.isReleased && last.head.isPersistent)) break;
      if (last?.body.isComplete) this.#forget();
      this.#read(this.#left);
      // It was refused at once, and `released` has asked for the next turn.
      if (this.#request?.isReleased) return;
    }
    const request = this.#request;
    if (this.#left !== undefined && request?.body.isComplete && !request.isReleased) {
      this.#halfOpen = clock.after(halfOpenMs, () => request.listener?.clientLeft());
      return;
    }
    this.#left = undefined;
    left.delete(this);
    this.#parser.close();
    request?.listener?.clientLeft();
  };

  /** At a virtual address, the connection becomes a tunnel from the first request on that is not ordinary. */
  #passesThrough(chunk: Buffer): boolean {
    const { destination } = this.peer;
    if (destination === undefined) return false;
    const { error, head } = this.#parser;
    const { handler } = this.#context;
    const isOdd = error !== undefined || (head !== undefined && !handler.isOrdinary(head, destination));
    if (!isOdd && head !== undefined) this.#headChunks.length = 0;
    else if (this.#headChunks.push(chunk) > headChunksMax || isOdd) {
      this.#parser.close();
      const writer = this.takeOver();
      this.#socket.unshift(Buffer.concat(this.#headChunks.splice(0)));
      handler.passThrough(this.peer, writer);
      return true;
    }
    return false;
  }

  /** Passes on what has been parsed of the request. */
  #advance(): void {
    const { head, trailers, error } = this.#parser;
    const before = this.#request;
    if (error !== undefined) this.#invalid(error, before);
    else if (head !== undefined && before?.body.isComplete !== true) {
      const request = before ?? new Http1Request(this, head);
      const wasReleased = request.isReleased;
      this.#request = request;
      this.#state = 'used';
      for (const chunk of this.#parser.takeBody()) request.body.add(chunk);
      if (trailers !== undefined) request.body.end(trailers);
      if (before === undefined) this.#context.handler.handle(request);
      else if (wasReleased && request.body.isComplete) this.#next();
    }
  }

  /** `request`: the one that the handler knows. */
  #invalid(error: MessageError, request: Http1Request | undefined): void {
    if (request === undefined) this.#context.handler.unreadable(this.peer, this.writer, error);
    else {
      request.isPersistent = false;
      request.listener?.clientFailed(error);
    }
    this.#linger();
  }

  /** Requests that came together take turns with other clients, and wait for a slow reader. */
  #next(): void {
    this.#forget();
    if (this.#socket.writableNeedDrain) this.#socket.pause();
    else if (this.#socket.isPaused()) this.#context.clock.atTurnEnd(this.#continue);
    else if (this.#socket.readableEnded) this.#linger();
  }

  #forget(): void {
    this.#request = undefined;
    this.#parser = new RequestParser();
  }

  readonly #continue = (): void => {
    if (this.#request !== undefined || !this.#socket.writable || this.#state === 'tunnel') return;
    this.resume();
    if (this.#socket.readableEnded) this.#ended();
  };

  #linger(): void {
    this.#state = 'closing';
    this.writer.flush();
    this.#socket.end().resume();
  }

  readonly #drained = (): void => {
    this.#quietMs = 0;
    if (this.#request === undefined) this.#continue();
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
      let written = this.writer.bytesWritten;
      this.#halfOpen = this.#context.clock.every(halfOpenMs, () => {
        const [{ bytesWritten }, { writableLength }] = [this.writer, this.#socket];
        if (bytesWritten === written && writableLength === 0) request.listener?.clientEnded();
        written = bytesWritten;
      });
    }
  };
}
