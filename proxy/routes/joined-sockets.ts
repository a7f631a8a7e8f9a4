// Connects two sockets so that neither side notices the proxy: bytes pass in both directions, each
// as fast as its reader takes them; one side may end and still receive; a reset is passed on. A side
// gets an orderly end only if the other has ended. Every other end is a reset, also if we are killed.

import type { Socket } from 'node:net';
import { hasUnreadReset } from '../../common/port/listener/kernel-tcp.ts';
import type { Attempts } from './attempts.ts';
import type { Dialogue } from './dialogue.ts';
import type { Leg } from './leg.ts';
import { InstanceSocket } from './open-instance.ts';
import type { SocketWriter } from './socket-writer.ts';
import type { AttemptsContext, Failure } from './work.ts';

/** Who accounts for a joined connection. */
export interface JoinedOwner extends Pick<AttemptsContext, 'turns'> {
  readonly leg: Pick<Leg, 'sent' | 'received' | 'joined'>;
  /** `finish` is called once both sockets have closed, with the first error, if any. */
  readonly attempts: Pick<Attempts, 'finish' | 'save'>;
}

export interface JoinedParts extends Omit<JoinedOwner, 'turns'> {
  readonly client: SocketWriter;
  /** The chunks of its socket need only be valid during their `data` event. */
  readonly instance: SocketWriter;
  readonly dialogue: Dialogue;
}

/** The joined connections of a process, by the sockets of their clients. */
export type JoinedTable = Map<Socket, JoinedSockets>;

export class JoinedSockets {
  readonly client: SocketWriter;
  readonly instance: SocketWriter;
  readonly dialogue: Dialogue;
  /** A connection of the last process gets another one when the proxy has started. */
  owner: JoinedOwner;
  readonly #table: JoinedTable | undefined;
  #problem: string | undefined;
  #open = 2;

  /** It is in `joined` until both sockets have closed. */
  constructor(
    { attempts, client, dialogue, instance, leg }: JoinedParts,
    { clock, joined, turns }: Pick<AttemptsContext, 'clock' | 'joined' | 'turns'>,
  ) {
    this.client = client;
    this.instance = instance;
    this.dialogue = dialogue;
    this.owner = { attempts, leg, turns };
    this.#table = joined?.set(client.socket, this);
    leg.joined(dialogue);
    for (const writer of [client, instance]) writer.resetUnlessEnded();
    instance.socket.once('end', () => dialogue.instanceEnded());
    client.socket.on('drain', () => {
      dialogue.isBlocked = false;
    });
    this.#follow('client', client.socket, instance.socket, (chunk) => {
      this.owner.leg.sent(chunk.length);
      dialogue.clientSent(chunk);
      return instance.write(chunk);
    });
    this.#follow('instance', instance.socket, client.socket, (chunk) => {
      this.owner.leg.received(chunk.length);
      dialogue.instanceSent(chunk, clock.monotonicMs());
      dialogue.isBlocked = !client.writeBorrowed(chunk);
      return !dialogue.isBlocked;
    });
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

  #follow(side: string, from: Socket, to: Socket, pass: (chunk: Buffer) => boolean): void {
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
      this.#table?.delete(this.client.socket);
      this.owner.attempts.finish(this.#problem);
    };
    if (from.destroyed) closed(false);
    else from.on('close', closed);
    const ended = (): void => void (wasReset(from) ? from.destroy(new Error('read ECONNRESET')) : to.end());
    if (from.readableEnded) ended();
    else from.prependOnceListener('end', ended);
    from.resume();
  }
}

function passClose(from: Socket, to: Socket, hadError: boolean): void {
  if (hadError) resetSocket(to);
  // Closed by us: after a normal end, the other side closes by itself.
  else if (!from.readableEnded || !from.writableFinished) cutSocket(to);
}

/** For a socket that has reported the end of its stream. */
export function wasReset(socket: Socket): boolean {
  return (socket instanceof InstanceSocket && socket.hasFailedByReset) || hasUnreadReset(socket);
}

/** Only plain TCP can be reset, and only before it has begun to end. Otherwise it still writes what it has. */
export function resetSocket(socket: Socket): void {
  if (socket.destroyed) return;
  if (socket.writableEnded) socket.destroySoon();
  else if ('encrypted' in socket || socket.connecting || socket.localPort === undefined) socket.destroy();
  else socket.resetAndDestroy();
}

/** Like `resetSocket`, but it writes nothing more. */
export function cutSocket(socket: Socket): void {
  resetSocket(socket);
  socket.destroy();
}
