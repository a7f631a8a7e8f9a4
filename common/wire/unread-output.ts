// Detects peers that do not read what is written to them. If a peer reads nothing for a minute
// although data is waiting, its connection is closed: it would otherwise hold memory, a snapshot or
// a stream's slot indefinitely. There is no limit if nothing is waiting: an idle watch may live
// forever.

import type { Duplex } from 'node:stream';
import type { Clock, Timer } from '../runtime/clock.ts';

export const unreadSweepMs = 10_000;

/** How many sweeps in a row must find the same data waiting; the first one starts the time. */
export function unreadSweeps(unreadMs = 60_000): number {
  return Math.ceil(unreadMs / unreadSweepMs) + 1;
}

/** Closes sockets whose peers do not read. */
export class UnreadSockets {
  readonly #sockets = new Map<Duplex, UnreadOutput>();
  readonly #sweeper: Timer;

  constructor(clock: Clock) {
    this.#sweeper = clock.every(unreadSweepMs, () => {
      for (const [socket, output] of this.#sockets) if (output.isStalled()) socket.destroy();
    });
  }

  /** Watches the socket until it closes; a socket may be added more than once. */
  add(socket: Duplex): void {
    if (this.#sockets.has(socket)) return;
    this.#sockets.set(socket, new UnreadOutput(socket));
    socket.once('close', () => this.#sockets.delete(socket));
  }

  close(): void {
    this.#sweeper.cancel();
  }
}

/** The output of one socket, checked in each sweep. */
export class UnreadOutput {
  readonly #socket: Duplex;
  #taken = 0;
  #beingSent = 0;
  #sweeps = 0;

  constructor(socket: Duplex) {
    this.#socket = socket;
  }

  isStalled(sweepsMax = unreadSweeps()): boolean {
    const { writableLength } = this.#socket;
    const { bytesWritten = 0, _handle: handle } = this.#socket as NetSocketParts;
    const taken = bytesWritten - writableLength;
    // A large buffer counts as written only when all of it has been sent; the system knows how much
    // is still unsent.
    const beingSent = handle?.writeQueueSize ?? 0;
    const isSame = taken === this.#taken && beingSent === this.#beingSent;
    this.#taken = taken;
    this.#beingSent = beingSent;
    if (writableLength === 0) this.#sweeps = 0;
    else this.#sweeps = isSame ? this.#sweeps + 1 : 1;
    return this.#sweeps >= sweepsMax;
  }
}

/**
 * Properties of net.Socket that other streams may lack. Node's own socket timeout checks
 * `writeQueueSize` as well.
 */
interface NetSocketParts {
  readonly bytesWritten?: number;
  readonly _handle?: { readonly writeQueueSize?: number } | null;
}
