// Collects the body of a unary HTTP request, with limits on its size and duration. One sweep covers
// all bodies in progress, because a timer for each would cost more than the reading.

import type { IncomingMessage } from 'node:http';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { TransientMap } from '../../runtime/transient-map.ts';

/**
 * Up to this many bytes of a body that is too large are read and dropped, so that the client sees
 * the response.
 */
export const drainedBytesMax = 64 * 1024 * 1024;
const sweepMs = 10_000;
/** A body may take this many sweeps: 50 to 60 seconds. */
const sweepsMax = 6;

export type BodyProblem = 'too large' | 'too slow';

interface Pending {
  readonly request: IncomingMessage;
  sweeps: number;
  readonly expire: () => void;
}

export class BodyReader {
  readonly #bytesMax: number;
  readonly #pending = new TransientMap<number, Pending>();
  #nextId = 0;
  readonly #sweeper: Timer;

  constructor(clock: Clock, bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#sweeper = clock.every(sweepMs, () => this.#sweep());
  }

  /**
   * Calls `done` once, with the body or with the problem; never if the client disconnects first.
   */
  read(request: IncomingMessage, done: (body: Buffer | BodyProblem) => void): void {
    const declared = Number(request.headers['content-length'] ?? 0);
    if (declared > this.#bytesMax) {
      drain(request);
      done('too large');
      return;
    }
    const id = this.#nextId++;
    let first: Buffer | undefined;
    let rest: Buffer[] | undefined;
    let size = 0;
    const settle = (body: Buffer | BodyProblem): void => {
      this.#pending.delete(id);
      request.off('data', collect);
      request.off('end', finish);
      done(body);
    };
    const collect = (chunk: Buffer): void => {
      size += chunk.length;
      if (size > this.#bytesMax) {
        settle('too large');
        drain(request);
      } else if (first === undefined) first = chunk;
      else if (rest === undefined) rest = [first, chunk];
      else rest.push(chunk);
    };
    const finish = (): void => settle(rest === undefined ? (first ?? emptyBody) : Buffer.concat(rest, size));
    const pending: Pending = { request, sweeps: 0, expire: () => settle('too slow') };
    this.#pending.set(id, pending);
    request.on('data', collect);
    request.on('end', finish);
  }

  close(): void {
    this.#sweeper.cancel();
    this.#pending.clear();
  }

  #sweep(): void {
    for (const [id, pending] of this.#pending.entries()) {
      if (pending.request.destroyed) this.#pending.delete(id);
      else if (++pending.sweeps >= sweepsMax) pending.expire();
    }
  }
}

const emptyBody: Buffer = Buffer.alloc(0);

/**
 * Reads and drops the rest: closing with unread input would reset the connection and lose the
 * response.
 */
function drain(request: IncomingMessage): void {
  let drained = 0;
  request.on('data', (chunk: Buffer) => {
    drained += chunk.length;
    if (drained > drainedBytesMax) request.destroy();
  });
}
