// How a member handles a message from another one. The term comes first (thesis 3.3: a higher one
// is entered, a lower one refused, with exceptions that keep a partitioned member from disrupting
// the others), then the kind of message.

import { unreachable } from '../../common/runtime/assert.ts';
import { isUpToDate } from './election.ts';
import type { Position } from './entry.ts';
import type { MemberState } from './member-state.ts';
import type {
  Append,
  Commit,
  Envelope,
  Heartbeat,
  Message,
  PreVote,
  PreVoteAnswer,
  ReadRequest,
  Vote,
} from './message.ts';

/** Handles one message. Late, duplicate and misdirected messages change nothing. */
export function step(state: MemberState, message: Message): void {
  if (message.to !== state.id || message.from === state.id) return;
  if (isAnswer(message) && !state.members.has(message.from)) return;
  if (message.kind === 'preVote') {
    answerPreVote(state, message);
    return;
  }
  if (message.term > state.term && !enterTermOf(state, message)) return;
  if (message.kind === 'preVoteAnswer') {
    learnCommit(state, message.commit);
    state.answerToBallot('preCandidate', message.candidateTerm, message.from, message.granted);
  } else if (message.term < state.term) {
    refuseOldTerm(state, message);
  } else {
    stepInTerm(state, message);
  }
}

/**
 * Only members are asked questions, so an answer from a non-member was sent before its removal.
 * Requests from non-members count: this member may simply not know yet that it or the sender has
 * joined (thesis 4.1, etcd-io/etcd#10998).
 */
function isAnswer({ kind }: Message): boolean {
  return kind.endsWith('Answer') || kind === 'appendAccepted' || kind === 'appendRejected';
}

/**
 * Enters a higher term, except for a vote request while there is an active leader (thesis 4.2.3).
 * Returns whether it did.
 */
function enterTermOf(state: MemberState, message: Message): boolean {
  if (message.kind === 'vote' && !message.transfer && state.hasFreshLeader) return false;
  state.becomeFollower(message.term, 0n);
  return true;
}

/**
 * Tells a candidate or leader of an older term about the newer term. For a leader, this rescues a
 * member that is stuck: its term is higher, so it ignores the leader, and the leader's lease keeps
 * the others from electing it. The leader steps down, and the next term is common to all
 * (etcd-io/raft Step; cockroachdb/cockroach#104042).
 */
function refuseOldTerm(state: MemberState, { from, kind }: Message): void {
  if (kind === 'append' || kind === 'heartbeat' || kind === 'snapshot') {
    state.outbox.sendAfterPersist(from, { kind: 'appendRejected', index: 0, hint: { index: 0, term: 0 } });
  } else if (kind === 'vote') {
    state.outbox.sendAfterPersist(from, { kind: 'voteAnswer', granted: false, commit: state.log.settled });
  }
}

function stepInTerm(state: MemberState, message: Exclude<Message, PreVote | PreVoteAnswer>): void {
  const { leadership } = state;
  const progress = leadership?.replication.progressOf(message.from);
  switch (message.kind) {
    case 'vote':
      answerVote(state, message);
      break;
    case 'voteAnswer':
      learnCommit(state, message.commit);
      state.answerToBallot('candidate', message.term, message.from, message.granted);
      break;
    case 'append':
      takeAppend(state, message);
      break;
    case 'commit':
      takeCommit(state, message);
      break;
    case 'heartbeat':
      takeHeartbeat(state, message);
      break;
    case 'snapshot':
      state.followLeader(message.from);
      break;
    case 'appendAccepted':
      if (progress !== undefined) leadership!.appendAccepted(progress, message);
      break;
    case 'appendRejected':
      if (progress !== undefined) leadership!.appendRejected(progress, message);
      break;
    case 'heartbeatAnswer':
      if (progress !== undefined) leadership!.heartbeatAnswered(progress, message.round);
      break;
    case 'readRequest':
      takeReadRequest(state, message);
      break;
    case 'readAnswer':
      state.ownReads.answer(message.context, message.index);
      break;
    case 'timeoutNow':
      // The leader itself asked for this election, so there is no pre-vote, and leases do not
      // prevent it (thesis 3.10).
      if (message.from === state.leader && state.isElectable) state.becomeCandidate(true);
      break;
    default:
      unreachable(message);
  }
}

