// The state of a leader, from its election until it steps down: replication, read rounds, a
// leadership transfer in progress, and which proposals it accepts. Each term gets a new instance,
// so no state of an earlier term can remain.

import { assert } from '../../common/runtime/assert.ts';
import type { Entry, EntryKind, Position } from './entry.ts';
import type { AppendAccepted, AppendRejected } from './message.ts';
import type { Progress } from './progress.ts';
import { quorumSize } from './quorum.ts';
import type { RaftLog } from './raft-log.ts';
import { type PendingRead, ReadRounds } from './read-index.ts';
import { Replication, type ReplicationOptions } from './replication.ts';
import { Transfer } from './transfer.ts';
import type { ProposalRefusal, TransferRefusal } from './types.ts';

const emptyData = Buffer.alloc(0);

export interface LeadershipOptions extends ReplicationOptions {
  /** Called when one of the leader's own reads is confirmed. */
  readonly onRead: (context: bigint, index: number) => void;
}

export class Leadership {
  readonly replication: Replication;
  readonly #options: LeadershipOptions;
  readonly #log: RaftLog;
  readonly #reads: ReadRounds;
  readonly #transfer: Transfer;
  /**
   * Index of this term's own no-op. No read is confirmed before it is committed (thesis 6.4,
   * 3.6.2).
   */
  readonly #termStartIndex: number;
  /** No membership change is accepted until everything up to this index is applied. */
  #pendingMembershipIndex: number;

  constructor(options: LeadershipOptions) {
    this.#options = options;
    this.#log = options.log;
    this.replication = new Replication(options);
    this.#reads = new ReadRounds(options.limits.readsMax);
    this.#transfer = new Transfer(options.electionTicks);
    // Any inherited entry may be a membership change; we need not know which (etcd-io/raft
    // becomeLeader).
    this.#pendingMembershipIndex = this.#log.lastIndex;
    this.#termStartIndex = this.#append('normal', emptyData).index;
    this.replication.advanceCommit();
  }

  /** The member that leadership is being transferred to; 0n if none. */
  get transferTarget(): bigint {
    return this.#transfer.target;
  }

  private get hasCommittedInTerm(): boolean {
    return this.#log.commitIndex >= this.#termStartIndex;
  }

