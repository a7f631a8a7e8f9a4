// One HTTP/1.1 connection to an instance, for one request at a time. It frames the body of the
// request, reads the response, and reports to the attempt of the request what happens to it.

import type { Socket } from 'node:net';
import type { Attempt } from '../attempts/attempt.ts';
import type { BulkTurns } from '../sockets/bulk-turns.ts';
import type { ClientBytes, Sink } from '../sockets/client-bytes.ts';
import { wasReset } from '../sockets/endings.ts';
import { adoptInstance, type Endpoint, type InstanceSocket, openInstance } from '../sockets/open-instance.ts';
import { SocketWriter } from '../sockets/socket-writer.ts';
import { linesOf } from './field-lines.ts';
import { invalidLine, MessageError, type RawHeaders } from './header-fields.ts';
import {
  type Framing,
  MessageReader,
  type MessageReceiver,
  type RawResponseHead,
  type ReaderPosition,
} from './message-reader.ts';
import type { RequestHead } from './request-head.ts';
import { type ResponseHead, readResponseHead } from './response-head.ts';
import type { TurnWrites } from './turn-writes.ts';

export interface ConnectionUser {
  readonly body: ClientBytes;
  /** The client knows of no proxy. It gets odd lines, and a tunnel wherever the instance may have switched protocols. */
  readonly isTransparent: boolean;
  /** Any number of informational heads, then the final one. */
  head(head: ResponseHead, attempt: Attempt): void;
  /** The chunk is valid only during this call. */
  data(chunk: Buffer): void;
  /** The response is complete. Returns whether the instance should get the rest of the request. */
  end(trailers: RawHeaders): boolean;
  /** Everything that has arrived so far has been reported. Without `hasTime`, others must get their turn. */
  settled(connection: UpstreamConnection, hasTime?: boolean): void;
  /** The connection has nothing more to do for this user. */
  done(connection: UpstreamConnection): void;
  /** After a response that switches protocols. */
  upgraded(connection: UpstreamConnection, attempt: Attempt): void;
  /** The instance has closed the connection after `halfClose`. */
  clientLeft(): void;
}

export interface Delivery {
  readonly attempt: Attempt;
  readonly user: ConnectionUser;
  readonly head: RequestHead;
  /** The head as the instance gets it. */
  readonly text: string;
}

export interface ConnectionOptions {
  /** What the instance gets first. */
  readonly preamble: Buffer | undefined;
  /** The socket may be taken over after a switch of protocols. */
  readonly becomesStream: boolean;
  /** The instance has closed the connection while it was idle, or just when it was used again. */
  readonly onStale: () => void;
  readonly writes: TurnWrites;
  readonly turns: BulkTurns | undefined;
  /** The descriptor of a connection that an earlier process has opened. */
  readonly fd?: number | undefined;
}

const interimMax = 1_000;
/** How long a retired connection waits for the instance to close it, or to read the rest. */
const closeMs = 1_000;
const unwrittenMs = 30_000;

export class UpstreamConnection implements MessageReceiver, Sink {
  /** Equal for connections that can replace each other. */
  readonly key: string;
  readonly options: ConnectionOptions;
  /** The instance may take every request on it for one of the user who has logged in. */
  hasLogin = false;
  wasStale = false;
  /** When it last began to wait for a request; undefined if it never has. */
  idleSinceMs: number | undefined;
  /** The client of a virtual address that has used it last; upstream-pool.ts sets it. */
  client: Socket | undefined;
  readonly #socket: InstanceSocket;
  readonly #writer: SocketWriter;
  readonly #reader = new MessageReader(this);
  #delivery: Delivery | undefined;
  #response: ResponseHead | undefined;
  #interims = 0;
  #isSent = false;
  #isAnswered = false;
  #hasExcess = false;

