// A timeline that does not go through the event loop after each event, which took a tenth of a run.
// Nothing at the edge uses real I/O or immediates, so only promises are left to wait for.

import { Timeline } from '../timeline.ts';

const turnsMax = 10_000;
/** So often, the event loop still gets a turn: for signals, and for the test runner. */
const eventsPerImmediate = 500;

export class QuickTimeline extends Timeline {
  #turnEnds: (() => void)[] = [];

  override atTurnEnd(task: () => void): void {
    this.#turnEnds.push(task);
  }

  override async settle(): Promise<void> {
    for (let turn = 0; turn < turnsMax; turn++) {
      await new Promise<void>(this.happened % eventsPerImmediate === 0 ? afterImmediate : afterPromises);
      if (this.#turnEnds.length === 0) return;
      const tasks = this.#turnEnds;
      this.#turnEnds = [];
      for (const task of tasks) task();
    }
    throw new Error(`one event took more than ${turnsMax} turns`);
  }
}

/** A tick that is queued by a promise callback runs when there are no more such callbacks. */
function afterPromises(resolve: () => void): void {
  process.nextTick(resolve);
}

function afterImmediate(resolve: () => void): void {
  setImmediate(resolve);
}
