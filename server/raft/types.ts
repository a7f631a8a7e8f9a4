// The inputs and outputs of the consensus core: log entries, hard state, and `Ready`, its one
// output. Terminology follows Ongaro's thesis, figure 3.1. Nothing here knows about disks, sockets
// or clocks.

import type { Entry, Position } from './entry.ts';
import type { Message } from './message.ts';

/** Must be durable before anything that depends on it is sent or counted. */
export interface HardState {
  readonly term: number;
  /** The member voted for in `term`; 0n if none. */
  readonly vote: bigint;
  readonly commit: number;
}

/** A pre-candidate asks whether it could win, without changing any member's term (thesis 9.6). */
export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** A confirmed linearizable read: it may be served once `index` is applied. */
export interface ReadState {
  readonly id: number;
  readonly index: number;
}

/**
 * What the driver must do next. If `hardState`, `snapshot` or `entries` is set, it makes them
 * durable together and then calls `persisted` once. It keeps the order of the Readys, but any
 * number may be in progress at once. It applies `committed` in order (then calls `applied`), and
 * serves `reads` once their index is applied.
 */
export interface Ready {
  /** Undefined if unchanged since the last Ready. */
  readonly hardState: HardState | undefined;
  /**
   * The snapshot that `restore` accepted; it replaces the log. Record it in the durable log before
   * `entries`, switch the state machine over to it, and call `applied` with its index.
   */
  readonly snapshot: Position | undefined;
  /** Each entry replaces the durable one at its index and all entries after that. */
  readonly entries: readonly Entry[];
  /**
   * May be sent at once: they do not depend on anything that is not durable here (thesis 10.2.1).
   */
  readonly messages: readonly Message[];
  /** To be sent once this Ready and all earlier ones are durable. */
  readonly messagesAfterPersist: readonly Message[];
  /** Entries that are committed, durable here, and not handed out before. */
  readonly committed: readonly Entry[];
  readonly reads: readonly ReadState[];
  /**
   * Reads that will not be answered because leadership changed. They may be requested again with
   * new ids.
   */
  readonly lostReads: readonly number[];
}

/** Why an entry is refused. */
export type ProposalRefusal =
  | 'notLeader'
  /** Leadership is being transferred; that ends within an election timeout. */
  | 'transferring'
  /** The quorum is unreachable or slow: the uncommitted part of the log has reached its limit. */
  | 'tooMuchUncommitted'
  /** A membership change has not been applied yet, or this term has not committed an entry yet. */
  | 'membershipPending';

export type TransferRefusal = 'notLeader' | 'alreadyLeader' | 'notVoter' | 'notCaughtUp' | 'transferring';

/**
 * The result of `restore`: the snapshot replaces the log; or the log already holds that entry, and
 * only the commit index moved; or the snapshot is older than what is committed here; or it does not
 * include this member.
 */
export type RestoreResult = 'restored' | 'forwarded' | 'stale' | 'notMember';

export interface RaftLimits {
  /** Bytes of entries in one append message; a larger entry is sent on its own. */
  readonly appendBytesMax: number;
  /** Unacknowledged append messages per follower. */
  readonly inflightMessagesMax: number;
  /** Total bytes of these messages; at most one message may exceed it. */
  readonly inflightBytesMax: number;
  /** Bytes of uncommitted proposals. A single proposal is always accepted. */
  readonly uncommittedBytesMax: number;
  /**
   * Bytes of unapplied entries that a follower holds; above this, it accepts no more from the
   * leader.
   */
  readonly unappliedBytesMax: number;
  /** Linearizable reads that are waiting for confirmation. */
  readonly readsMax: number;
}

const mebibyte = 1024 * 1024;

export const defaultLimits: RaftLimits = {
  appendBytesMax: mebibyte,
  inflightMessagesMax: 256,
  inflightBytesMax: 16 * mebibyte,
  uncommittedBytesMax: 1024 * mebibyte,
  unappliedBytesMax: 1024 * mebibyte,
  readsMax: 200_000,
};
