// The only clock of a simulated world: future events, ordered by time and, for equal times, by
// creation. After each event, everything runs that needs no time: promises and turn ends. Nothing
// else advances time, so a seed determines the whole run.

import type { Timer } from '../../common/runtime/clock.ts';
import { requireOwnNetwork } from '../harness/own-network.ts';

/** Maximum number of turns for one event: above this, something loops without time passing. */
const turnsMax = 10_000;

interface Happening {
  readonly atMs: number;
  readonly order: number;
  readonly task: () => void;
  cancelled: boolean;
}

export class Timeline {
  nowMs = 0;
  /** Number of events that have happened. */
  happened = 0;
  /** A binary heap: the next event is first. */
  private readonly heap: Happening[] = [];
  private order = 0;
  private turnEnds: (() => void)[] = [];

  constructor() {
    requireOwnNetwork();
  }

  at(atMs: number, task: () => void): Timer {
    const happening = { atMs: Math.max(atMs, this.nowMs), order: this.order++, task, cancelled: false };
    this.push(happening);
    return {
      cancel: () => {
        happening.cancelled = true;
      },
    };
  }

  after(delayMs: number, task: () => void): Timer {
    return this.at(this.nowMs + delayMs, task);
  }

  atTurnEnd(task: () => void): void {
    this.turnEnds.push(task);
  }

  /** Runs the next event; returns false if there is none. */
  async step(): Promise<boolean> {
    let next = this.pop();
    while (next?.cancelled === true) next = this.pop();
    if (next === undefined) return false;
    this.nowMs = next.atMs;
    this.happened++;
    next.task();
    await this.settle();
    return true;
  }

  async settle(): Promise<void> {
    for (let turn = 0; turn < turnsMax; turn++) {
      await promisesSettled();
      if (this.turnEnds.length === 0) return;
      const tasks = this.turnEnds;
      this.turnEnds = [];
      for (const task of tasks) task();
    }
    throw new Error(`one event took more than ${turnsMax} turns`);
  }

  private push(happening: Happening): void {
    const { heap } = this;
    let place = heap.length;
    heap.push(happening);
    while (place > 0) {
      const parent = (place - 1) >>> 1;
      if (!isBefore(happening, heap[parent]!)) break;
      heap[place] = heap[parent]!;
      place = parent;
    }
    heap[place] = happening;
  }

  private pop(): Happening | undefined {
    const { heap } = this;
    const first = heap[0];
    const last = heap.pop();
    if (first === undefined || last === undefined || heap.length === 0) return first;
    let place = 0;
    for (;;) {
      let child = 2 * place + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++;
      if (!isBefore(heap[child]!, last)) break;
      heap[place] = heap[child]!;
      place = child;
    }
    heap[place] = last;
    return first;
  }
}

function isBefore(a: Happening, b: Happening): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}

/** Node runs all promise callbacks, including those that they queue, before the next immediate. */
function promisesSettled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