/**
 * Answers whether this member would vote for the sender in the requested term. Nothing is stored,
 * but the answer waits for earlier writes, as in etcd-io/raft. A member whose disk hangs could not
 * give the vote, and its term, which may not be durable, would end the sender's pre-vote. While there
 * is an active leader, this member does not answer. Otherwise it answers even a candidate of an older
 * term: without that, two members could refuse each other forever (etcd-io/raft Step).
 */
function answerPreVote(state: MemberState, { from, candidateTerm, last, commit }: PreVote & Envelope): void {
  learnCommit(state, commit);
  if (state.hasFreshLeader) return;
  const granted = candidateTerm > state.term && isUpToDate(last, state.log.last);
  state.outbox.sendAfterPersist(from, { kind: 'preVoteAnswer', candidateTerm, granted, commit: state.log.settled });
}

/**
 * Grants one vote per term, first come, first served, to a candidate whose log is at least as
 * complete as our own (thesis 3.4, 3.6.1). It does not matter whether the candidate or this member
 * is a voter according to our configuration: the candidate's may be newer (thesis 4.1; etcd-io/raft
 * testdata/campaign_learner_must_vote.txt).
 */
function answerVote(state: MemberState, { from, last, commit }: Vote & Envelope): void {
  learnCommit(state, commit);
  const free = state.vote === from || (state.vote === 0n && state.leader === 0n);
  const granted = free && isUpToDate(last, state.log.last);
  if (granted) state.voteFor(from);
  state.outbox.sendAfterPersist(from, { kind: 'voteAnswer', granted, commit: state.log.settled });
}

/**
 * By log matching, an entry that is committed anywhere is committed here if we hold the same entry.
 * A candidate that learns in this way of a membership change that it has not applied yet gives up
 * its candidacy: it asked the wrong set of voters.
 */
function learnCommit(state: MemberState, commit: Position): void {
  if (commit.index <= state.log.commitIndex || state.log.termAt(commit.index) !== commit.term) return;
  state.log.commitTo(commit.index);
  const campaigns = state.role === 'preCandidate' || state.role === 'candidate';
  if (campaigns && !state.isElectable) state.becomeFollower(state.term, 0n);
}

function takeAppend(state: MemberState, message: Append & Envelope): void {
  state.followLeader(message.from);
  const { log, outbox } = state;
  const { previous } = message;
  if (previous.index < log.commitIndex) {
    // An old message, or one from before a snapshot. Committed entries are the same everywhere.
    outbox.sendAfterPersist(message.from, { kind: 'appendAccepted', index: log.commitIndex });
  } else if (log.termAt(previous.index) !== previous.term) {
    const agree = log.lastWithTermAtMost(previous.term, Math.min(previous.index, log.lastIndex));
    const hint = { index: agree, term: log.termAt(agree) ?? 0 };
    outbox.sendAfterPersist(message.from, { kind: 'appendRejected', index: previous.index, hint });
  } else {
    takeEntries(state, message);
  }
}

function takeEntries(state: MemberState, { from, previous, entries, commit }: Append & Envelope): void {
  const { log, outbox, limits } = state;
  // Treat the message as lost: the leader notices through its heartbeats and tries again from here.
  if (entries.length > 0 && log.unappliedBytes > limits.unappliedBytesMax) return;
  log.merge(entries);
  const matched = previous.index + entries.length;
  // Entries after those of this message may differ from the leader's (thesis 3.5: "index of last
  // new entry").
  log.commitTo(Math.min(commit, matched));
  outbox.sendAfterPersist(from, { kind: 'appendAccepted', index: matched });
}

function takeCommit(state: MemberState, { from, commit }: Commit & Envelope): void {
  state.followLeader(from);
  learnCommit(state, commit);
}

/**
 * The answer means "you are the leader in my term", which stays true after a crash: a later leader
 * needs a vote from this member or another one of the same majority, and votes are durable before
 * they are sent. So the answer does not wait for the disk.
 */
function takeHeartbeat(state: MemberState, { from, commit, round }: Heartbeat & Envelope): void {
  state.followLeader(from);
  state.log.commitTo(commit);
  state.outbox.send(from, { kind: 'heartbeatAnswer', round });
}

/**
 * Only the leader can answer, and only members get an answer; the requester's timeout covers the
 * rest.
 */
function takeReadRequest({ members, leadership }: MemberState, { from, context }: ReadRequest & Envelope): void {
  if (!members.has(from) || leadership === null || leadership.answersAtOnce({ from, context })) return;
  if (leadership.hasRoomForRead) leadership.addRead({ from, context });
}
