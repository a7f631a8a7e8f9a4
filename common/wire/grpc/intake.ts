// How much of one connection's input a server takes in at a time. Decoded requests are thirty times
// as large as their bytes, so only some megabytes of large ones are in progress; the others wait as
// they arrived. Small requests and the messages of streams pass them, so a client that sends too much
// still renews its lease. If very much waits, the socket is no longer read, and TCP slows the client.

import { Fifo } from '../../runtime/fifo.ts';
import { ByteBudget } from '../byte-budget.ts';

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;
/** A request of up to this size never waits here. */
export const smallRequestBytes: number = kibibyte;
/** The requests in progress: what each connection may always have, and at most. */
const startedBytesMin = 32 * kibibyte;
const startedBytesMax = 8 * mebibyte;
/** The same for the requests that wait. */
const waitingBytesMin = 256 * kibibyte;
const waitingBytesMax = 64 * mebibyte;

/** Shared by all connections of a server. */
export interface IntakeBudgets {
  readonly started: ByteBudget;
  readonly waiting: ByteBudget;
}

export function intakeBudgets(): IntakeBudgets {
  return { started: new ByteBudget(12 * mebibyte), waiting: new ByteBudget(128 * mebibyte) };
}

export interface WaitingCall {
  readonly bytes: number;
  /** Its call has ended meanwhile. */
  readonly isOver: () => boolean;
  /** The call must then call `end`. */
  readonly start: () => void;
}

export class Intake {
  /** The unary calls that have no outcome yet, small ones included. */
  calls = 0;
  readonly #all: IntakeBudgets;
  readonly #setPaused: (isPaused: boolean) => void;
  readonly #waiting = new Fifo<WaitingCall>();
  #startedBytes = 0;
  #waitingBytes = 0;
  #isStarting = false;

  constructor(all: IntakeBudgets, setPaused: (isPaused: boolean) => void) {
    this.#all = all;
    this.#setPaused = setPaused;
  }

  /** Counts a large request as started, unless it has to wait. */
  tryStart(bytes: number): boolean {
    if (this.#waiting.length > 0 || !this.#hasRoom) return false;
    this.#count(bytes);
    return true;
  }

  /** Some request of this connection is in progress, and its end will start this one. */
  wait(request: WaitingCall): void {
    this.#waiting.push(request);
    this.#countWaiting(request.bytes);
    this.#startMore();
  }

  end(bytes: number): void {
    this.#count(-bytes);
    this.#startMore();
  }

  get #hasRoom(): boolean {
    const own = this.#startedBytes;
    return own < startedBytesMin || (own < startedBytesMax && !this.#all.started.isExceeded);
  }

  #startMore(): void {
    // A request that is answered at once ends within its start.
    if (this.#isStarting) return;
    this.#isStarting = true;
    while (this.#waiting.length > 0 && this.#hasRoom) {
      const { bytes, isOver, start } = this.#waiting.shift()!;
      this.#countWaiting(-bytes);
      if (isOver()) continue;
      this.#count(bytes);
      start();
    }
    this.#isStarting = false;
  }

  #count(bytes: number): void {
    this.#startedBytes += bytes;
    this.#all.started.force(bytes);
  }

  #countWaiting(bytes: number): void {
    this.#waitingBytes += bytes;
    this.#all.waiting.force(bytes);
    const own = this.#waitingBytes;
    this.#setPaused(own > waitingBytesMax || (own > waitingBytesMin && this.#all.waiting.isExceeded));
  }
}
