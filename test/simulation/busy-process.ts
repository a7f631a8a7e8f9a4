// A simulated process whose work takes time. It has the turns of Node's event loop: first everything that
// has arrived, then the tasks for the end of the turn. What arrives meanwhile waits for the next turn.

import { Fifo } from '../../common/runtime/fifo.ts';
import { type ProcessOptions, SimProcess } from './process.ts';
import type { Timeline } from './timeline.ts';

export class BusyProcess extends SimProcess {
  /** The longest turn so far, in the time of the world. */
  longestTurnMs = 0;
  readonly #timeline: Timeline;
  readonly #turnMs: number;
  readonly #arrived: (() => void)[] = [];
  readonly #turnEnds: (() => void)[] = [];
  /** The rest of the phase in progress. */
  readonly #tasks = new Fifo<() => void>();
  #phase: 'idle' | 'arrivals' | 'ends' = 'idle';
  #isAwake = false;
  #turnBeganMs = 0;
  #busyUntilMs = 0;

  constructor(options: ProcessOptions, turnMs: number) {
    super(options);
    this.#timeline = options.timeline;
    this.#turnMs = turnMs;
  }

  /** The running task takes this much longer. */
  spend(ms: number): void {
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#timeline.nowMs) + ms;
  }

  override monotonicMs(): number {
    return this.monotonicAt(Math.max(this.#busyUntilMs, this.#timeline.nowMs));
  }

  override run(task: () => void): void {
    this.#arrived.push(task);
    this.#wake();
  }

  override atTurnEnd(task: () => void): void {
    this.#turnEnds.push(task);
    this.#wake();
  }

  override resume(): void {
    this.isPaused = false;
    this.#wake();
  }

  #wake(): void {
    if (this.#isAwake || this.isPaused || !this.isAlive) return;
    this.#isAwake = true;
    this.#timeline.at(this.#busyUntilMs, () => {
      this.#isAwake = false;
      if (this.isPaused || !this.isAlive) return;
      // Promises of the last task may have spent time.
      if (this.#timeline.nowMs >= this.#busyUntilMs && !this.#step()) return;
      this.#wake();
    });
  }

  /** Runs one task, so that its promises settle before the next. False if there is nothing to do. */
  #step(): boolean {
    if (this.#tasks.length === 0 && this.#phase === 'arrivals') {
      this.#phase = 'ends';
      this.#tasks.pushAll(this.#turnEnds.splice(0));
    }
    if (this.#tasks.length > 0) {
      this.#tasks.shift()!();
      return true;
    }
    if (this.#phase === 'ends')
      this.longestTurnMs = Math.max(this.longestTurnMs, this.#timeline.nowMs - this.#turnBeganMs);
    this.#phase = this.#arrived.length + this.#turnEnds.length === 0 ? 'idle' : 'arrivals';
    if (this.#phase === 'idle') return false;
    this.#turnBeganMs = this.#timeline.nowMs;
    this.#tasks.pushAll(this.#arrived.splice(0));
    this.spend(this.#turnMs);
    return true;
  }
}
