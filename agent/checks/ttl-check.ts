// A TTL check: the process reports its own status (PUT /v1/agent/check/pass/:id and others) and
// becomes critical if it does not report within the TTL. The deadline survives a restart of the
// agent (check-memory.ts).

import type { Timer } from '../../common/runtime/clock.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import { type CheckMemory, noReport, timeForNextReport, trustedMs } from './check-memory.ts';
import type { CheckRunnerOptions, CheckState } from './check-runner.ts';
import { probeOutput, probeResult } from './probe.ts';

/**
 * A report that only moves the deadline is saved if it moves it by at least this fraction of the
 * TTL.
 */
const rememberedPart = 0.1;

/**
 * If the deadline is noticed this late, the agent was paused, and could not receive reports. So the
 * process gets time for its next one, unless the pause was longer than the TTL and the lease may have
 * expired: a dead process must not return to the answers.
 */
const pausedMsMin = 1000;

export interface TtlCheckOptions extends Pick<CheckRunnerOptions, 'past' | 'clock' | 'onChange' | 'onMemory'> {
  readonly ttlMs: number;
  readonly initialStatus: CheckStatus;
}

export class TtlCheck {
  readonly #options: TtlCheckOptions;
  #state: CheckState;
  #expiry: Timer;
  #deadlineMs = 0;
  #reportedMs: number | undefined;
  #rememberedMs = 0;
  #paceMs: number;
  #excused: number;

  constructor(options: TtlCheckOptions) {
    this.#options = options;
    const { initialStatus, past, ttlMs } = options;
    const { status, summary, output } = past ?? { status: initialStatus, summary: '', output: '' };
    this.#state = { status, summary, output };
    this.#paceMs = past?.silence?.paceMs ?? 0;
    this.#excused = past?.silence?.excused ?? 0;
    this.#expiry = this.#arm(past?.silence?.leftMs ?? ttlMs);
  }

  get state(): CheckState {
    return this.#state;
  }

  get memory(): CheckMemory {
    const leftMs = Math.max(0, Math.round(this.#deadlineMs - this.#options.clock.monotonicMs()));
    return { ...this.#state, streak: 0, silence: { leftMs, paceMs: Math.round(this.#paceMs), excused: this.#excused } };
  }

  /** Accepts a report of the process; the TTL starts again. */
  report(status: CheckStatus, note: string): void {
    const { clock, onMemory, ttlMs } = this.#options;
    const nowMs = clock.monotonicMs();
    // Reports of a change come between the regular ones, so the longer interval counts.
    if (this.#reportedMs !== undefined) this.#paceMs = Math.max(nowMs - this.#reportedMs, this.#paceMs / 2);
    this.#reportedMs = nowMs;
    this.#excused = 0;
    this.#expiry.cancel();
    this.#expiry = this.#arm(ttlMs);
    const changed = this.#become({ ...probeResult(status, note), output: probeOutput(note) });
    if (!changed && nowMs - this.#rememberedMs < ttlMs * rememberedPart) return;
    this.#rememberedMs = nowMs;
    onMemory?.();
  }

  stop(): void {
    this.#expiry.cancel();
  }

  #arm(leftMs: number): Timer {
    const { clock, onMemory, ttlMs } = this.#options;
    this.#deadlineMs = clock.monotonicMs() + leftMs;
    return clock.after(leftMs, () => {
      const lateMs = clock.monotonicMs() - this.#deadlineMs;
      const wasLong = lateMs > ttlMs && ttlMs + lateMs > trustedMs;
      if (lateMs >= pausedMsMin && !wasLong) {
        this.#expiry = this.#arm(Math.min(ttlMs, timeForNextReport(this.#paceMs, 0)));
        return;
      }
      this.#become(noReport(ttlMs));
      onMemory?.();
    });
  }

  #become(state: CheckState): boolean {
    const before = this.#state;
    this.#state = state;
    const changed = before.status !== state.status || before.summary !== state.summary;
    if (changed) this.#options.onChange(state, before);
    return changed;
  }
}
