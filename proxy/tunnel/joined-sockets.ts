// Connects two sockets so that neither side notices the proxy: bytes pass in both directions, each
// as fast as its reader takes them; one side may end and still receive; a reset is passed on. A side
// gets an orderly end only if the other has ended. Every other end is a reset, also if we are killed.

import type { Socket } from 'node:net';
import { keepAlive } from '../../common/port/listener/kernel-tcp.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { TransientSet } from '../../common/runtime/transient-map.ts';
import type { Attempt } from '../attempts/attempt.ts';
import type { Attempts } from '../attempts/attempts.ts';
import type { Failure } from '../attempts/work.ts';
import type { BulkTurns } from '../sockets/bulk-turns.ts';
import type { Dialogue } from '../sockets/dialogue.ts';
import { cutSocket, resetSocket, wasReset } from '../sockets/endings.ts';
import type { SocketWriter } from '../sockets/socket-writer.ts';

export interface JoinedContext {
  readonly clock: Clock;
  /** Absent if no connection outlives this process. */
  readonly joined?: JoinedTable | undefined;
  /** Without them, bulk transfers take all the time that they can. */
  readonly turns?: BulkTurns | undefined;
}

/** Who accounts for a joined connection. */
export interface JoinedOwner extends Pick<JoinedContext, 'turns'> {
  readonly attempt: Pick<Attempt, 'sent' | 'received' | 'joined'>;
  /** `finish` is called once both sockets have closed, with the first error, if any. */
  readonly attempts: Pick<Attempts, 'finish' | 'save'>;
}

export interface JoinedParts extends Omit<JoinedOwner, 'turns'> {
  readonly client: SocketWriter;
  /** The chunks of its socket need only be valid during their `data` event. */
  readonly instance: SocketWriter;
  readonly dialogue: Dialogue;
}

/** The joined connections of a process. */
export type JoinedTable = TransientSet<JoinedSockets>;

/** Whether one of these clients is not joined with an instance. */
export function hasUnjoined(clients: Iterable<Socket>, table: JoinedTable | undefined): boolean {
  const joined = new Set(Array.from(table ?? [], ({ client }) => client.socket));
  return [...clients].some((client) => !joined.has(client));
}

export class JoinedSockets {
  readonly client: SocketWriter;
  readonly instance: SocketWriter;
  readonly dialogue: Dialogue;
  /** A connection of the last process gets another one when the proxy has started. */
  owner: JoinedOwner;
  readonly #leaveTable: (() => void) | undefined;
  #problem: string | undefined;
  #open = 2;
  #isKeptAlive = false;

  /** It is in `joined` until both sockets have closed. */
  constructor({ attempts, client, dialogue, instance, attempt }: JoinedParts, { clock, joined, turns }: JoinedContext) {
    this.client = client;
    this.instance = instance;
    this.dialogue = dialogue;
    this.owner = { attempts, attempt, turns };
    this.#leaveTable = joined?.add(this);
    attempt.joined(dialogue);
    for (const writer of [client, instance]) writer.resetUnlessEnded();
    instance.socket.on('end', () => dialogue.instanceEnded());
    client.socket.on('drain', () => {
      dialogue.isBlocked = false;
    });
    this.#follow('client', client.socket, instance, (chunk) => {
      this.owner.attempt.sent(chunk.length);
      dialogue.clientSent(chunk);
      return instance.write(chunk);
    });
    this.#follow('instance', instance.socket, client, (chunk) => {
      this.owner.attempt.received(chunk.length);
      dialogue.instanceSent(chunk, clock.monotonicMs());
      dialogue.isBlocked = !client.write(chunk);
      return !dialogue.isBlocked;
    });
  }

  /** Call this once the connection has lasted. Most end sooner, and so save eight system calls. */
  keepAlive(): void {
    if (!this.#isKeptAlive) for (const { socket } of [this.client, this.instance]) keepAlive(socket);
    this.#isKeptAlive = true;
  }

  pause(): void {
    for (const { socket } of [this.client, this.instance]) socket.pause();
  }

  /** A side stays paused while the other one takes no more. */
  resume(): void {
    const [client, instance] = [this.client.socket, this.instance.socket];
    if (!instance.writableNeedDrain) client.resume();
    if (!client.writableNeedDrain) instance.resume();
  }

  /** The loop has given up. Only a connection that was idle for its limit ends in order. */
  abort({ kind }: Failure): void {
    const writers = [this.client, this.instance];
    if (kind === 'idle' && writers.every(({ socket }) => socket.writableLength === 0)) {
      for (const writer of writers) writer.allowOrderlyClose().socket.destroy();
    } else {
      resetSocket(this.client.socket);
      cutSocket(this.instance.socket);
    }
  }

  /** The sockets that the next process gets. One may have ended in both directions while the other still writes. */
  remaining(): readonly SocketWriter[] {
    const [client, instance] = [this.client.socket, this.instance.socket];
    // A socket that was reset in this turn has not reported its close yet.
    if (client.destroyed) passClose(client, instance, client.errored !== null);
    else if (instance.destroyed) passClose(instance, client, instance.errored !== null);
    return [this.client, this.instance].filter(({ socket }) => !socket.destroyed);
  }

  #follow(side: string, from: Socket, writer: SocketWriter, pass: (chunk: Buffer) => boolean): void {
    const to = writer.socket;
    const resume = (): void => void (to.writableNeedDrain || from.resume());
    const resumeInTurn = (): void => (this.owner.turns === undefined ? resume() : this.owner.turns.wait(resume));
    from.on('data', (chunk: Buffer) => {
      const hasTime = this.owner.turns?.spend(chunk.length) ?? true;
      const hasRoom = pass(chunk);
      if (!hasRoom || !hasTime) from.pause();
      if (hasRoom && !hasTime) resumeInTurn();
    });
    to.on('drain', resumeInTurn);
    from.on('error', (error) => {
      this.#problem ??= `${side}: ${error.message}`;
    });
    const closed = (hadError: boolean): void => {
      passClose(from, to, hadError);
      if (--this.#open > 0) return;
      this.#leaveTable?.();
      this.owner.attempts.finish(this.#problem);
    };
    if (from.destroyed) closed(false);
    else from.on('close', closed);
    const ended = (): void => {
      if (wasReset(from)) from.destroy(new Error('read ECONNRESET'));
      // When the other direction has ended too, closing sends the end, and needs no further turn of the event loop.
      else if (from.writableFinished && !writer.isWriting && !writer.isTls) writer.allowOrderlyClose().socket.destroy();
      else to.end();
    };
    if (from.readableEnded) ended();
    else from.prependListener('end', ended);
    from.resume();
  }
}

function passClose(from: Socket, to: Socket, hadError: boolean): void {
  if (hadError) resetSocket(to);
  // Closed by us: after a normal end, the other side closes by itself.
  else if (!from.readableEnded || !from.writableFinished) cutSocket(to);
}
