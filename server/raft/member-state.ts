// A member's state (term, vote, role, known leader) and the transitions between roles: thesis
// figure 3.3. step.ts and raft.ts decide when a transition happens and how messages are answered.
//
//   follower -> preCandidate -> candidate -> leader
//   every role -> follower, on a higher term or a message from the leader

import { assert } from '../../common/runtime/assert.ts';
import type { Random } from '../../common/runtime/random.ts';
import { Ballot, ElectionTimer } from './election.ts';
import { Leadership } from './leadership.ts';
import type { Members } from './membership.ts';
import { Outbox } from './message.ts';
import type { RaftLog } from './raft-log.ts';
import { OwnReads } from './read-index.ts';
import type { HardState, RaftLimits, Role } from './types.ts';

export interface MemberStateOptions {
  readonly id: bigint;
  readonly members: Members;
  readonly log: RaftLog;
  readonly hardState: HardState;
  readonly electionTicks: number;
  readonly random: Random;
  readonly limits: RaftLimits;
}

export class MemberState {
  readonly id: bigint;
  readonly members: Members;
  readonly log: RaftLog;
  readonly limits: RaftLimits;
  readonly outbox: Outbox;
  readonly timer: ElectionTimer;
  readonly ownReads: OwnReads;
  readonly #electionTicks: number;
  #currentTerm: number;
  private currentVote: bigint;
  #currentRole: Role = 'follower';
  #currentLeader = 0n;
  #ballot: Ballot | null = null;
  #currentLeadership: Leadership | null = null;

