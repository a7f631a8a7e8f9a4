// Membership changes waiting to be proposed. They go one at a time, each as its own entry, and only
// after the leader has checked what no other member can: whether a learner is ready to vote, and
// whether the member to be removed is the leader itself.

import { apiError } from '../../common/wire/api/errors.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';
import { MembershipCommand, MembershipCommandKind } from '../commands/generated/commands.ts';
import type { Position } from '../raft/entry.ts';
import type { Raft } from '../raft/raft.ts';
import { beginHandOver } from './hand-over.ts';
import type { Proposal } from './proposal-queue.ts';

export class MembershipChanges {
  readonly #raft: Raft;
  readonly #queuedMax: number;
  #queued: Proposal[] = [];
  /** Requests to remove this very member that have been passed on to the leader. */
  readonly #ownRemovals = new Set<Proposal>();

  constructor(raft: Raft, queuedMax: number) {
    this.#raft = raft;
    this.#queuedMax = queuedMax;
  }

  get size(): number {
    return this.#queued.length;
  }

  /** Throws `tooManyRequests` when full. */
  add(proposal: Proposal): void {
    if (this.#queued.length >= this.#queuedMax) throw apiError('tooManyRequests');
    this.#queued.push(proposal);
  }

  /**
   * Appends the oldest change to this leader's log, if the core accepts one now, and reports its
   * position.
   */
  propose(placed: (position: Position, proposal: Proposal) => void): void {
    for (;;) {
      const first = this.#queued[0];
      if (first === undefined) return;
      const change = first.command.membership!;
      if (isPremature(change, this.#raft)) {
        this.#queued.shift();
        first.reject(apiError('learnerNotReady'));
        continue;
      }
      // A leader that is asked to remove itself has another member do it. If it removed itself and
      // stepped down, the others might never learn that the removal is committed, and with two
      // voters, the other one would wait for its vote forever.
      if (this.#removesSelf(first) && beginHandOver(this.#raft)) return;
      const position = this.#raft.propose(encode(MembershipCommand, change), 'membership');
      if (position === null) return;
      this.#queued.shift();
      placed(position, first);
      return;
    }
  }

  #removesSelf({ command: { membership } }: Proposal): boolean {
    return membership?.kind === MembershipCommandKind.REMOVE && membership.member?.id === this.#raft.id;
  }

  /** Another member is the leader: passes on the queued changes, which are in no log yet. */
  passOn(forward: (proposal: Proposal) => void): void {
    for (const proposal of this.#takeAll()) {
      if (proposal.isForwarded) {
        // The result could not be sent through a member that it removes, so the member that passed
        // the change on finds the next leader.
        proposal.reject(apiError('notLeader'));
        continue;
      }
      if (this.#removesSelf(proposal)) this.#ownRemovals.add(proposal);
      forward(proposal);
    }
  }

  /**
   * The other members have removed this one and no longer communicate with it. That answers the
   * callers who requested it.
   */
  ownRemovalDone(): void {
    for (const proposal of this.#ownRemovals) proposal.resolve({}, 0);
  }

  #takeAll(): readonly Proposal[] {
    const all = this.#queued;
    this.#queued = [];
    return all;
  }

  expire(nowMs: number): void {
    for (const proposal of this.#ownRemovals) if (proposal.deadlineMs <= nowMs) this.#ownRemovals.delete(proposal);
    const late = this.#queued.filter((proposal) => proposal.deadlineMs <= nowMs);
    if (late.length === 0) return;
    this.#queued = this.#queued.filter((proposal) => proposal.deadlineMs > nowMs);
    for (const proposal of late) proposal.reject(apiError('timeout'));
  }

  failAll(error: Error): void {
    for (const proposal of this.#takeAll()) proposal.reject(error);
  }
}

/**
 * How many entries the learner may lack. An absolute limit, because a share of the log would grow
 * with the log.
 */
const lagMax = 1_000;

/**
 * Whether a learner may become a voter: from then on, the cluster may depend on it. Only the leader knows, so it
 * checks every promotion before proposing it, no matter which member received the request (etcd isLearnerReady).
 */
function isPremature({ kind, member }: MembershipCommand, raft: Raft): boolean {
  if (kind !== MembershipCommandKind.PROMOTE || member === undefined || !raft.learners.has(member.id)) return false;
  const status = raft.memberStatus().find(({ id }) => id === member.id);
  // A learner that has never acknowledged anything lacks few entries of a short log, but may not
  // even be running.
  if (status === undefined || !status.active || status.matchIndex === 0) return true;
  return raft.lag(member.id)! > lagMax;
}
