// Runs the loads of a catalog in slices, so that answers and keepalives go on in between. Whatever
// else would change the catalog waits until the load has ended, and keeps its order.

import type { Clock } from '../../common/runtime/clock.ts';
import { Fifo } from '../../common/runtime/fifo.ts';

/** A step is one key; a slice takes a few milliseconds. */
export const stepsPerTurn = 1_000;
/** If more tasks wait, the load is finished without a pause. */
const waitingMax = 100_000;

export class SlicedLoads {
  readonly #clock: Pick<Clock, 'atTurnEnd'>;
  readonly #waiting = new Fifo<() => void>();
  #steps: Iterator<void> | undefined;
  #isClosed = false;

  constructor(clock: Pick<Clock, 'atTurnEnd'>) {
    this.#clock = clock;
  }

  /** While true, the catalog has a mix of old and new entries. */
  get isLoading(): boolean {
    return this.#steps !== undefined;
  }

  /** A small load has ended when this returns, unless another one is in progress. */
  load(steps: Iterator<void>): void {
    this.after(() => {
      this.#steps = steps;
      this.#slice();
    });
  }

  /** Runs the task at once if no load is in progress. */
  after(task: () => void): void {
    if (this.#isClosed) return;
    if (this.isLoading) this.#waiting.push(task);
    else task();
  }

  close(): void {
    this.#isClosed = true;
  }

  #slice(): void {
    for (let count = 0; count < stepsPerTurn || this.#waiting.length > waitingMax; count++) {
      if (this.#steps!.next().done !== true) continue;
      this.#steps = undefined;
      return;
    }
    this.#clock.atTurnEnd(() => {
      if (!this.#isClosed) this.#slice();
      while (!this.isLoading && !this.#isClosed && this.#waiting.length > 0) this.#waiting.shift()!();
    });
  }
}
