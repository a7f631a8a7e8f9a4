// All messages between members: those of the consensus core, and those of the drivers around it
// (forwarded proposals, relayed lease keepalives, and questions for everything else that the
// replica needs). This file defines only their shape, and which ones may overtake others; their
// meaning is defined by the core and the drivers.

import type { Message } from '../raft/message.ts';

/** Commands of one turn for the leader to propose. */
export interface ProposalMessage {
  readonly kind: 'proposal';
  /**
   * Chosen by the sender and never reused, not even after a restart, so that answers to a previous
   * process do not match.
   */
  readonly id: bigint;
  /** Encoded together. */
  readonly commands: Buffer;
  /** Remaining time of the client's request. A duration, because the members' clocks differ. */
  readonly deadlineMs: number;
}

/** Answers to some or all of the commands of a proposal. */
export interface ProposalDone {
  readonly kind: 'proposalDone';
  readonly id: bigint;
  readonly results: Buffer;
}

/**
 * None of the commands was accepted. `error` is a key of the error table (common/wire/api/errors.ts);
 * the receiver checks that it knows the key.
 */
export interface ProposalFailed {
  readonly kind: 'proposalFailed';
  readonly id: bigint;
  readonly error: string;
}

export interface KeepAlive {
  readonly kind: 'keepAlive';
  readonly id: bigint;
  /** Signed, as in the API. */
  readonly lease: bigint;
}

export interface KeepAliveDone {
  readonly kind: 'keepAliveDone';
  readonly id: bigint;
  /** 0 if the lease does not exist. */
  readonly ttlSeconds: number;
}

export interface KeepAliveFailed {
  readonly kind: 'keepAliveFailed';
  readonly id: bigint;
  readonly error: string;
}

/** Any other query, by name; a receiver that does not know the name ignores it. */
export interface Question {
  readonly kind: 'question';
  readonly id: bigint;
  readonly name: string;
  readonly body: Buffer;
}

export interface Answer {
  readonly kind: 'answer';
  /** Id and name of the question. */
  readonly id: bigint;
  readonly name: string;
  readonly body: Buffer;
}

export type DriverMessage =
  ProposalMessage | ProposalDone | ProposalFailed | KeepAlive | KeepAliveDone | KeepAliveFailed | Question | Answer;

export type PeerMessage = Message | DriverMessage;

/** The question that stands for many `KeepAlive` messages. */
export const renewalsName = 'renewals';

/** Maximum length of a question's name, and of an error key. */
export const nameBytesMax = 256;

/**
 * True for messages with payload, which keep their order among themselves. The others (heartbeats,
 * votes, answers) are small and go first, so that a queue full of log entries does not cost the
 * leader its followers. Raft tolerates reordering.
 */
export function isBulk(message: PeerMessage): boolean {
  switch (message.kind) {
    case 'append':
    // Refers to the entries before it.
    case 'commit':
    case 'proposal':
    case 'proposalDone':
      return true;
    case 'question':
    case 'answer':
      return message.name !== renewalsName;
    default:
      return false;
  }
}
