// When a server processes what its connections have read. The event loop serves all readable sockets
// before it looks at any of them again. With thousands of busy clients that takes seconds, in which
// Raft's messages and timers would wait. So a turn processes only so many chunks, and keeps the rest.

import type { Clock } from '../../runtime/clock.ts';
import { SharedTurns } from '../../runtime/shared-turns.ts';

/** Room for the renewal of a lease and a few control frames. These never wait. */
const tinyBytesMax = 64;
/** A larger chunk may have hundreds of requests. It must not delay the small ones. */
const smallBytesMax = 16 * 1024;
/** So many small chunks are processed in one turn, however long that takes. */
const smallPerTurnMin = 256;

export class InputTurns {
  readonly #small: SharedTurns;
  readonly #large: SharedTurns;

  constructor(clock: Clock) {
    this.#small = new SharedTurns(clock, smallPerTurnMin);
    this.#large = new SharedTurns(clock);
  }

  /** Undefined for a chunk that is processed at once. */
  forChunk(bytes: number): SharedTurns | undefined {
    if (bytes <= tinyBytesMax) return undefined;
    return bytes <= smallBytesMax ? this.#small : this.#large;
  }
}
