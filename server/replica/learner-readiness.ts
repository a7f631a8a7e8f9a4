// Whether a learner may become a voter: from then on, the cluster may depend on it. Only the leader
// knows, so it checks every promotion before proposing it, no matter which member received the
// request (etcd isLearnerReady).

import { type MembershipCommand, MembershipCommandKind } from '../commands/generated/commands.ts';
import type { Raft } from '../raft/raft.ts';

/**
 * How many entries the learner may lack. An absolute limit, because a share of the log would grow
 * with the log.
 */
const lagMax = 1_000;

export function isPremature({ kind, member }: MembershipCommand, raft: Raft): boolean {
  if (kind !== MembershipCommandKind.PROMOTE || member === undefined || !raft.learners.has(member.id)) return false;
  const status = raft.memberStatus().find(({ id }) => id === member.id);
  // A learner that has never acknowledged anything lacks few entries of a short log, but may not
  // even be running.
  if (status === undefined || !status.active || status.matchIndex === 0) return true;
  return raft.lag(member.id)! > lagMax;
}
