// When a server reads, writes and ends its connections. The event loop serves all ready sockets before it
// looks at any of them again. With thousands of busy clients that takes seconds, in which Raft's messages
// and timers would wait. So each kind of work gets a few milliseconds of a turn, and the rest waits.

import { Backlog } from '../../runtime/backlog.ts';
import type { Clock } from '../../runtime/clock.ts';
import { SharedTurns } from '../../runtime/shared-turns.ts';
import { GatheredWrites } from './gathered-writes.ts';

/** Room for the renewal of a lease and a few control frames. */
const tinyBytesMax = 64;
/** A larger chunk may have dozens of requests. It must not delay the small ones. */
const smallBytesMax = 512;
/** A starved process would otherwise take one small chunk in each turn. */
const chunksPerTurnMin = 16;
/** Behind any chunk may wait the renewal of a lease, so a long queue gets more time. */
const sharePerTurnMin = 1 / 32;

export class ConnectionTurns {
  /** Each end of a connection ends all its calls and watches. */
  readonly ends: SharedTurns;
  readonly writes: Backlog;
  readonly gathered: GatheredWrites;
  /** Is told for how long a chunk has waited for its turn. */
  readonly onInputWait: ((waitedMs: number) => void) | undefined;
  readonly #tiny: SharedTurns;
  readonly #small: SharedTurns;
  readonly #large: SharedTurns;

  constructor(clock: Clock, onInputWait?: (waitedMs: number) => void) {
    this.onInputWait = onInputWait;
    this.ends = new SharedTurns(clock);
    this.writes = new Backlog(clock);
    this.gathered = new GatheredWrites(clock, this.writes);
    this.#tiny = new SharedTurns(clock, chunksPerTurnMin, sharePerTurnMin);
    this.#small = new SharedTurns(clock, chunksPerTurnMin, sharePerTurnMin);
    this.#large = new SharedTurns(clock, 1, sharePerTurnMin);
  }

  forChunk(bytes: number): SharedTurns {
    return bytes <= tinyBytesMax ? this.#tiny : bytes <= smallBytesMax ? this.#small : this.#large;
  }
}
