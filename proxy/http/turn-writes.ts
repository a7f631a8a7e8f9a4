// Delays writes to the end of the event loop's turn, and then makes them one after another. A write
// that wakes the receiving process costs several times as much as one that finds it awake, and a
// busy port has dozens of writes in a turn. A lone request ends its turn at once.

import type { Socket } from 'node:net';
import type { Clock } from '../../common/runtime/clock.ts';

export class TurnWrites {
  readonly #clock: Clock;
  /** At most the sockets that one turn has served. */
  #held: Socket[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The socket keeps what it gets in this turn. `end` still writes it; `destroy` drops it. */
  hold(socket: Socket): void {
    if (socket.writableCorked === 0) socket.cork();
    if (this.#held.push(socket) === 1) this.#clock.atTurnEnd(this.#release);
  }

  readonly #release = (): void => {
    const held = this.#held;
    this.#held = [];
    for (const socket of held) socket.uncork();
  };
}
