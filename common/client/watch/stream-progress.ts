// When a watch stream asks the server how far its watches have got, and whether the answers can be
// believed. watch-stream.ts passes them to the watches.

import type { Clock, Timer } from '../../runtime/clock.ts';

/** Less than the silence after which a stream is probed, so that the answers make that unnecessary. */
const periodMs = 9_000;
/** While keepalives prove that the member works, only one in this many requests is sent. */
const quietPeriods = 7;
/** etcd drops the request while a watch is behind, and serves such watches every 100 ms. */
const repeatMinMs = 110;
const repeatsMax = 6;

export interface StreamProgressOptions {
  readonly clock: Clock;
  readonly send: () => void;
  /** Whether the server has confirmed all watches of the stream. */
  readonly isSettled: () => boolean;
  /** Whether other traffic shows that the server works. */
  readonly isProven: () => boolean;
}

/** For one stream. */
export class StreamProgress {
  /** Before that, only the first request can have been answered. */
  hasAskedAgain = false;
  readonly #options: StreamProgressOptions;
  #period: Timer | undefined;
  #repeat: Timer | undefined;
  #skipped = 0;
  /** How many more requests may be sent for watches that wait for an answer. */
  #repeatsLeft = 0;

  constructor(options: StreamProgressOptions) {
    this.#options = options;
  }

  get isBelieved(): boolean {
    return this.#period !== undefined;
  }

  /**
   * Up to 3.4.24 and 3.5.7, etcd answers progress requests at once, so the answer may overtake events
   * (etcd-io/etcd#15220). Only those versions answer on a stream without watches, so the first
   * request tells them apart.
   */
  start(): void {
    const { clock, isProven, isSettled, send } = this.#options;
    this.#period = clock.every(periodMs, () => {
      if (isSettled() && (++this.#skipped >= quietPeriods || !isProven())) this.#ask();
    });
    send();
  }

  /** A watch waits for an answer. One request serves all watches of the stream. */
  want(): void {
    this.#repeatsLeft = repeatsMax;
    this.askIfWanted();
  }

  /** Call this when the server has confirmed a watch. */
  askIfWanted(): void {
    const { clock, isSettled } = this.#options;
    if (this.#repeatsLeft === 0 || this.#repeat !== undefined || !this.isBelieved || !isSettled()) return;
    this.#repeat = clock.after(repeatMinMs * 2 ** (repeatsMax - this.#repeatsLeft--), () => {
      this.#repeat = undefined;
      this.askIfWanted();
    });
    this.#ask();
  }

  answered(): void {
    if (!this.hasAskedAgain) this.stop();
    this.#stopRepeating();
  }

  stop(): void {
    this.#period?.cancel();
    this.#period = undefined;
    this.#stopRepeating();
  }

  #stopRepeating(): void {
    this.#repeat?.cancel();
    this.#repeat = undefined;
    this.#repeatsLeft = 0;
  }

  #ask(): void {
    this.#skipped = 0;
    this.hasAskedAgain = true;
    this.#options.send();
  }
}
