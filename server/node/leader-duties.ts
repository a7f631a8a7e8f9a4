// Everything that only the leader does, besides replicating the log: it ends leases, compacts
// history and compares the members' data. What it decides goes through the log.

import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { AlarmRequestAlarmAction, AlarmType } from '../../common/wire/api/generated/messages.ts';
import { CorruptionCheck, hashQuestionName } from '../cluster/corruption-check.ts';
import { emptyCommand } from '../commands/empty-command.ts';
import type { Command } from '../commands/generated/commands.ts';
import { LeaseClock } from '../lease/lease-clock.ts';
import { LeaseExpiry } from '../lease/lease-expiry.ts';
import { AutoCompactor } from '../mvcc/auto-compactor.ts';
import type { Raft } from '../raft/raft.ts';
import type { Replica } from '../replica/replica.ts';
import type { NodeSettings } from './core-node-options.ts';
import type { State } from './state.ts';

/** A member tells its leader with this that it reads its clients late. */
export const lateInputName = 'lateInput';
const lateInput = { waitedMsMin: 1_000, toldEveryMs: 500 } as const;

export interface LeaderDutiesOptions {
  readonly settings: Pick<NodeSettings, 'autoCompaction' | 'corruptCheckMs'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly state: Pick<State, 'store' | 'lessor' | 'membership'>;
  readonly raft: Raft;
  /** A function, because the replica in turn needs the leases. */
  readonly replica: () => Replica;
}

export class LeaderDuties {
  /** Answers questions about leases. */
  readonly leases: LeaseExpiry;
  readonly leaseClock: LeaseClock;
  readonly #options: LeaderDutiesOptions;
  readonly #autoCompactor: AutoCompactor;
  readonly #corruptionCheck: CorruptionCheck;
  #lateInputAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: LeaderDutiesOptions) {
    this.#options = options;
    const { settings, clock, log, state, raft, replica } = options;
    const { store, lessor, membership } = state;
    const isLeading = (): boolean => replica().isLeading;
    const propose = (command: Partial<Command>): Promise<object> => replica().propose({ ...emptyCommand, ...command });
    this.leaseClock = new LeaseClock(clock);
    this.leases = new LeaseExpiry({ lessor, clock: this.leaseClock, log, term: () => raft.currentTerm, propose });
    this.#autoCompactor = new AutoCompactor({
      policy: settings.autoCompaction,
      clock,
      log,
      currentRevision: () => store.currentRevision,
      compactRevision: () => store.compactRevision,
      isLeading,
      compact: (revision) => propose({ compact: { revision } }),
    });
    this.#corruptionCheck = new CorruptionCheck({
      everyMs: settings.corruptCheckMs,
      memberId: raft.id,
      store,
      clock,
      log,
      others: () => membership.members.map(({ id }) => id).filter((id) => id !== raft.id),
      isLeading,
      ask: (member, question, longerMs) => replica().askMember(member, hashQuestionName, question, longerMs),
      raiseAlarm: (memberId) => {
        const { ACTIVATE: action } = AlarmRequestAlarmAction;
        return propose({ alarm: { action, memberId, alarm: AlarmType.CORRUPT, byQuota: false, fullAtBytes: 0 } });
      },
    });
  }

  /** This member has become the leader and has applied the first entry of its term. */
  begin(): void {
    const { state, log, raft } = this.#options;
    state.lessor.promote(this.leaseClock.monotonicMs());
    this.#corruptionCheck.start();
    log.info('became leader', { term: raft.currentTerm });
  }

  /** This member has lost leadership. */
  end(): void {
    const { state, log, raft } = this.#options;
    log.info('lost leadership', { term: raft.currentTerm });
    state.lessor.demote();
    this.#corruptionCheck.stop();
  }

  /** Ends expired leases. Call this a few times a second; it does nothing on a follower. */
  work(): void {
    const { isLeading, readProgress } = this.#options.replica();
    if (this.#options.raft.lacksMajority) this.leaseClock.cutOff();
    this.leaseClock.look(isLeading ? readProgress.waitedMs : 0, readProgress.roundsOver);
    if (isLeading) this.leases.work();
  }

  /** On any member: input of a client has waited for its turn, and the renewal of a lease may be behind it. */
  inputWaited(waitedMs: number): void {
    const { clock, raft, replica } = this.#options;
    if (waitedMs < lateInput.waitedMsMin || clock.monotonicMs() < this.#lateInputAtMs + lateInput.toldEveryMs) return;
    this.#lateInputAtMs = clock.monotonicMs();
    if (raft.role === 'leader' || raft.leader === 0n) this.leaseClock.slowDown();
    else
      replica()
        .askMember(raft.leader, lateInputName, Buffer.alloc(0))
        .catch(() => {}); // if it is lost, the next one follows in a moment
  }

  stop(): void {
    this.#autoCompactor.stop();
    this.#corruptionCheck.stop();
  }
}
