// When the next audit is due, and whether it also looks for stray keys. registrar.ts runs it, as
// part of a pass.

import type { TaskEnvironment } from '../../common/runtime/task.ts';
import { Task } from '../../common/runtime/task.ts';
import { auditPeriodMs, promptAuditMs } from './audit.ts';
import type { Publications } from './reconcile.ts';

/** A write that was given up may still be on its way during the first of these audits. */
const sweepsAfterTrouble = 3;

export interface AuditScheduleOptions extends TaskEnvironment {
  readonly leaseTtlSeconds: number;
  readonly onDue: () => void;
}

export class AuditSchedule {
  readonly #options: AuditScheduleOptions;
  readonly #task: Task;
  #sweepsOwed = 0;

  constructor(options: AuditScheduleOptions) {
    this.#options = options;
    this.#task = new Task(options, { name: 'start an audit', run: async () => options.onDue() });
  }

  /** Does nothing if an audit is scheduled, unless the period may have become shorter. */
  plan(published: Publications, isShorter = false): void {
    const { leaseTtlSeconds, random } = this.#options;
    if (this.#task.isIdle || isShorter) this.#task.want(auditPeriodMs(published, leaseTtlSeconds, random));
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
    const { leaseTtlSeconds, random } = this.#options;
    this.#sweepsOwed = sweepsAfterTrouble;
    this.#task.want(promptAuditMs(leaseTtlSeconds) * (0.5 + random.next() / 2));
  }

  close(): void {
    void this.#task.stop();
  }
}
