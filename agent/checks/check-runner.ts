// Runs one check for as long as its service is registered: decides when to probe and how long to
// wait, evaluates the results (flap-window.ts), and reports changes to the owner. Probes of one
// check never overlap.
//
// A check that is not passing, and has not succeeded in this run, is probed every startupIntervalMs
// for its first startupProbes probes: most likely its process is still starting, and a user is
// waiting for it to appear. A first or restored status is no success. These probes do not make a
// check critical sooner, and do not run while other probes are queued. With a grace period, they
// continue until the end of that, and until the first success, failures do not count.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import type { CheckMemory } from './check-memory.ts';
import { type FlapThresholds, type FlapWindow, observe, openFlapWindow } from './flap-window.ts';
import { type Probe, type ProbeProgress, type ProbeResult, probeResult } from './probe.ts';
import type { ProbeGate } from './probe-gate.ts';

/**
 * The first probe starts at a random time within this period, so that a restart does not run all
 * probes at once.
 */
const firstProbeSpreadMs = 250;
/**
 * The same for checks that succeeded in an earlier run; their status is known, so there is less
 * hurry.
 */
const resumedProbeSpreadMs = 2000;
const startupIntervalMs = 1000;
/**
 * If a timeout comes this late, this process was paused or had no processor. The answer may be
 * there and not read yet, or the probe had no time to ask.
 */
const pausedMsMin = 50;
/** How long such a probe goes on. */
const afterPauseMs = 1000;
const startupProbes = 30;
/** Probes with a long interval start at multiples of this, so the process wakes once for several of them. */
const tickMs = 250;
const tickedPauseMsMin = 10 * tickMs;
/** Without a reason, each abort would make an exception with its stack. */
const isOver = new Error('the probe is over');

export interface CheckSchedule extends FlapThresholds {
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly initialStatus: CheckStatus;
  /** How long after the start failures do not count, unless there was a success; default 0. */
  readonly graceMs?: number;
}

export interface CheckState {
  readonly status: CheckStatus;
  readonly summary: string;
  readonly output: string;
}

export interface CheckRunnerOptions {
  readonly schedule: CheckSchedule;
  /** The state from an earlier run. */
  readonly past?: CheckMemory | undefined;
  readonly probe: Probe;
  readonly gate: ProbeGate;
  readonly clock: Clock;
  readonly random: Random;
  /** Called after a probe that could not run, with the reason. */
  readonly onUndecided?: ((reason: string) => void) | undefined;
  /** Called after every probe that changed the status or summary. */
  readonly onChange: (state: CheckState, before: CheckState) => void;
  /** The result of `memory` should be saved again. */
  readonly onMemory?: () => void;
}

export class CheckRunner {
  readonly #options: CheckRunnerOptions;
  #window: FlapWindow;
  #state: CheckState;
  #probes = 0;
  /** Probes of this run have made the status good, or confirmed it. */
  #everGood = false;
  /** Until then, a failure is that of an additional probe, and does not count towards `fall`. */
  #additionalUntilMs = 0;
  /** Until then, failures do not count. 0 after the first success. */
  #graceEndMs: number;
  /** The last probe finished before its timeout. */
  #answered = false;
  #dueMs: number;
  #stopped = false;
  #timer: Timer | undefined;
  #abort: (() => void) | undefined;

  constructor(options: CheckRunnerOptions) {
    this.#options = options;
    const { past, schedule } = options;
    const { status, summary, output } = past ?? { status: schedule.initialStatus, summary: '', output: '' };
    this.#window =
      past === undefined ? openFlapWindow(status) : { status, streak: past.streak, weakened: past.weakened === true };
    this.#state = { status, summary, output };
    const graceMs = Math.min(schedule.graceMs ?? 0, past === undefined ? Infinity : (past.graceLeftMs ?? 0));
    this.#graceEndMs = options.clock.monotonicMs() + graceMs;
    const spreadMs = this.hasRun ? resumedProbeSpreadMs : firstProbeSpreadMs;
    this.#dueMs = this.#after(options.random.below(Math.min(spreadMs, schedule.intervalMs)));
  }

  get state(): CheckState {
    return this.#state;
  }

  /**
   * Whether the state is meaningful yet. A remembered `critical` is not: the last run may have
   * ended before it could save the recovery. Nor is a status in doubt.
   */
  get hasRun(): boolean {
    const { past } = this.#options;
    return this.#probes > 0 || (past !== undefined && past.status !== 'critical' && !this.#isInDoubt);
  }

