// When the next audit is due, and whether it also looks for stray keys. registrar.ts runs it, as
// part of a pass.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { auditPeriodMs, promptAuditMs } from './audit.ts';
import type { Publications } from './reconcile.ts';

/** A write that was given up may still be on its way during the first of these audits. */
const sweepsAfterTrouble = 3;

export interface AuditScheduleOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly leaseTtlSeconds: number;
  readonly onDue: () => void;
}

export class AuditSchedule {
  readonly #options: AuditScheduleOptions;
  #timer: Timer | undefined;
  #dueAtMs = Number.POSITIVE_INFINITY;
  #sweepsOwed = 0;
  #isClosed = false;

  constructor(options: AuditScheduleOptions) {
    this.#options = options;
  }

  /** Does nothing if an audit is scheduled. */
  plan(published: Publications): void {
    const { leaseTtlSeconds, random } = this.#options;
    if (this.#timer === undefined) this.#dueIn(auditPeriodMs(published, leaseTtlSeconds, random));
  }

  /** Whether the lease may have keys that this process has deleted. */
  get wantsSweep(): boolean {
    return this.#sweepsOwed > 0;
  }

  swept(): void {
    this.#sweepsOwed--;
  }

  /**
   * A call has failed. It may take effect later, or the cluster may have been restored from a
   * snapshot. So the next audit comes within a lease TTL.
   */
  hasten(): void {
    const { clock, leaseTtlSeconds, random } = this.#options;
    this.#sweepsOwed = sweepsAfterTrouble;
    const delayMs = promptAuditMs(leaseTtlSeconds) * (0.5 + random.next() / 2);
    if (clock.monotonicMs() + delayMs < this.#dueAtMs) this.#dueIn(delayMs);
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#dueAtMs = Number.POSITIVE_INFINITY;
  }

  close(): void {
    this.#isClosed = true;
    this.cancel();
  }

  #dueIn(delayMs: number): void {
    const { clock, onDue } = this.#options;
    if (this.#isClosed) return;
    this.#timer?.cancel();
    this.#dueAtMs = clock.monotonicMs() + delayMs;
    this.#timer = clock.after(delayMs, () => {
      this.cancel();
      onDue();
    });
  }
}
