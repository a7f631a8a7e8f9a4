// When a server reads, writes and ends its connections. The event loop serves all ready sockets before it
// looks at any of them again. With thousands of busy clients that takes seconds, in which Raft's messages
// and timers would wait. So each kind of work gets a few milliseconds of a turn, and the rest waits.

import type { Clock } from '../../runtime/clock.ts';
import { Backlog } from '../../runtime/tasks/backlog.ts';
import { SharedTurns } from '../../runtime/tasks/shared-turns.ts';
import { Flag, FrameType, frameHeaderBytes } from './frame.ts';
import { GatheredWrites } from './gathered-writes.ts';

/** Room for the renewal of a lease and a few control frames. */
const tinyBytesMax = 64;
/** A larger chunk may have dozens of requests. It must not delay the small ones. */
const smallBytesMax = 512;
/** Room for the put of an instance. A chunk with one such call does not wait for those with many requests. */
const callBytesMax = 4_096;
const callFramesMax = 4;
const callsPerTurnMin = 4;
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
  readonly #calls: SharedTurns;
  readonly #large: SharedTurns;

  constructor(clock: Clock, onInputWait?: (waitedMs: number) => void) {
    this.onInputWait = onInputWait;
    this.ends = new SharedTurns(clock);
    this.writes = new Backlog(clock);
    this.gathered = new GatheredWrites(clock, this.writes);
    this.#tiny = new SharedTurns(clock, chunksPerTurnMin, sharePerTurnMin);
    this.#small = new SharedTurns(clock, chunksPerTurnMin, sharePerTurnMin);
    this.#calls = new SharedTurns(clock, callsPerTurnMin, sharePerTurnMin);
    this.#large = new SharedTurns(clock, 1, sharePerTurnMin);
  }

  forChunk(bytes: number, isCall = false): SharedTurns {
    if (bytes <= smallBytesMax) return bytes <= tinyBytesMax ? this.#tiny : this.#small;
    return isCall ? this.#calls : this.#large;
  }
}

/** Only a guess, because a chunk may begin inside a frame. It decides nothing but the order of connections. */
export function isOneCall(chunk: Buffer): boolean {
  if (chunk.length > callBytesMax) return false;
  let [at, heads, ends] = [0, 0, 0];
  for (let frames = 0; frames < callFramesMax && at + frameHeaderBytes <= chunk.length; frames++) {
    const [type, flags] = [chunk[at + 3], chunk[at + 4]!];
    if (type === FrameType.HEADERS) heads++;
    if (type === FrameType.DATA && (flags & Flag.END_STREAM) !== 0) ends++;
    at += frameHeaderBytes + chunk.readUIntBE(at, 3);
  }
  return at === chunk.length && heads === 1 && ends === 1;
}
