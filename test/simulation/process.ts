// One run of a simulated process: its clock (which may be fast or slow), its timers, and whether it
// is running. Every external event goes through `run`: a paused process (SIGSTOP) handles it when
// it resumes, and an ended one never receives it.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Timeline } from './timeline.ts';

const epochMs = 1_700_000_000_000;
/** A shorter delay is lost in rounding, so code that waits for the rest of a time would spin. */
const delayMsMin = 1e-6;

export interface ProcessOptions {
  readonly timeline: Timeline;
  /** Milliseconds on its clock per millisecond of the world. */
  readonly rate: number;
  /** The initial value of its monotonic clock. */
  readonly originMs: number;
}

export class SimProcess implements Clock {
  isAlive = true;
  isPaused = false;
  /** The error of its wall clock; monotonic time never jumps. */
  wallErrorMs = 0;
  private readonly timeline: Timeline;
  private readonly rate: number;
  private readonly originMs: number;
  private readonly bornMs: number;
  private waiting: (() => void)[] = [];

  constructor({ timeline, rate, originMs }: ProcessOptions) {
    this.timeline = timeline;
    this.rate = rate;
    this.originMs = originMs;
    this.bornMs = timeline.nowMs;
  }

  /** Runs a task in the process, now or when it resumes. */
  run(task: () => void): void {
    if (!this.isAlive) return;
    if (this.isPaused || this.waiting.length > 0) this.waiting.push(task);
    else task();
  }

  pause(): void {
    this.isPaused = true;
  }

  /** First runs what has arrived in the meantime, in order. */
  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    this.goOn();
  }

  private goOn(): void {
    this.timeline.after(0, () => {
      if (this.isPaused) return;
      this.waiting.shift()?.();
      if (this.waiting.length > 0) this.goOn();
    });
  }

  die(): void {
    this.isAlive = false;
    this.waiting = [];
  }

  /** The value of the monotonic clock at a given world time. */
  monotonicAt(worldMs: number): number {
    return this.originMs + (worldMs - this.bornMs) * this.rate;
  }

  monotonicMs(): number {
    return this.monotonicAt(this.timeline.nowMs);
  }

  wallMs(): number {
    return Math.floor(epochMs + this.timeline.nowMs + this.wallErrorMs);
  }

  after(delayMs: number, task: () => void): Timer {
    let cancelled = false;
    const timer = this.timeline.after(delayMs > 0 ? Math.max(delayMsMin, delayMs) / this.rate : 0, () =>
      this.run(() => {
        if (!cancelled) task();
      }),
    );
    return {
      cancel: () => {
        cancelled = true;
        timer.cancel();
      },
    };
  }

  /** Like setInterval: runs that fall into a pause are skipped. */
  every(periodMs: number, task: () => void): Timer {
    let cancelled = false;
    let timer: Timer;
    const arm = (): void => {
      timer = this.after(periodMs, () => {
        if (cancelled) return;
        arm();
        task();
      });
    };
    arm();
    return {
      cancel: () => {
        cancelled = true;
        timer.cancel();
      },
    };
  }

  atTurnEnd(task: () => void): void {
    this.timeline.atTurnEnd(() => {
      if (this.isPaused) this.run(task);
      else if (this.isAlive) task();
    });
  }
}
