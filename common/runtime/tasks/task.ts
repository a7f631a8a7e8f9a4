// The one way to work in the background. A task runs when it is wanted, one run at a time. After a
// failure of any kind, a denial too, it runs again after a growing pause, until it works or is
// stopped. Its owner decides what a run does; task-status.ts shows the tasks that keep failing.
// DESIGN.md has the rules.

import { assert } from '../assert.ts';
import { backoffMs } from '../backoff.ts';
import type { Timer } from '../clock.ts';
import { retryAfterMsOf } from '../error-text.ts';
import type { Random } from '../random.ts';
import { type StatusEnvironment, type StatusOptions, TaskStatus } from './task-status.ts';

export interface TaskEnvironment extends StatusEnvironment {
  readonly random: Random;
}

export interface TaskOptions extends StatusOptions {
  /** If it resolves with a number, the task is wanted again within that many ms. */
  readonly run: () => Promise<unknown>;
  /** While this is false, a wanted run waits for the next call that wants it. */
  readonly isReady?: () => boolean;
  /** The first and the longest pause after a failure. */
  readonly retry?: { readonly minMs: number; readonly maxMs: number };
}

const usualRetry = { minMs: 200, maxMs: 10_000 } as const;
/** A task notices within this time that the cause of its failure is gone. */
const retryMsMax = 60_000;
/** The longest pause that a server may ask for. */
const retryAfterMsMax = 600_000;
const never = Number.POSITIVE_INFINITY;

export class Task extends TaskStatus {
  readonly #environment: TaskEnvironment;
  readonly #options: TaskOptions;
  /** On the monotonic clock: when a run is wanted, and the earliest time at which one may begin. */
  #dueMs = never;
  #notBeforeMs = 0;
  #alarm: { readonly atMs: number; readonly timer?: Timer } | undefined;
  #running: Promise<void> | undefined;
  #isRunning = false;
  /** Runs that have failed in a row. */
  #failures = 0;
  #stopping: AbortController | undefined;
  #isStopped = false;
  /** They wait for the end of the next run, and until none is wanted. */
  #onNextRun: (() => void)[] = [];
  #onIdle: (() => void)[] = [];

  /** Nothing runs until the task is wanted. */
  constructor({ clock, log, random, tasks }: TaskEnvironment, options: TaskOptions) {
    assert((options.retry ?? usualRetry).maxMs <= retryMsMax, 'a task tries again within a minute');
    super({ clock, log, tasks }, options);
    this.#environment = { clock, log, random, tasks };
    this.#options = options;
  }

  /** Aborted by `stop`, for a run that can be interrupted. */
  get signal(): AbortSignal {
    this.#stopping ??= new AbortController();
    if (this.#isStopped) this.#stopping.abort();
    return this.#stopping.signal;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** The task is ready, and no run is wanted or in progress. */
  get isIdle(): boolean {
    return this.#dueMs === never && !this.#isRunning && this.#options.isReady?.() !== false;
  }

  /**
   * Asks for a run that begins after this call, within `withinMs`, but not before the end of this turn
   * or of a pause. One run serves all calls before it.
   */
  want(withinMs = 0): void {
    this.#dueMs = Math.min(this.#dueMs, this.#nowMs() + withinMs);
    this.#schedule();
  }

  /** Like `want`, and cuts a pause short: something has happened that may let the run work. */
  hurry(withinMs = 0): void {
    this.#notBeforeMs = Math.min(this.#notBeforeMs, this.#nowMs() + withinMs);
    this.want(withinMs);
  }

  /** The next failure is followed by the shortest pause. */
  resetPauses(): void {
    this.#failures = 0;
  }

  /** Like `hurry`, but begins in this call if it can. Resolves when that run has ended, also by failing. */
  runNow(): Promise<void> {
    if (this.#isStopped) return Promise.resolve();
    const ended = new Promise<void>((resolve) => this.#onNextRun.push(resolve));
    this.#dueMs = 0;
    this.#begin();
    return ended;
  }

  /** Begins a pause, in which `want` starts no run. A run calls it to limit how often it is repeated. */
  rest(ms: number): void {
    this.#notBeforeMs = this.#nowMs() + ms;
    this.#schedule();
  }

  /** Resolves when a run has worked and no other is wanted, or when the task has stopped. */
  idle(): Promise<void> {
    if (this.#isStopped || this.isIdle) return Promise.resolve();
    return new Promise((resolve) => this.#onIdle.push(resolve));
  }

  /** No run begins after this call. Resolves when the run in progress has ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#stopping?.abort();
    this.#schedule();
    this.unlist();
    if (this.#isRunning) await this.#running;
    for (const resolve of [...this.#onNextRun.splice(0), ...this.#onIdle.splice(0)]) resolve();
  }

  /** Stops, and then makes one last run, whose failure is only logged. */
  async finish(): Promise<void> {
    if (this.#isStopped) return;
    await this.stop();
    await this.#options.run().catch((error: unknown) => this.failedLast(error));
  }

  #nowMs(): number {
    return this.#environment.clock.monotonicMs();
  }

  #schedule(): void {
    const { clock } = this.#environment;
    const nowMs = this.#nowMs();
    const wantedMs = this.#isStopped || this.#isRunning ? never : Math.max(this.#dueMs, this.#notBeforeMs);
    const atMs = wantedMs <= nowMs ? 0 : wantedMs;
    if (atMs === (this.#alarm?.atMs ?? never)) return;
    this.#alarm?.timer?.cancel();
    this.#alarm = undefined;
    if (atMs === never) return;
    const ring = (): void => {
      if (this.#alarm !== alarm) return;
      this.#alarm = undefined;
      this.#begin();
    };
    const alarm = atMs === 0 ? { atMs } : { atMs, timer: clock.after(atMs - nowMs, ring) };
    this.#alarm = alarm;
    if (atMs === 0) clock.atTurnEnd(ring);
  }

  #begin(): void {
    if (this.#isRunning || this.#isStopped || this.#options.isReady?.() === false) return;
    this.#isRunning = true;
    [this.#dueMs, this.#notBeforeMs] = [never, 0];
    this.#schedule();
    this.#running = this.#runOnce(this.#onNextRun.splice(0));
  }

  async #runOnce(waiting: readonly (() => void)[]): Promise<void> {
    const { retry = usualRetry, run } = this.#options;
    try {
      const withinMs = await run();
      this.resetPauses();
      if (!this.#isStopped) this.worked();
      if (typeof withinMs === 'number') this.want(withinMs);
    } catch (error) {
      this.failed(error);
      const pauseMs = backoffMs(this.#failures++, { ...retry, random: this.#environment.random });
      this.rest(Math.max(pauseMs, Math.min(retryAfterMsMax, retryAfterMsOf(error))));
      this.want();
    }
    this.#isRunning = false;
    for (const resolve of waiting) resolve();
    if (this.isIdle) for (const resolve of this.#onIdle.splice(0)) resolve();
    if (this.#onNextRun.length > 0) this.#begin();
    this.#schedule();
  }
}

/** Repeats one step as a task until it works. Resolves with undefined if `isOver` is true first. */
export async function untilDone<T>(
  environment: TaskEnvironment,
  { isOver, ...options }: Omit<TaskOptions, 'run' | 'isReady'> & { readonly isOver: () => boolean },
  step: () => Promise<T>,
): Promise<T | undefined> {
  let result: T | undefined;
  const task: Task = new Task(environment, {
    ...options,
    async run() {
      if (isOver()) void task.stop();
      else result = await step();
    },
  });
  void task.runNow();
  await task.idle();
  await task.stop();
  return result;
}
