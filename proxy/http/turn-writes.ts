// Delays writes to the end of the event loop's turn, and then makes them one after another. A write
// that wakes the receiving process costs several times as much as one that finds it awake, and a
// busy port has dozens of writes in a turn. A lone request ends its turn at once.

import type { Clock } from '../../common/runtime/clock.ts';
import type { SocketWriter } from '../sockets/socket-writer.ts';

export class TurnWrites {
  readonly #clock: Clock;
  /** At most the writers that one turn has served. */
  #held: SocketWriter[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Flushes the writer at the end of this turn. Whoever ends its socket before that must flush it first. */
  hold(writer: SocketWriter): void {
    if (this.#held.push(writer) === 1) this.#clock.atTurnEnd(this.#release);
  }

  readonly #release = (): void => {
    const held = this.#held;
    this.#held = [];
    for (const writer of held) writer.flush();
  };
}
