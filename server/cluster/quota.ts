// The space quota (etcd --quota-backend-bytes). It limits the logical size: what keys, their
// history and leases take after the last compaction, which all members count alike. A member that
// would exceed its quota rejects the write and raises its NOSPACE alarm through the log. While any
// member's alarm is raised, apply rejects commands that need space, on all members. Deletes,
// revocations and compactions are never rejected.
//
// A member may lag behind the others: an alarm may have been disarmed, or a compaction applied,
// through another member before this one has applied it. So before it rejects a write, it catches
// up with a linearized read.
//
// Unlike etcd's, an alarm that a member raised by itself also clears by itself, once the size has
// fallen below the low-water mark. That mark is a tenth below the quota, so that the alarm does not
// come and go with each write. An alarm that an operator raised stays until it is disarmed.

import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { AlarmRequestAlarmAction, AlarmType } from '../../common/wire/api/generated/messages.ts';
import type { Alarms } from './alarms.ts';

/**
 * How often the size is checked without a write on this member, because other members' writes count
 * too.
 */
const tendEveryMs = 1_000;
/** Share of the quota below which the alarm is cleared. */
export const lowWaterShare = 0.9;

export interface QuotaOptions {
  /** Undefined means no quota. */
  readonly bytesMax: number | undefined;
  /** Logical size of the applied state. */
  readonly usedBytes: () => number;
  /** Size of this member's commands in progress: the check assumes that they all need space. */
  readonly pendingBytes: () => number;
  readonly memberId: bigint;
  readonly alarms: Alarms;
  readonly clock: Clock;
  readonly log: Logger;
  /** Completes once everything is applied here that any member had acknowledged before the call. */
  readonly linearize: () => MaybePromise<void>;
  /** Proposes to raise or clear this member's alarm. */
  readonly propose: (action: number) => Promise<unknown>;
}

export class Quota {
  readonly #options: QuotaOptions;
  readonly #timer: Timer;
  /** The current proposal to raise or clear the alarm; never rejects. */
  #proposing: Promise<void> | undefined;

  constructor(options: QuotaOptions) {
    this.#options = options;
    this.#timer = options.clock.every(tendEveryMs, () => this.#tend());
  }

  get usedBytes(): number {
    return this.#options.usedBytes();
  }

  /**
   * Runs `write`, which needs `cost` bytes, if there is room. Otherwise it fails with `noSpace`
   * after the alarm has been raised, as in etcd: the rejected client then finds it in the list of
   * alarms.
   */
  admit<T>(cost: number, write: () => Promise<T>): Promise<T> {
    return this.#refuses(cost) ? this.#admitCaughtUp(cost, write) : write();
  }

  async #admitCaughtUp<T>(cost: number, write: () => Promise<T>): Promise<T> {
    await this.#options.linearize();
    if (!this.#refuses(cost)) return write();
    if (!this.#options.alarms.noSpace) {
      this.#raise();
      await this.#proposing;
    }
    throw apiError('noSpace');
  }

  #refuses(cost: number): boolean {
    const { alarms, bytesMax, usedBytes, pendingBytes } = this.#options;
    return alarms.noSpace || (bytesMax !== undefined && usedBytes() + pendingBytes() + cost > bytesMax);
  }

  stop(): void {
    this.#timer.cancel();
  }

  /** Raises or clears this member's alarm, depending on its size. */
  #tend(): void {
    const { bytesMax, usedBytes, memberId, alarms, log } = this.#options;
    const used = usedBytes();
    if (bytesMax !== undefined && used > bytesMax) {
      this.#raise();
      return;
    }
    const reason = alarms.reason(memberId, AlarmType.NOSPACE);
    if (reason !== 'quota' || (bytesMax !== undefined && used >= bytesMax * lowWaterShare)) return;
    log.info('space is available again: clearing the NOSPACE alarm', {
      usedBytes: used,
      quotaBytes: bytesMax ?? 'none',
    });
    this.#propose(AlarmRequestAlarmAction.DEACTIVATE);
  }

  #raise(): void {
    const { bytesMax, usedBytes, memberId, alarms, log } = this.#options;
    if (this.#proposing !== undefined || alarms.reason(memberId, AlarmType.NOSPACE) !== undefined) return;
    log.warn('the space quota is exceeded: raising the NOSPACE alarm', {
      usedBytes: usedBytes(),
      quotaBytes: bytesMax!,
    });
    this.#propose(AlarmRequestAlarmAction.ACTIVATE);
  }

  #propose(action: number): void {
    if (this.#proposing !== undefined) return;
    this.#proposing = this.#options
      .propose(action)
      .catch((error: Error) => {
        this.#options.log.warn('could not raise or clear the NOSPACE alarm yet', { error: error.message });
      })
      .then(() => {
        this.#proposing = undefined;
      });
  }
}
