// The consensus core: a synchronous state machine in the style of etcd-raft. Ticks, messages and
// requests go in, `ready` comes out; no I/O, no promises, no clock. PreVote and CheckQuorum are
// always on, and always together: either one alone can stop a cluster for good (thesis 9.6;
// decentralizedthoughts.github.io/2020-12-12-raft-liveness-full-omission). Reads never rely on
// leases, so no clock or pause can make them stale.
//
// This file has the calls and the order of effects; roles are in member-state.ts, messages in
// step.ts, the leader's work in leadership.ts.

import type { Random } from '../../common/runtime/random.ts';
import type { Entry, EntryKind, Position } from './entry.ts';
import type { Leadership } from './leadership.ts';
import { MemberState } from './member-state.ts';
import { Members } from './membership.ts';
import type { Message } from './message.ts';
import type { Progress, ProgressState } from './progress.ts';
import { RaftLog } from './raft-log.ts';
import { step } from './step.ts';
import {
  defaultLimits,
  type HardState,
  type ProposalRefusal,
  type RaftLimits,
  type Ready,
  type RestoreResult,
  type Role,
  type TransferRefusal,
} from './types.ts';

export interface RaftOptions {
  readonly id: bigint;
  readonly voters: readonly bigint[];
  readonly learners?: readonly bigint[];
  /**
   * Ticks without a leader before a follower campaigns; each timeout is drawn from [n, 2n) (thesis
   * 3.4). At least 2.
   */
  readonly electionTicks: number;
  /** Must not repeat its numbers after a restart: the contexts of reads are drawn from it. */
  readonly random: Random;
  readonly hardState: HardState;
  /** The entry before the first of `entries`. */
  readonly base: Position;
  /** The entries in the write-ahead log, all durable. */
  readonly entries: readonly Entry[];
  /** The state machine contains everything up to this index. */
  readonly applied: number;
  readonly limits?: Partial<RaftLimits>;
}

/** How far another member's log is, as known to the leader. */
export interface MemberStatus {
  readonly id: bigint;
  readonly matchIndex: number;
  readonly nextIndex: number;
  readonly state: ProgressState;
  /** It answered within the last election timeout. */
  readonly active: boolean;
}

export class Raft {
  readonly id: bigint;
  readonly log: RaftLog;
  readonly #electionTicks: number;
  readonly #limits: RaftLimits;
  private readonly members: Members;
  readonly #state: MemberState;
  #lastHardState: HardState;
  #ticks = 0;

  constructor(options: RaftOptions) {
    const { id, hardState, electionTicks, random } = options;
    this.id = id;
    this.#electionTicks = electionTicks;
    this.#limits = { ...defaultLimits, ...options.limits };
    this.members = new Members(options.voters, options.learners ?? []);
    this.log = new RaftLog(options.base, options.entries, hardState.commit, options.applied);
    const { log } = this;
    const limits = this.#limits;
    const members = this.members;
    this.#state = new MemberState({ id, members, log, hardState, electionTicks, random, limits });
    // Everything that is applied is committed, and will be known to be after a restart.
    this.#lastHardState = { ...hardState, commit: this.log.commitIndex };
  }

  get role(): Role {
    return this.#state.role;
  }

  get currentTerm(): number {
    return this.#state.term;
  }

  /** The member voted for in the current term; 0n if none. */
  get vote(): bigint {
    return this.#state.vote;
  }

  /** The leader of the current term, as far as this member knows; 0n if none. */
  get leader(): bigint {
    return this.#state.leader;
  }

  /** The member that this leader is transferring leadership to; 0n if none. */
  get transferTarget(): bigint {
    return this.#leadership?.transferTarget ?? 0n;
  }

  get voters(): ReadonlySet<bigint> {
    return this.members.voters;
  }

  get isOnlyVoter(): boolean {
    return this.members.voters.size === 1 && this.members.isVoter(this.id);
  }

  get learners(): ReadonlySet<bigint> {
    return this.members.learners;
  }

  /** The current hard state; `ready` and `persisted` track which part of it is durable. */
  get hardState(): HardState {
    return { term: this.#state.term, vote: this.#state.vote, commit: this.log.commitIndex };
  }

  get #leadership(): Leadership | null {
    return this.#state.leadership;
  }