  constructor(options: MemberStateOptions) {
    this.id = options.id;
    this.members = options.members;
    this.log = options.log;
    this.limits = options.limits;
    this.#electionTicks = options.electionTicks;
    this.#currentTerm = options.hardState.term;
    this.currentVote = options.hardState.vote;
    this.outbox = new Outbox(options.id, () => this.#currentTerm);
    this.timer = new ElectionTimer(options.electionTicks, options.random);
    this.ownReads = new OwnReads(options.random.bits64());
  }

  get term(): number {
    return this.#currentTerm;
  }

  /** The member voted for in this term; 0n if none. */
  get vote(): bigint {
    return this.currentVote;
  }

  get role(): Role {
    return this.#currentRole;
  }

  /** The leader of the current term, as far as this member knows; 0n if none. */
  get leader(): bigint {
    return this.#currentLeader;
  }

  /** Set exactly while this member is the leader. */
  get leadership(): Leadership | null {
    return this.#currentLeadership;
  }

  /**
   * Whether this member may campaign. Learners and non-members may not, nor may a member that has
   * not applied a membership change that it knows to be committed.
   */
  get isElectable(): boolean {
    return this.members.isVoter(this.id) && !this.log.isRestoring && !this.log.hasUnappliedMembership;
  }

  /**
   * There was a leader less than an election timeout ago, so a member that wants an election now is
   * cut off or removed and would only be disruptive (thesis 4.2.3). A leader that lost its majority
   * finds out through its own check, not through this one.
   */
  get hasFreshLeader(): boolean {
    return this.#currentLeader === this.id || (this.#currentLeader !== 0n && this.timer.isFresh);
  }

  /**
   * Becomes a follower of `leader` (0n: unknown) in `term`. Within a term, the vote is kept:
   * forgetting it when stepping down would allow a second vote (microsoft/CCF#5891).
   */
  becomeFollower(term: number, leader: bigint): void {
    assert(term >= this.#currentTerm, `term falls from ${this.#currentTerm} to ${term}`);
    if (this.#currentRole === 'leader') this.timer.restart();
    if (term > this.#currentTerm) this.#enterTerm(term, 0n);
    this.#currentRole = 'follower';
    this.#ballot = null;
    this.#currentLeadership = null;
    this.#setLeader(leader);
    this.timer.redraw();
  }

  /**
   * Accepts `leader` as the leader of this term. Two leaders in one term would violate Raft's
   * safety, so this member halts.
   */
  followLeader(leader: bigint): void {
    assert(
      this.#currentRole !== 'leader',
      `${leader.toString(16)} leads in term ${this.#currentTerm}, and so does this member`,
    );
    const known = this.#currentLeader;
    assert(
      known === 0n || known === leader,
      `two leaders in term ${this.#currentTerm}: ${known.toString(16)}, ${leader.toString(16)}`,
    );
    if (this.#currentRole !== 'follower') this.becomeFollower(this.#currentTerm, leader);
    else this.#setLeader(leader);
    this.timer.restart();
  }

  /** Grants the vote in this term. The answer is sent only after the vote is durable. */
  voteFor(candidate: bigint): void {
    assert(this.currentVote === 0n || this.currentVote === candidate, `a second vote in term ${this.#currentTerm}`);
    this.currentVote = candidate;
    this.timer.restart();
  }

  /**
   * Asks the voters whether they would elect this member; no member's term or vote changes (thesis
   * 9.6). The requests wait for earlier writes, so a member whose disk hangs cannot win, and enter
   * one term after another in which it never asks for a vote.
   */
  becomePreCandidate(): void {
    assert(this.#currentRole !== 'leader', 'invalid transition: leader to pre-candidate');
    const candidateTerm = this.#currentTerm + 1;
    const { last, settled: commit } = this.log;
    this.#startBallot('preCandidate', candidateTerm);
    for (const voter of this.members.voters) {
      if (voter !== this.id) this.outbox.sendAfterPersist(voter, { kind: 'preVote', candidateTerm, last, commit });
    }
    this.#countVote(this.id, true);
  }

  /**
   * Enters a new term and asks for votes. The requests wait until term, own vote and log are
   * durable, which is stricter than etcd. Otherwise a candidate could crash after asking, come back
   * without entries that it had claimed, ask again in the same term, and be elected by answers to
   * its first, better claim. Its own vote counts once it is durable (see `persisted`).
   */
  becomeCandidate(transfer: boolean): void {
    assert(this.#currentRole !== 'leader', 'invalid transition: leader to candidate');
    this.#enterTerm(this.#currentTerm + 1, this.id);
    this.#startBallot('candidate', this.#currentTerm);
    const { last, settled: commit } = this.log;
    for (const voter of this.members.voters) {
      if (voter !== this.id) this.outbox.sendAfterPersist(voter, { kind: 'vote', last, transfer, commit });
    }
  }

  #startBallot(role: 'preCandidate' | 'candidate', term: number): void {
    this.#currentRole = role;
    this.#ballot = new Ballot(term);
    this.#setLeader(0n);
    this.timer.restart();
    this.timer.redraw();
  }

  /**
   * Counts an answer to a (pre-)vote request for `term`. Answers to earlier ballots are ignored.
   */
  answerToBallot(role: Role, term: number, from: bigint, granted: boolean): void {
    if (this.#currentRole === role && this.#ballot?.term === term) this.#countVote(from, granted);
  }

  #countVote(from: bigint, granted: boolean): void {
    const ballot = this.#ballot!;
    ballot.count(from, granted);
    const result = ballot.result(this.members.voters);
    if (result === 'lost') this.becomeFollower(this.#currentTerm, 0n);
    else if (result === 'won' && this.#currentRole === 'preCandidate') this.becomeCandidate(false);
    else if (result === 'won') this.#becomeLeader();
  }

  #becomeLeader(): void {
    assert(this.#currentRole === 'candidate', `invalid transition: ${this.#currentRole} to leader`);
    this.#currentRole = 'leader';
    this.#ballot = null;
    this.#setLeader(this.id);
    const { id, log, members, outbox, limits, ownReads } = this;
    const electionTicks = this.#electionTicks;
    const onRead = (context: bigint, index: number): void => ownReads.answer(context, index);
    this.#currentLeadership = new Leadership({
      id,
      term: this.term,
      electionTicks,
      log,
      members,
      outbox,
      limits,
      onRead,
    });
  }

  #enterTerm(term: number, vote: bigint): void {
    this.#currentTerm = term;
    this.currentVote = vote;
    this.ownReads.giveUpAll();
  }

  #setLeader(leader: bigint): void {
    if (leader !== this.#currentLeader) this.ownReads.giveUpAll();
    this.#currentLeader = leader;
  }
}