  /**
   * Sends a heartbeat each tick. Returns false if no majority has answered for an election timeout
   * (thesis 6.2).
   */
  tick(isPatient: boolean, graceTicks = 0): boolean {
    this.#transfer.tick();
    if (!isPatient && !this.replication.tick(graceTicks)) return false;
    this.replication.sendHeartbeats(this.#reads.newest);
    this.#urgeTarget();
    return true;
  }

  /** Why an entry would be refused now; undefined if it would be accepted. */
  refusal(bytes: number, kind: EntryKind): ProposalRefusal | undefined {
    if (this.#transfer.target !== 0n) return 'transferring';
    if (kind === 'membership' && this.membershipPending) return 'membershipPending';
    const { uncommittedBytes } = this.#log;
    // An entry of any size is accepted if it would be the only uncommitted one; an empty entry
    // costs nothing.
    if (bytes > 0 && uncommittedBytes > 0 && uncommittedBytes + bytes > this.#options.limits.uncommittedBytesMax) {
      return 'tooMuchUncommitted';
    }
    return undefined;
  }

  /**
   * Allows one change at a time, and none before this term has committed an entry. Otherwise two
   * leaders could each change a configuration that the other does not know about, resulting in two
   * configurations with disjoint majorities (Ongaro, raft-dev, 2015-07-10).
   */
  private get membershipPending(): boolean {
    return !this.hasCommittedInTerm || this.#pendingMembershipIndex > this.#log.appliedIndex;
  }

  propose(data: Buffer, kind: EntryKind): Position {
    const { index, term } = this.#append(kind, data);
    if (kind === 'membership') this.#pendingMembershipIndex = index;
    return { index, term };
  }

  #append(kind: EntryKind, data: Buffer): Entry {
    const entry = this.#log.append(this.#options.term, kind, data);
    this.replication.entriesAppended();
    return entry;
  }

  get hasRoomForRead(): boolean {
    return this.#reads.hasRoom;
  }

  /**
   * Reads wait for this term's first commit: before it, the commit index may be behind that of
   * earlier leaders.
   */
  addRead(read: PendingRead): void {
    assert(this.#reads.hasRoom, 'a read was added although there is no room for it');
    this.#reads.add(read);
  }

  /**
   * Answers the read of a voter without a round, if that voter and the leader are a majority. Its request shows
   * what its answer to a heartbeat would: it was still in this term after the read had begun. The thesis (6.4)
   * always has a round.
   */
  answersAtOnce({ context, from }: PendingRead): boolean {
    const { members, outbox } = this.#options;
    if (!this.hasCommittedInTerm || !members.isVoter(from) || quorumSize(members.voters.size) > 2) return false;
    outbox.send(from, { kind: 'readAnswer', context, index: this.#log.commitIndex });
    return true;
  }

  get hasWork(): boolean {
    return this.replication.isDue || (this.#reads.hasWaiting && this.hasCommittedInTerm);
  }

  /** Sends what is due. Reads that arrived since the last flush share a round. */
  flush(): void {
    if (this.#reads.hasWaiting && this.hasCommittedInTerm) {
      this.replication.sendHeartbeats(this.#reads.openRound(this.#log.commitIndex));
      this.#confirmReads();
    }
    if (this.replication.isDue) this.replication.flush();
  }

  /** A write of this member is durable: count its own copy, and send what was waiting for it. */
  stored(): void {
    this.replication.advanceCommit();
    this.replication.reportCommit();
  }

  appendAccepted(progress: Progress, { index }: AppendAccepted): void {
    progress.silentTicks = 0;
    this.replication.accepted(progress, index);
    if (progress.id === this.#transfer.target) this.#urgeTarget();
  }

  appendRejected(progress: Progress, message: AppendRejected): void {
    progress.silentTicks = 0;
    this.replication.rejected(progress, message);
  }

  heartbeatAnswered(progress: Progress, round: number): void {
    progress.silentTicks = 0;
    this.replication.heartbeatAnswered(progress);
    if (round <= progress.ackedRound) return;
    progress.ackedRound = round;
    this.#confirmReads();
  }

  #confirmReads(): void {
    const { id, members, outbox, onRead } = this.#options;
    const acked = (voter: bigint): number =>
      voter === id ? this.#reads.newest : (this.replication.progressOf(voter)?.ackedRound ?? 0);
    for (const { index, reads } of this.#reads.takeConfirmed(members.voters, acked)) {
      for (const { from, context } of reads) {
        if (from === id) onRead(context, index);
        else outbox.send(from, { kind: 'readAnswer', context, index });
      }
    }
  }

  /**
   * Call this when the configuration in `members` has changed; this member must be a voter in it.
   */
  membersChanged(): void {
    assert(this.#options.members.isVoter(this.#options.id), 'a leader that is not a voter must step down');
    if (!this.#options.members.isVoter(this.#transfer.target)) this.#transfer.abort();
    this.replication.membersChanged();
    this.replication.advanceCommit();
    this.#confirmReads();
  }

  /**
   * The target must be an active voter that is at most one full window behind, because proposals
   * stop meanwhile.
   */
  startTransfer(target: bigint): TransferRefusal | undefined {
    const { id, members, limits } = this.#options;
    if (target === id) return 'alreadyLeader';
    if (!members.isVoter(target)) return 'notVoter';
    if (this.#transfer.target === target) return undefined;
    if (this.#transfer.target !== 0n) return 'transferring';
    const progress = this.replication.progressOf(target)!;
    if (!this.replication.isActive(target) || progress.state !== 'replicate') return 'notCaughtUp';
    if (this.#log.bytesAfter(progress.matchIndex) > limits.inflightBytesMax) return 'notCaughtUp';
    this.#transfer.start(target);
    this.#urgeTarget();
    return undefined;
  }

  /**
   * Repeated on every tick and answer: the message may get lost, or reach the target while it is
   * still applying entries.
   */
  #urgeTarget(): void {
    const { target } = this.#transfer;
    if (target === 0n || this.replication.progressOf(target)?.matchIndex !== this.#log.lastIndex) return;
    this.#options.outbox.send(target, { kind: 'timeoutNow' });
  }

  /**
   * Asks the active voter with the longest log to campaign now, if its disk has entries that the own
   * one lacks. Unlike a transfer, this does not wait for it: if it fails, an ordinary election follows.
   */
  urgeSuccessor(): void {
    const { members, outbox } = this.#options;
    const voters = [...this.replication.all].filter(({ id }) => members.isVoter(id) && this.replication.isActive(id));
    const [successor] = voters.sort((a, b) => b.matchIndex - a.matchIndex);
    if (successor !== undefined && successor.matchIndex > this.#log.stableIndex)
      outbox.send(successor.id, { kind: 'timeoutNow' });
  }

  /**
   * How many entries `member` lacks; undefined for a non-member. For this member: how many are not
   * durable yet.
   */
  lag(member: bigint): number | undefined {
    const matched =
      member === this.#options.id ? this.#log.stableIndex : this.replication.progressOf(member)?.matchIndex;
    return matched === undefined ? undefined : this.#log.lastIndex - matched;
  }
}
