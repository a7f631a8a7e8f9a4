// Lets a process start while the connections that it has taken over are busy. A start takes a few
// hundred turns of the event loop, and a thousand busy connections make each last tens of
// milliseconds, so DNS would be away for seconds. They therefore take turns with the start.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { JoinedTable } from '../tunnel/joined-sockets.ts';

/** The first flow is long enough for every connection to end its pause. */
const firstFlowMs = 300;
const flowMs = 50;
const holdMs = 250;
/** With fewer chunks, the start has time enough. */
const busyChunksPerMs = 10;

/** It stands in for the legs of the connections, to see how busy they are. */
export class StartShare {
  readonly #clock: Clock;
  readonly #joined: JoinedTable;
  #chunks = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock, joined: JoinedTable) {
    this.#clock = clock;
    this.#joined = joined;
    this.#flow(firstFlowMs);
  }

  sent(): void {
    this.#chunks++;
  }

  received(): void {
    this.#chunks++;
  }

  joined(): void {}

  /** The start is over. */
  end(): void {
    this.#timer?.cancel();
    for (const joined of this.#joined) joined.resume();
  }

  #flow(forMs = flowMs): void {
    this.end();
    this.#chunks = 0;
    this.#timer = this.#clock.after(forMs, () =>
      this.#chunks < busyChunksPerMs * forMs ? this.#flow() : this.#hold(),
    );
  }

  #hold(): void {
    for (const joined of this.#joined) joined.pause();
    this.#timer = this.#clock.after(holdMs, () => this.#flow());
  }
}
