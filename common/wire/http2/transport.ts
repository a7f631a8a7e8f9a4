// Connects a connection to a socket: passes on what the socket reads, writes the output (everything
// of one event-loop turn in one write), and closes the socket after a timeout: of the handshake, of
// a keepalive PING, or of a close that the peer does not answer.

import type { Duplex } from 'node:stream';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { UnreadOutput, unreadSweeps } from '../unread-output.ts';
import type { Http2Connection } from './connection.ts';
import { type ConnectionTurns, isOneCall } from './connection-turns.ts';
import { ErrorCode } from './error-code.ts';
import { gatherMsMax } from './gathered-writes.ts';

export interface TransportTimes {
  /** Time limit from the start until the peer's SETTINGS arrive. */
  readonly handshakeTimeoutMs: number;
  /** After this much silence, a PING is sent; 0: never. */
  readonly keepAliveMs: number;
  /** How long a PING may remain unanswered before the connection counts as dead. */
  readonly keepAliveTimeoutMs: number;
  /**
   * Whether to send PINGs while no stream is open: servers may forbid that (grpc-go's
   * too_many_pings).
   */
  readonly keepAliveWithoutStreams: boolean;
  /** How long the peer may leave data unread; a minute by default. */
  readonly unreadMs?: number;
}

/** The error if the peer closes the connection without a GOAWAY. */
export const closedByPeer = 'connection closed by peer';

/** How long a closing connection waits for the peer to read the last bytes and close its side. */
const lingerMs = 1000;