  get #isInDoubt(): boolean {
    return this.#probes === 0 && this.#options.past?.isInDoubt === true;
  }

  /** The process may still be starting: failures do not count. */
  get isStarting(): boolean {
    return this.#options.clock.monotonicMs() < this.#graceEndMs;
  }

  get memory(): CheckMemory {
    const { streak, weakened } = this.#window;
    const graceLeftMs = Math.round(this.#graceEndMs - this.#options.clock.monotonicMs());
    return {
      ...this.#state,
      streak,
      ...(weakened === true ? { weakened } : {}),
      ...(this.#isInDoubt ? { isInDoubt: true } : {}),
      ...(graceLeftMs > 0 ? { graceLeftMs } : {}),
    };
  }

  /** After this, no probe starts and none reports a result. Idempotent. */
  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#abort?.();
  }

  /** Schedules the next probe; returns when it is due. */
  #after(delayMs: number): number {
    const { clock } = this.#options;
    this.#timer = clock.after(delayMs, () => this.#run());
    return clock.monotonicMs() + delayMs;
  }

  #run(): void {
    const { clock, gate, probe, schedule } = this.#options;
    const controller = new AbortController();
    let settled = false;
    let timeout: Timer | undefined;
    let startedMs = clock.monotonicMs();
    const settle = (result: ProbeResult): void => {
      if (settled) return;
      settled = true;
      timeout?.cancel();
      controller.abort(isOver);
      this.#abort = undefined;
      leave();
      if (!this.#stopped) this.#settled(result, clock.monotonicMs() - startedMs);
    };
    const start = (): void => {
      startedMs = clock.monotonicMs();
      const progress: ProbeProgress = {};
      const expire = (): void => {
        const problem = probeResult('critical', `no answer within ${schedule.timeoutMs} ms`);
        settle(progress.atTimeout?.(problem) ?? problem);
      };
      timeout = clock.after(schedule.timeoutMs, () => {
        if (clock.monotonicMs() - startedMs < schedule.timeoutMs + pausedMsMin) expire();
        else timeout = clock.after(Math.min(schedule.timeoutMs, afterPauseMs), expire);
      });
      probe(controller.signal, progress).then(settle, (error: unknown) =>
        settle(probeResult('critical', `the check itself failed: ${String(error)}`)),
      );
    };
    const leave = gate.enter(start, {
      dueMs: this.#dueMs,
      preferred: this.#answered && this.#state.status !== 'critical',
    });
    if (!settled) this.#abort = () => settle(probeResult('critical', 'stopped'));
  }

  #settled(result: ProbeResult, tookMs: number): void {
    const { clock, onChange, onMemory, onUndecided, schedule } = this.#options;
    const before = this.#state;
    if (result.undecided) {
      const output = `the agent cannot run this check now: ${result.output}`;
      // Without any result yet, this is the reason for the status.
      this.#state = { ...before, output, summary: before.summary || result.summary };
      this.#dueMs = this.#after(schedule.intervalMs);
      if (before.summary !== this.#state.summary) onChange(this.#state, before);
      onUndecided?.(result.summary);
      return;
    }
    const { streak } = this.#window;
    if (result.status !== 'critical') this.#graceEndMs = 0;
    const wasInDoubt = this.#isInDoubt;
    const thresholds = wasInDoubt ? { ...schedule, fall: 1 } : schedule;
    const startedMs = clock.monotonicMs() - tookMs;
    const isFailure = result.status === 'critical';
    const isAdditional = isFailure && streak < 0 && startedMs < this.#additionalUntilMs;
    if (!this.isStarting && !isAdditional) this.#window = observe(this.#window, result.status, thresholds);
    const { status, streak: successes } = this.#window;
    const count = successes > 0 ? `${successes} of ${schedule.rise} successes so far: ` : '';
    this.#state = { status, summary: count + result.summary, output: result.output };
    this.#probes++;
    if (!isFailure && this.#state.status !== 'critical' && this.#window.weakened !== true) this.#everGood = true;
    if (!isAdditional)
      this.#additionalUntilMs = this.#isAwaited ? startedMs + schedule.intervalMs - startupIntervalMs : 0;
    this.#answered = tookMs < schedule.timeoutMs;
    this.#dueMs = this.#after(Math.max(0, this.#nextStartMs(startedMs) - clock.monotonicMs()));
    const changed = before.status !== this.#state.status || before.summary !== this.#state.summary;
    if (changed) onChange(this.#state, before);
    if (changed || wasInDoubt || streak !== this.#window.streak) onMemory?.();
  }

  /** The instance is out of the answers, perhaps only because its process has not started yet. */
  get #isAwaited(): boolean {
    return !this.#everGood && this.#state.status !== 'passing' && this.#probes < startupProbes;
  }

  #nextStartMs(startedMs: number): number {
    const pauseMs = this.#pauseMs();
    // Rounding would change any other interval.
    const isTicked = pauseMs >= tickedPauseMsMin && this.#options.schedule.intervalMs % tickMs === 0;
    return isTicked ? Math.round((startedMs + pauseMs) / tickMs) * tickMs : startedMs + pauseMs;
  }

  /** The time from the start of one probe to the start of the next. */
  #pauseMs(): number {
    const { gate, random, schedule } = this.#options;
    if ((this.isStarting || this.#isAwaited) && gate.queued === 0)
      return Math.min(schedule.intervalMs, startupIntervalMs);
    // The second probe starts early by a random amount, so that checks that started together spread
    // over the interval.
    if (this.#probes === 1) return schedule.intervalMs * (0.5 + random.next() / 2);
    return schedule.intervalMs;
  }
}
