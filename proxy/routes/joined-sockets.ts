// Connects two sockets so that neither side notices the proxy: bytes pass in both directions, each
// as fast as its reader takes them; one side may end and still receive; a reset is passed on.

import type { Socket } from 'node:net';
import type { Attempts } from './attempts.ts';
import type { Leg } from './leg.ts';
import type { SocketWriter } from './socket-writer.ts';
import type { Failure } from './work.ts';

/** Who accounts for a joined connection. */
export interface JoinedOwner {
  readonly leg: Pick<Leg, 'sent' | 'received'>;
  /** `finish` is called once both sockets have closed, with the first error, if any. */
  readonly attempts: Pick<Attempts, 'finish' | 'save'>;
}

export interface JoinedParts extends JoinedOwner {
  readonly client: SocketWriter;
  /** The chunks of its socket need only be valid during their `data` event. */
  readonly instance: SocketWriter;
}

/** The joined connections of a process, by the sockets of their clients. */
export type JoinedTable = Map<Socket, JoinedSockets>;

export class JoinedSockets {
  readonly client: SocketWriter;
  readonly instance: SocketWriter;
  /** A connection of the last process gets another one when the proxy has started. */
  owner: JoinedOwner;
  readonly #table: JoinedTable | undefined;
  #problem: string | undefined;
  #open = 2;

  /** It is in `table` until both sockets have closed. */
  constructor({ attempts, client, instance, leg }: JoinedParts, table: JoinedTable | undefined) {
    this.client = client;
    this.instance = instance;
    this.owner = { attempts, leg };
    this.#table = table?.set(client.socket, this);
    this.#follow('client', client.socket, instance.socket, (chunk) => {
      this.owner.leg.sent(chunk.length);
      return instance.write(chunk);
    });
    this.#follow('instance', instance.socket, client.socket, (chunk) => {
      this.owner.leg.received(chunk.length);
      return client.writeBorrowed(chunk);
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

  #follow(side: string, from: Socket, to: Socket, pass: (chunk: Buffer) => boolean): void {
    from.on('data', (chunk: Buffer) => {
      if (!pass(chunk)) from.pause();
    });
    to.on('drain', () => from.resume());
    from.on('error', (error) => {
      this.#problem ??= `${side}: ${error.message}`;
    });
    const closed = (hadError: boolean): void => {
      if (hadError) resetSocket(to);
      // Closed by us: after a normal end, the other side closes by itself.
      else if (!from.readableEnded || !from.writableFinished) to.destroy();
      if (--this.#open > 0) return;
      this.#table?.delete(this.client.socket);
      this.owner.attempts.finish(this.#problem);
    };
    if (from.destroyed) closed(false);
    else from.on('close', closed);
    if (from.readableEnded) to.end();
    else from.on('end', () => to.end());
    from.resume();
  }
}

/** Ends the connection of a joined client, after the loop has given up. */
export function abortJoined(client: Socket, { kind }: Failure): void {
  if (kind === 'idle') client.destroy();
  else resetSocket(client);
}

/** Only plain TCP can be reset, and only before it has begun to end. */
export function resetSocket(socket: Socket): void {
  if (socket.destroyed) return;
  if (socket.writableEnded) socket.destroySoon();
  else if ('encrypted' in socket || socket.localPort === undefined) socket.destroy();
  else socket.resetAndDestroy();
}
