// The messages between members. `term` is always the sender's current term, even in a pre-vote for
// the next term: a pre-vote changes no member's term (thesis 9.6), so the requested term has its
// own field.

import type { Entry, Position } from './entry.ts';

/**
 * "Would you vote for me in `candidateTerm`?" `last` is the end of the candidate's log. `commit` is
 * the last entry that it knows to be committed, and a voter that holds this entry learns that. The
 * entry may be the change that made it a voter; without it, the voter would not campaign and, with
 * the longer log, would not grant the vote.
 */
export interface PreVote {
  readonly kind: 'preVote';
  readonly candidateTerm: number;
  readonly last: Position;
  readonly commit: Position;
}

/**
 * Contains the requested term, so that answers to an earlier round can be recognized. For `commit`
 * see VoteAnswer.
 */
export interface PreVoteAnswer {
  readonly kind: 'preVoteAnswer';
  readonly candidateTerm: number;
  readonly granted: boolean;
  readonly commit: Position;
}

export interface Vote {
  readonly kind: 'vote';
  readonly last: Position;
  /** The leader itself asked for this election, so its lease does not prevent it (thesis 4.2.3). */
  readonly transfer: boolean;
  /** See PreVote. */
  readonly commit: Position;
}

/**
 * `commit` is the last entry that the voter knows to be committed, and a candidate that holds this
 * entry learns that. It may be the change that removed the voter, which no longer campaigns and
 * cannot vote for a log shorter than its own.
 */
export interface VoteAnswer {
  readonly kind: 'voteAnswer';
  readonly granted: boolean;
  readonly commit: Position;
}

/** AppendEntries: `entries` follow the entry at `previous`. */
export interface Append {
  readonly kind: 'append';
  readonly previous: Position;
  readonly entries: readonly Entry[];
  readonly commit: number;
}

/**
 * The log is committed up to the entry at `commit`. This message is not answered. A follower that
 * misses it, or does not hold that entry yet, learns the commit index from the next append or
 * heartbeat.
 */
export interface Commit {
  readonly kind: 'commit';
  readonly commit: Position;
}

/** Everything up to `index` is durable at the sender and matches the leader's log. */
export interface AppendAccepted {
  readonly kind: 'appendAccepted';
  readonly index: number;
}

/**
 * The sender's log has no entry that matches the append's `previous`, which was at `index`. No
 * entry after `hint` can match; the hint's term is 0 if the sender does not know it. Also sent as
 * the answer to a leader of an older term.
 */
export interface AppendRejected {
  readonly kind: 'appendRejected';
  readonly index: number;
  readonly hint: Position;
}

/** `round` is the leader's newest read round (0: none yet in this term). */
export interface Heartbeat {
  readonly kind: 'heartbeat';
  readonly commit: number;
  readonly round: number;
}

export interface HeartbeatAnswer {
  readonly kind: 'heartbeatAnswer';
  readonly round: number;
}

/**
 * To the sender's own driver: send the member a snapshot of the state machine at `position` or
 * later, then call `snapshotSent` or `snapshotFailed`. To the receiver: the leader is alive, and a
 * snapshot will follow (see `restore`).
 */
export interface Snapshot {
  readonly kind: 'snapshot';
  readonly position: Position;
}

/** A follower asks for a read index. `context` is never reused, not even after a restart. */
export interface ReadRequest {
  readonly kind: 'readRequest';
  readonly context: bigint;
}

export interface ReadAnswer {
  readonly kind: 'readAnswer';
  readonly context: bigint;
  readonly index: number;
}

/** "Campaign now": the leader transfers leadership (thesis 3.10). */
export interface TimeoutNow {
  readonly kind: 'timeoutNow';
}

export type MessageBody =
  | PreVote
  | PreVoteAnswer
  | Vote
  | VoteAnswer
  | Append
  | Commit
  | AppendAccepted
  | AppendRejected
  | Heartbeat
  | HeartbeatAnswer
  | Snapshot
  | ReadRequest
  | ReadAnswer
  | TimeoutNow;

export interface Envelope {
  readonly from: bigint;
  readonly to: bigint;
  readonly term: number;
}

export type Message = Envelope & MessageBody;

/** Outgoing messages, stamped with sender and term. */
export class Outbox {
  readonly #from: bigint;
  readonly #currentTerm: () => number;
  #now: Message[] = [];
  #afterPersist: Message[] = [];

  constructor(from: bigint, currentTerm: () => number) {
    this.#from = from;
    this.#currentTerm = currentTerm;
  }

  get isEmpty(): boolean {
    return this.#now.length === 0 && this.#afterPersist.length === 0;
  }

  send(to: bigint, body: MessageBody): void {
    this.#now.push({ from: this.#from, to, term: this.#currentTerm(), ...body });
  }

  /** For messages that make a promise: a vote, or an acknowledgement of entries. */
  sendAfterPersist(to: bigint, body: MessageBody): void {
    this.#afterPersist.push({ from: this.#from, to, term: this.#currentTerm(), ...body });
  }

  take(): { messages: Message[]; messagesAfterPersist: Message[] } {
    const taken = { messages: this.#now, messagesAfterPersist: this.#afterPersist };
    this.#now = [];
    this.#afterPersist = [];
    return taken;
  }
}