  /**
   * Changes the configuration. Call this after applying a `membership` entry and before applying
   * the next entry. A leader that is no longer a voter steps down (thesis 4.2.2): it would keep
   * sending heartbeats but could not commit anything. While a snapshot is being installed, entries
   * handed out earlier may still be applied. Their configurations are older than the one given to
   * `restore` and must not replace it.
   */
  setMembers(voters: readonly bigint[], learners: readonly bigint[]): void {
    if (this.log.isRestoring) return;
    this.members.change(voters, learners);
    if (!this.members.isVoter(this.id) && this.#state.role !== 'follower')
      this.#state.becomeFollower(this.#state.term, 0n);
    this.#leadership?.membersChanged();
  }

  /** This member leads only because of the `graceTicks` of `tick`. */
  get lacksMajority(): boolean {
    return this.#leadership?.replication.lacksMajority === true;
  }

  /** The leader that clients are told of. A leader that lacks its majority names none. */
  get workingLeader(): bigint {
    return this.lacksMajority ? 0n : this.leader;
  }

  /**
   * Call this once per heartbeat interval. `isPatient`: the silence of others means nothing now.
   * A leader waits for a silent majority for `graceTicks` more than an election timeout.
   */
  tick(isPatient = false, graceTicks = 0): void {
    this.#ticks++;
    const { leader, outbox, ownReads } = this.#state;
    for (const context of ownReads.takeOverdue(this.#ticks, this.#ticks + this.#electionTicks))
      outbox.send(leader, { kind: 'readRequest', context });
    if (this.#leadership !== null) {
      if (!this.#leadership.tick(isPatient, graceTicks)) this.#state.becomeFollower(this.#state.term, 0n);
      return;
    }
    if (isPatient) return;
    this.#state.timer.tick();
    if (this.#state.timer.isOver) this.campaign();
  }

  /** Handles a message from another member. */
  step(message: Message): void {
    step(this.#state, message);
  }

  /**
   * Starts an election (with a pre-vote). Returns false for a leader, for non-voters, and while a
   * committed membership change has not been applied.
   */
  campaign(): boolean {
    if (this.#leadership !== null || !this.#state.isElectable) return false;
    this.#state.becomePreCandidate();
    return true;
  }

  /**
   * Gives up leadership. For a driver whose own disk has stalled for longer than an election
   * timeout: another member may be able to write (etcd-io/etcd#13527, #15247). A voter that has shown
   * that is asked to campaign at once.
   */
  stepDown(): void {
    if (this.#leadership === null) return;
    this.#leadership.urgeSuccessor();
    this.#state.becomeFollower(this.#state.term, 0n);
  }

  /**
   * Why `propose` would return null now; undefined if it would succeed. `bytes` is the entry's data
   * size.
   */
  refusal(bytes: number, kind: EntryKind = 'normal'): ProposalRefusal | undefined {
    return this.#leadership === null ? 'notLeader' : this.#leadership.refusal(bytes, kind);
  }

  /**
   * Appends an entry. Returns its position, or null if it is refused (see `refusal`). It is
   * committed when `ready().committed` returns it with the same term; an entry with another term at
   * that index means that it was lost.
   */
  propose(data: Buffer, kind: EntryKind = 'normal'): Position | null {
    return this.refusal(data.length, kind) === undefined ? this.#leadership!.propose(data, kind) : null;
  }

  /**
   * Requests a linearizable read (ReadIndex, thesis 6.4). Each attempt needs a new `id`. The answer
   * arrives in `ready().reads`, or the id in `lostReads`. A follower asks its leader. Returns false
   * if there is no leader to ask, or too many reads are waiting.
   */
  requestRead(id: number): boolean {
    const { ownReads, outbox, leader } = this.#state;
    if (ownReads.size >= this.#limits.readsMax) return false;
    if (this.#leadership !== null) {
      if (!this.#leadership.hasRoomForRead) return false;
      this.#leadership.addRead({ from: this.id, context: ownReads.add(id, Number.POSITIVE_INFINITY) });
      return true;
    }
    if (leader === 0n) return false;
    outbox.send(leader, { kind: 'readRequest', context: ownReads.add(id, this.#ticks + this.#electionTicks) });
    return true;
  }

  /**
   * Transfers leadership to a voter that has caught up. Undefined means that the transfer has
   * started; it ends within an election timeout.
   */
  transferLeadership(target: bigint): TransferRefusal | undefined {
    return this.#leadership === null ? 'notLeader' : this.#leadership.startTransfer(target);
  }

  /**
   * On the leader: how many entries a member lacks (a learner can be promoted when it lacks few).
   * Undefined on other members.
   */
  lag(member: bigint): number | undefined {
    return this.#leadership?.lag(member);
  }

  /** On the leader: the status of the other members. Empty on other members. */
  memberStatus(): MemberStatus[] {
    const replication = this.#leadership?.replication;
    if (replication === undefined) return [];
    return Array.from(replication.all, ({ id, matchIndex, nextIndex, state }) => {
      return { id, matchIndex, nextIndex, state, active: replication.isActive(id) };
    });
  }

  /** The connection to a member broke: recent messages may be lost. */
  unreachable(member: bigint): void {
    this.#progressOf(member)?.unreachable();
  }

  /**
   * A member's connection to this one broke. If that member is the leader, an election will start
   * soon. It begins with a pre-vote, which members that still hear from the leader do not answer,
   * so a broken connection alone does not replace a leader.
   */
  disconnected(member: bigint): void {
    if (member === this.#state.leader && member !== this.id) this.#state.timer.hurry();
  }

  /**
   * A member has connected to this one. If there were a leader, it would be heard from within a
   * heartbeat, so a member that knows of none need not wait for its whole election timeout. When a
   * cluster starts, that saves a second without service (etcd's --initial-election-tick-advance).
   */
  connected(member: bigint): void {
    const { leader, timer } = this.#state;
    if (leader === 0n && timer.isFresh && this.members.isVoter(member)) timer.hurry();
  }

  /**
   * The member has passed a snapshot up to `index`, requested by a `snapshot` message, to its
   * `restore`.
   */
  snapshotSent(member: bigint, index: number): void {
    this.#progressOf(member)?.snapshotSent(index);
  }

  /** The snapshot requested by a `snapshot` message did not arrive. */
  snapshotFailed(member: bigint): void {
    this.#progressOf(member)?.snapshotFailed();
  }

  #progressOf(member: bigint): Progress | undefined {
    return this.#leadership?.replication.progressOf(member);
  }

  /**
   * Offers a snapshot of another member's state machine, which must be complete and durable here.
   * If the result is `restored`, the next Ready has it in `snapshot`, and nothing else is committed
   * here before that position. Otherwise it may be deleted.
   */
  restore(position: Position, voters: readonly bigint[], learners: readonly bigint[]): RestoreResult {
    const { log } = this;
    const state = this.#state;
    if (position.index <= log.commitIndex) return 'stale';
    if (log.termAt(position.index) === position.term) {
      // Log matching: everything before it is held too. This is cheaper and keeps the entries after
      // it (thesis 5.2 end).
      log.commitTo(position.index);
      return 'forwarded';
    }
    if (!voters.includes(this.id) && !learners.includes(this.id)) return 'notMember';
    if (state.role !== 'follower') state.becomeFollower(state.term, 0n);
    log.restore(position);
    this.members.change(voters, learners);
    if (state.leader !== 0n)
      state.outbox.sendAfterPersist(state.leader, { kind: 'appendAccepted', index: position.index });
    return 'restored';
  }

  get hasReady(): boolean {
    const { log } = this;
    const state = this.#state;
    const leadership = this.#leadership;
    const wants = log.hasUnoffered || log.hasCommitted || this.#hardStateDue;
    return wants || !state.outbox.isEmpty || state.ownReads.hasResults || leadership?.hasWork === true;
  }

  ready(): Ready {
    this.#leadership?.flush();
    const { snapshot, entries } = this.log.takeUnoffered();
    const writes = this.#hardStateDue || entries.length > 0 || snapshot !== undefined;
    const hardState = writes ? this.hardState : undefined;
    if (hardState !== undefined) {
      this.#lastHardState = hardState;
      this.log.writeStarted(endOf(entries) ?? snapshot);
    }
    const { messages, messagesAfterPersist } = this.#state.outbox.take();
    const { reads, lostReads } = this.#state.ownReads.take();
    const committed = this.log.takeCommitted();
    return { hardState, snapshot, entries, messages, messagesAfterPersist, committed, reads, lostReads };
  }

  /**
   * Reports that what a Ready asked to persist is durable: its hard state, and the log up to
   * `last`, which is the last of its entries or else its snapshot (undefined if it had neither).
   * Call this once for each such Ready, in order; for others it does nothing. Only now do the
   * member's own votes and appends count (etcd-io/etcd#14370).
   */
  persisted(hardState: HardState | undefined, last: Position | undefined): void {
    if (hardState === undefined) return;
    this.log.writeFinished(last);
    this.log.commitStored(hardState.commit);
    if (hardState.vote === this.id) this.#state.answerToBallot('candidate', hardState.term, this.id, true);
    this.#leadership?.stored();
  }

  /** The state machine contains everything up to `index`. */
  applied(index: number): void {
    this.log.appliedTo(index);
  }

  /**
   * A commit index alone is not worth a disk write: it is written with the next entries and can be
   * determined again without that. A membership change is the exception. The removed member may be
   * gone for good, and a restarted member that has forgotten the commit would wait for its vote
   * (doc.go of etcd-io/raft, on clusters of two).
   */
  get #hardStateDue(): boolean {
    const { term, vote, commit } = this.#lastHardState;
    return this.#state.term !== term || this.#state.vote !== vote || this.log.committedMembershipIndex > commit;
  }
}

/** The position of the last of `entries`. */
function endOf(entries: readonly Entry[]): Position | undefined {
  const last = entries[entries.length - 1];
  return last === undefined ? undefined : { index: last.index, term: last.term };
}