  constructor(place: Endpoint, options: ConnectionOptions) {
    const { fd, preamble, becomesStream } = options;
    this.key = keyOf(place);
    this.options = options;
    const read = becomesStream ? undefined : this.#read;
    const socket =
      fd === undefined ? openInstance(place, { opened: () => this.#begin(), read }) : adoptInstance(fd, read);
    if (preamble !== undefined) socket.write(preamble);
    if (becomesStream) socket.on('data', this.#read);
    socket.on('drain', this.#drained).on('end', this.#ended).on('error', this.#failed);
    this.#socket = socket;
    this.#writer = new SocketWriter(socket, { isDialed: true });
  }

  /** Whether it can carry another request. */
  get isUsable(): boolean {
    const isClean = this.#isSent && !this.#hasExcess && this.#response?.isPersistent === true;
    // An odd line may have meant that the instance closes it. A login cannot do without it.
    const isTrusted = !this.#response?.oddLines || this.hasLogin;
    return isClean && isTrusted && this.#socket.writable && this.#socket.readable && this.#socket.writableLength === 0;
  }

  get localAddress(): string | undefined {
    return this.#socket.localAddress;
  }

  send(delivery: Delivery): void {
    this.#delivery = delivery;
    delivery.attempt.use(this.#socket);
    this.#response = undefined;
    this.#interims = 0;
    this.#isSent = false;
    this.#isAnswered = false;
    this.#reader.reset();
    if (this.idleSinceMs !== undefined) this.#begin();
  }

  /** Instead of `send`, for a request that an earlier process has sent. */
  continueAt(position: ReaderPosition, delivery: Delivery): void {
    // That process may have sent a login or a PROXY header.
    this.hasLogin = true;
    this.#delivery = delivery;
    delivery.attempt.use(this.#socket);
    this.#isSent = true;
    this.#reader.continueAt(position);
  }

  /** What the next process needs to read the rest of the response. Undefined if it could not. */
  get remainder():
    | { readonly attempt: Attempt; readonly writer: SocketWriter; readonly position: ReaderPosition }
    | undefined {
    const [socket, writer, { position }] = [this.#socket, this.#writer, this.#reader];
    writer.flush();
    const isSettled = this.#isSent && socket.writableLength === 0 && socket.readableLength === 0;
    return isSettled && position && this.#delivery ? { attempt: this.#delivery.attempt, writer, position } : undefined;
  }

  /** Closes it if it still works for this attempt. */
  cancel(attempt: Attempt): void {
    if (this.#delivery?.attempt === attempt) this.destroy();
  }

  destroy(): void {
    this.#release();
    this.#socket.destroy();
  }

  /**
   * Lets the instance close it first: the side that closes first keeps its port for a minute. The
   * end of a request that was accepted early is still written.
   */
  retire(): void {
    this.idleSinceMs = undefined;
    this.#writer.flush();
    if (!this.#isSent || !this.#socket.readable) this.destroy();
    else this.#socket.setTimeout(this.#socket.writableLength > 0 ? unwrittenMs : closeMs, () => this.destroy()).unref();
  }

  /** Ends our side, if it still works for this user. */
  halfClose(user: ConnectionUser): void {
    if (this.#delivery?.user !== user || !this.#isSent) return;
    this.#writer.flush();
    this.#socket.end();
  }

  pause(): void {
    this.#socket.pause();
  }

  resumeInTurn(): void {
    if (this.#delivery !== undefined) this.#delivery.attempt.unblocked();
    this.#inTurn(this.#resume);
  }

  /** After a switch of protocols. The socket is paused, and `cancel` still closes it. */
  takeOver(): SocketWriter {
    this.#delivery!.user.body.detach(this);
    this.#socket.off('data', this.#read).off('drain', this.#drained).off('end', this.#ended).off('error', this.#failed);
    return this.#writer;
  }

  // Called by the body of the request.

  write(chunk: Buffer): boolean {
    const { attempt, head } = this.#delivery!;
    attempt.sent(chunk.length);
    const hasTime = this.options.turns?.spend(chunk.length) ?? true;
    const writer = this.#writer;
    if (head.framing === 'chunked') writer.add(`${chunk.length.toString(16)}\r\n`);
    writer.add(chunk);
    if (head.framing === 'chunked') writer.add('\r\n');
    this.options.writes.hold(writer);
    const hasRoom = !this.#socket.writableNeedDrain;
    if (hasRoom && !hasTime) this.#drained();
    return hasRoom && hasTime;
  }

  end(trailers: RawHeaders): void {
    const { attempt, head } = this.#delivery!;
    this.#isSent = true;
    if (this.#response === undefined) attempt.sent(0);
    if (head.framing === 'chunked') {
      this.#writer.add(`0\r\n${linesOf(trailers)}\r\n`);
      this.options.writes.hold(this.#writer);
    }
    if (this.#isAnswered) this.#done();
  }

  // Called by the reader.

  head(raw: RawResponseHead): Framing | 'interim' {
    const { attempt, user, head: request } = this.#delivery!;
    const head = readResponseHead(raw, request, user.isTransparent);
    if (head.oddLines && !user.isTransparent) throw invalidLine(head.oddLines.split('\r')[0]!);
    const isInterim = head.status < 200 && head.status !== 101;
    if (isInterim && ++this.#interims > interimMax) throw new MessageError('too many informational responses');
    // The rest of a body in chunks could not pass unchanged.
    if (head.status === 101 && (request.upgrade === '' || (request.framing === 'chunked' && !this.#isSent))) {
      throw new MessageError('the instance changed the protocol without being asked');
    }
    if (!isInterim) this.#response = head;
    user.head(head, attempt);
    return isInterim ? 'interim' : head.isSwitch ? 0 : head.framing;
  }

  data(chunk: Buffer): void {
    const { attempt, user } = this.#delivery!;
    attempt.received(chunk.length);
    user.data(chunk);
  }

  #begin(): void {
    const { attempt, user, text } = this.#delivery!;
    attempt.connected();
    if (!user.body.isKept) {
      attempt.lost('declined', 'the body has become too long for a hedge');
      return;
    }
    attempt.sent(0);
    this.#writer.add(text);
    this.options.writes.hold(this.#writer);
    user.body.attach(this);
  }

  readonly #read = (chunk: Buffer): void => {
    if (this.#delivery === undefined || this.#isAnswered) {
      this.#lost('data without a request');
      return;
    }
    const { attempt, user } = this.#delivery;
    attempt.received(0);
    const hasTime = this.options.turns?.spend(chunk.length) ?? true;
    let used: number;
    try {
      used = this.#reader.read(chunk);
    } catch (error) {
      if (!(error instanceof MessageError)) throw error;
      this.#lost(error.message);
      return;
    }
    this.#hasExcess = used < chunk.length;
    if (this.#response?.isSwitch) {
      this.#socket.pause();
      if (this.#hasExcess) this.#socket.unshift(chunk.subarray(used));
      user.upgraded(this, attempt);
    } else if (this.#reader.isComplete) this.#answered();
    else user.settled(this, hasTime);
  };

  #answered(): void {
    const { user } = this.#delivery!;
    this.#isAnswered = true;
    const wantsRest = user.end(this.#reader.trailers);
    if (wantsRest && !this.#isSent && this.#socket.readable) user.settled(this);
    else this.#done();
  }

  #done(): void {
    const { user } = this.#delivery!;
    this.#release();
    this.#socket.resume();
    user.done(this);
  }

  #release(): void {
    this.#delivery?.user.body.detach(this);
    this.#delivery = undefined;
  }

  readonly #drained = (): void => {
    if (this.#delivery === undefined) return;
    this.#delivery.attempt.unblocked();
    this.#inTurn(this.#resumeBody);
  };

  readonly #resume = (): void => void this.#socket.resume();
  readonly #resumeBody = (): void => this.#delivery?.user.body.drained();

  #inTurn(resume: () => void): void {
    if (this.options.turns === undefined) resume();
    else this.options.turns.wait(resume);
  }

  readonly #ended = (): void => {
    const endsBody = this.#delivery !== undefined && this.#reader.isUntilClose && !this.#isAnswered;
    if (endsBody && !wasReset(this.#socket)) this.#answered();
    else this.#lost('the instance closed the connection');
  };

  readonly #failed = (error: Error): void => this.#lost(error.message, error);

  #lost(cause: string, error?: Error): void {
    const delivery = this.#delivery;
    const isHalfClosed = this.#socket.writableEnded;
    this.#socket.destroy();
    if (delivery !== undefined && this.#isAnswered) this.#done();
    else if (delivery !== undefined && isHalfClosed) delivery.user.clientLeft();
    else {
      this.wasStale = this.idleSinceMs !== undefined && delivery?.attempt.isHeard !== true;
      if (this.wasStale) this.options.onStale();
      if (error === undefined || this.wasStale) delivery?.attempt.lost(this.wasStale ? 'stale' : 'broken', cause);
      else delivery?.attempt.failed(error);
    }
  }
}

export function keyOf({ host, port }: Endpoint): string {
  return `${host} ${port}`;
}
