// Range reads take turns: each turn of the event loop has a few milliseconds for them, and longer
// reads are done in slices. Large ones are admitted by the bytes that they hold
// (common/wire/api/large-answers.ts). A read whose client has cancelled ends at its next turn. Reads of
// single keys do not come here.

import type { Clock } from '../../common/runtime/clock.ts';
import { smallCost } from '../../common/runtime/tasks/fair-queue.ts';
import { SharedTurns } from '../../common/runtime/tasks/shared-turns.ts';
import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { sliceLimits } from '../mvcc/kv-slice.ts';

/** What a read in slices calls between two slices. */
export interface SlicedRead {
  /** Waits for its next turn, with `bytes` more in memory. Rejects if the client has cancelled. */
  next(bytes: number): Promise<void>;
}

/** A slice is about a millisecond of work. */
const sliceCost = 100;
/** When a fleet starts, reading its input takes most of each turn. Reads that got no more would all miss their deadlines. */
const shareOfOtherWork = 1 / 2;

export interface ReadCallers {
  readonly pathOf: (call: Call) => readonly string[];
  readonly charge: (call: Call, cost: number) => void;
}

export class ReadTurns {
  readonly #turns: SharedTurns;
  readonly #callers: ReadCallers;

  constructor(clock: Clock, callers: ReadCallers) {
    this.#callers = callers;
    this.#turns = new SharedTurns(clock, 1, 0, shareOfOtherWork);
  }

  /** Reads now if this turn has time for it, otherwise in a later one. */
  begin<T>(call: Call, read: (work: SlicedRead) => MaybePromise<T>): MaybePromise<T> {
    const work: SlicedRead = { next: (bytes) => this.next(call, bytes) };
    if (this.#turns.hasRoom()) return read(work);
    // Most reads have only one slice.
    return this.#turns.next(this.#callers.pathOf(call), smallCost).then(() => {
      checkWanted(call);
      return read(work);
    });
  }

  /** For lists that are created in one turn; `bytes` is the approximate size of the response. */
  list<T>(call: Call, bytes: number, make: () => MaybePromise<T>): MaybePromise<T> {
    if (bytes <= sliceLimits.bytesMax) return this.begin(call, make);
    return this.next(call, bytes).then(make);
  }

  async next(call: Call, bytes = 0): Promise<void> {
    if (bytes > 0) await call.holdBytes?.(bytes);
    checkWanted(call);
    this.#callers.charge(call, sliceCost);
    await this.#turns.next(this.#callers.pathOf(call), sliceCost);
    checkWanted(call);
  }
}

function checkWanted(call: Call): void {
  if (call.cancelled) throw apiError('requestCancelled');
}
