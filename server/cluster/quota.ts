// The space quota (etcd --quota-backend-bytes). It limits the logical size: what keys, their
// history and leases take after the last compaction, which all members count alike. A member that
// would exceed its quota refuses the write and raises its NOSPACE alarm through the log. While any
// member's alarm is raised, all members refuse writes that need space, except those that fit into
// the reserve of discovery (reserve.ts). DESIGN.md has the rules.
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
import { entryVersionRecords, plainVersionRecords } from '../../registry/records/kv/history-records.ts';
import type { AlarmCommand } from '../commands/generated/commands.ts';
import type { Alarms } from './alarms.ts';
import type { Claim, Reserve } from './reserve.ts';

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
  readonly reserve: Pick<Reserve, 'take'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** Completes once everything is applied here that any member had acknowledged before the call. */
  readonly linearize: () => MaybePromise<void>;
  readonly propose: (command: AlarmCommand) => Promise<unknown>;
}

export class Quota {
  readonly #options: QuotaOptions;
  readonly #timer: Timer;
  /** The current proposal to raise or clear an alarm; never rejects. */
  #proposing: Promise<void> | undefined;

  constructor(options: QuotaOptions) {
    this.#options = options;
    this.#timer = options.clock.every(tendEveryMs, () => this.#tend());
  }

  get usedBytes(): number {
    return this.#options.usedBytes();
  }

  /** Whether any client may write `cost` bytes. */
  hasRoom(cost: number): boolean {
    const { alarms, bytesMax, usedBytes, pendingBytes } = this.#options;
    return !alarms.noSpace && (bytesMax === undefined || usedBytes() + pendingBytes() + cost <= bytesMax);
  }

  /**
   * Runs `write`, which needs `cost` bytes, if there is room, or if the reserve has room for its
   * claim. Otherwise it fails with `noSpace` after the alarm has been raised, as in etcd: the
   * rejected client then finds it in the list of alarms.
   */
  admit<T>(cost: number, write: () => Promise<T>, claim?: Claim): Promise<T> {
    return this.#admits(cost, claim) ? write() : this.#admitCaughtUp(cost, write, claim);
  }

  async #admitCaughtUp<T>(cost: number, write: () => Promise<T>, claim: Claim | undefined): Promise<T> {
    await this.#options.linearize();
    if (this.#admits(cost, claim)) return write();
    if (!this.#options.alarms.noSpace && !hasCopies(claim)) {
      this.#raise();
      await this.#proposing;
    }
    throw apiError('noSpace');
  }

  #admits(cost: number, claim: Claim | undefined): boolean {
    const { alarms, reserve } = this.#options;
    return this.hasRoom(cost) || (claim !== undefined && !alarms.stopsAllWrites && reserve.take(claim, cost));
  }

  stop(): void {
    this.#timer.cancel();
  }

  /** Raises or clears alarms, depending on the size. `Alarms.reason` explains the reasons. */
  #tend(): void {
    const { bytesMax = Number.POSITIVE_INFINITY, usedBytes, memberId, alarms } = this.#options;
    const used = usedBytes();
    const reason = alarms.reason(memberId, AlarmType.NOSPACE);
    if (used < bytesMax * lowWaterShare && (reason === 'quota' || reason === 'full')) this.#clear(memberId);
    else if (used > bytesMax || reason === 'quota') this.#raise();
    // The member that has raised an alarm may be down.
    for (const [member, quotaBytes] of alarms.fullMembers) {
      const hasRoomAgain = used < quotaBytes * lowWaterShare && alarms.reason(member, AlarmType.NOSPACE) === 'full';
      if (hasRoomAgain && member !== memberId) this.#clear(member);
    }
  }

  /** Also replaces an alarm that this member has raised as an older release, which has no reserve. */
  #raise(): void {
    const { bytesMax, usedBytes, memberId, alarms, log } = this.#options;
    const reason = alarms.reason(memberId, AlarmType.NOSPACE);
    if (this.#proposing !== undefined || reason === 'call' || reason === 'full') return;
    log.warn('the space quota is exceeded: raising the NOSPACE alarm; only service discovery can still write', {
      usedBytes: usedBytes(),
      quotaBytes: bytesMax!,
      advice: '"rollcall doctor" names the keys that take the room',
    });
    this.#propose(memberId, bytesMax!);
  }

  #clear(memberId: bigint): void {
    const { bytesMax, log, usedBytes } = this.#options;
    if (this.#proposing !== undefined) return;
    log.info('space is available again: clearing the NOSPACE alarm', {
      usedBytes: usedBytes(),
      quotaBytes: bytesMax ?? 'none',
    });
    this.#propose(memberId, 0);
  }

  /** Deactivates the member's alarm, and in the same command notes it as full at `fullAtBytes`, unless that is 0. */
  #propose(memberId: bigint, fullAtBytes: number): void {
    const { DEACTIVATE: action } = AlarmRequestAlarmAction;
    this.#proposing = this.#options
      .propose({ action, memberId, alarm: AlarmType.NOSPACE, byQuota: true, fullAtBytes })
      .catch((error: Error) => {
        this.#options.log.warn('could not raise or clear the NOSPACE alarm yet', { error: error.message });
      })
      .then(() => {
        this.#proposing = undefined;
      });
  }
}

/** The writer of earlier values repeats its change without them, which an alarm would refuse too. */
function hasCopies(claim: Claim | undefined): boolean {
  const isCopy = (key: string): boolean =>
    key.startsWith(entryVersionRecords.prefix) || key.startsWith(plainVersionRecords.prefix);
  return claim !== undefined && 'puts' in claim && claim.puts.some(({ key }) => isCopy(key.toString('latin1')));
}