export class Http2Transport {
  readonly #connection: Http2Connection;
  readonly #socket: Duplex;
  readonly #clock: Clock;
  readonly #times: TransportTimes;
  #handshake: Timer | undefined;
  #keepAlive: Timer | undefined = undefined;
  #linger: Timer | undefined = undefined;
  #receivedAtMs: number;
  #eventAtMs = Number.NEGATIVE_INFINITY;
  #pinged = false;
  #flushScheduled = false;
  /** The socket is not read while a chunk waits for its turn, or while the receiver has too much. */
  #awaitsTurn = false;
  #isPaused = false;
  readonly #turns: ConnectionTurns | undefined;
  readonly #output: UnreadOutput;
  readonly #flushTask = (): void => {
    this.#flushScheduled = false;
    this.flush();
  };

  constructor(
    connection: Http2Connection,
    socket: Duplex,
    clock: Clock,
    times: TransportTimes,
    turns?: ConnectionTurns,
  ) {
    this.#turns = turns;
    this.#connection = connection;
    this.#socket = socket;
    this.#clock = clock;
    this.#output = new UnreadOutput(socket);
    this.#times = times;
    this.#receivedAtMs = clock.monotonicMs();
    this.#handshake = clock.after(times.handshakeTimeoutMs, () => this.#handshakeTimedOut());
    if (!('setNoDelay' in socket) || typeof socket.setNoDelay !== 'function') return;
    socket.setNoDelay(true);
    // Unlike a socket, another stream may pass a buffer on instead of copying it.
    connection.sender.output.isWritten = () => socket.writableLength === 0;
  }

  /** Starts the connection, and processes `alreadyRead` before anything that the socket reads. */
  start(alreadyRead?: Buffer): void {
    const socket = this.#socket;
    const inTurn = (end: () => void): void => (this.#turns === undefined ? end() : this.#turns.ends.run(end));
    socket.on('error', (error: Error) => inTurn(() => this.#lost(error.message)));
    socket.on('close', () => inTurn(() => this.#lost(closedByPeer)));
    socket.on('end', () =>
      inTurn(() => {
        // HTTP/2 has no half-open connections: once the peer has ended its side, nothing can be
        // answered.
        this.#connection.transportLost(closedByPeer);
        socket.end();
      }),
    );
    socket.on('drain', () => this.#drained());
    this.#connection.start();
    if (alreadyRead !== undefined && alreadyRead.length > 0) this.#read(alreadyRead);
    else this.flush();
    socket.on('data', (chunk: Buffer) => this.#readInTurn(chunk));
    if (socket.destroyed) this.#lost(closedByPeer);
  }

  /** The peer's SETTINGS have arrived. */
  handshakeDone(): void {
    this.#handshake?.cancel();
    this.#handshake = undefined;
    if (this.#times.keepAliveMs > 0 && !this.#connection.closed) this.#watchSilence(this.#times.keepAliveMs);
  }

  /** When bytes last arrived, on the monotonic clock. */
  get receivedAtMs(): number {
    return this.#receivedAtMs;
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#socket.pause();
    else if (!this.#awaitsTurn) this.#socket.resume();
  }

  /** Flushes at the end of this turn, or soon after it if many connections do. */
  flushLater(): void {
    if (this.#flushScheduled) return;
    this.#flushScheduled = true;
    if (this.#turns === undefined) this.#clock.atTurnEnd(this.#flushTask);
    else this.#turns.writes.push(this.#flushTask);
  }

  /** The same for output that nobody has asked for. If such output keeps coming, it may wait for more. */
  flushGathered(): void {
    if (this.#flushScheduled) return;
    const lastMs = this.#eventAtMs;
    this.#eventAtMs = this.#clock.monotonicMs();
    if (this.#turns === undefined || this.#eventAtMs - lastMs > gatherMsMax) this.flushLater();
    else this.#turns.gathered.add(this.#flushTask);
  }

  /**
   * Closes the connection, or some of its streams, if the peer does not read. Called in each sweep.
   */
  endUnread(): void {
    const sweepsMax = unreadSweeps(this.#times.unreadMs);
    if (this.#output.isStalled(sweepsMax)) {
      this.#connection.transportLost('the peer does not read');
      this.#socket.destroy();
    } else if (!this.#connection.sender.socketBlocked) this.#connection.endUnread(sweepsMax);
  }

  /** The connection has ended: writes its last bytes, then closes the socket. */
  closed(): void {
    this.#handshake?.cancel();
    this.#keepAlive?.cancel();
    if (this.#socket.destroyed) return;
    this.#connection.sender.socketBlocked = false;
    this.#writePending();
    this.#socket.end();
    this.#linger ??= this.#clock.after(lingerMs, () => this.#socket.destroy());
  }

  #readInTurn(chunk: Buffer): void {
    const turns = this.#turns?.forChunk(chunk.length, isOneCall(chunk));
    if (turns === undefined || turns.hasRoom()) {
      this.#read(chunk);
      return;
    }
    this.#awaitsTurn = true;
    this.#socket.pause();
    const sinceMs = this.#clock.monotonicMs();
    turns.runLater(() => {
      this.#turns!.onInputWait?.(this.#clock.monotonicMs() - sinceMs);
      this.#awaitsTurn = false;
      this.#read(chunk);
      if (!this.#isPaused) this.#socket.resume();
    });
  }

  #read(chunk: Buffer): void {
    this.#receivedAtMs = this.#clock.monotonicMs();
    this.#pinged = false;
    this.#connection.receive(chunk);
    this.flush();
  }

  flush(): void {
    const connection = this.#connection;
    if (connection.closed || this.#socket.destroyed) return;
    if (connection.sender.flooded) {
      connection.fail(ErrorCode.ENHANCE_YOUR_CALM, 'peer does not read');
      this.#socket.destroy();
      return;
    }
    if (!connection.sender.socketBlocked) this.#writePending();
  }

  #writePending(): void {
    const sender = this.#connection.sender;
    const socket = this.#socket;
    for (;;) {
      const pieces = sender.takeOutput();
      if (pieces.length === 0) return;
      let accepted = true;
      if (pieces.length === 1) {
        accepted = socket.write(pieces[0]!);
      } else {
        socket.cork();
        for (const piece of pieces) accepted = socket.write(piece);
        socket.uncork();
      }
      if (!accepted) {
        sender.socketBlocked = true;
        return;
      }
    }
  }

  #drained(): void {
    this.#connection.sender.socketBlocked = false;
    this.flush();
  }

  #lost(reason: string): void {
    this.#linger?.cancel();
    this.#connection.transportLost(reason);
    this.#socket.destroy();
  }

  #handshakeTimedOut(): void {
    this.#connection.fail(ErrorCode.SETTINGS_TIMEOUT, 'handshake timed out');
  }

  #watchSilence(delayMs: number): void {
    this.#keepAlive = this.#clock.after(delayMs, () => this.#checkSilence());
  }

  #checkSilence(): void {
    const { keepAliveMs, keepAliveTimeoutMs, keepAliveWithoutStreams } = this.#times;
    // A chunk that waits for its turn is a sign of life.
    if (this.#awaitsTurn) {
      this.#watchSilence(keepAliveMs);
      return;
    }
    if (this.#pinged) {
      this.#connection.transportLost(`no answer to a keepalive PING for ${keepAliveTimeoutMs} ms`);
      this.#socket.destroy();
      return;
    }
    if (this.#connection.role === 'client') this.#connection.creditPaused();
    const silentMs = this.#clock.monotonicMs() - this.#receivedAtMs;
    if (silentMs < keepAliveMs) {
      this.#watchSilence(keepAliveMs - silentMs);
    } else if (this.#connection.streams.size > 0 || keepAliveWithoutStreams) {
      this.#pinged = true;
      this.#connection.ping();
      this.#watchSilence(keepAliveTimeoutMs);
    } else {
      this.#watchSilence(keepAliveMs);
    }
  }
}
