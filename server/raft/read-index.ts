// Linearizable reads (ReadIndex, thesis 6.4). The leader notes its commit index; a majority's
// answers to heartbeats that it sent afterwards prove that it was still the leader. Reads that
// arrive together share one round. Each read has a context that no read of this member ever had
// before, even before a restart, so that a late answer cannot be taken for the answer to another
// read (etcd-io/etcd#20418).

import { assert } from '../../common/runtime/assert.ts';
import { majorityIndex } from './quorum.ts';
import type { ReadState } from './types.ts';

/** A read that waits at the leader; `from` may be the leader itself. */
export interface PendingRead {
  readonly from: bigint;
  readonly context: bigint;
}

interface ReadRound {
  readonly round: number;
  /** The leader's commit index when the round was opened. */
  readonly index: number;
  readonly reads: readonly PendingRead[];
}

/**
 * The leader's side, for one term. Rounds are numbered from 1; a number is never reused within the
 * term.
 */
export class ReadRounds {
  readonly #readsMax: number;
  private lastRound = 0;
  #waiting: PendingRead[] = [];
  /** Rounds that are open but not confirmed, oldest first. */
  private open: ReadRound[] = [];
  #count = 0;

  constructor(readsMax: number) {
    this.#readsMax = readsMax;
  }

  get hasRoom(): boolean {
    return this.#count < this.#readsMax;
  }

  /** Adds a read to the next round. */
  add(read: PendingRead): void {
    this.#count++;
    this.#waiting.push(read);
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /**
   * The newest round opened; 0 if none. Every heartbeat carries it, so a round survives the loss of
   * its first messages.
   */
  get newest(): number {
    return this.lastRound;
  }

  /** Opens a round for the waiting reads. Heartbeats with its number must be sent after this. */
  openRound(commitIndex: number): number {
    const round = ++this.lastRound;
    this.open.push({ round, index: commitIndex, reads: this.#waiting });
    this.#waiting = [];
    return round;
  }

  /**
   * Removes and returns the rounds that a majority has answered: an answer to one confirms the
   * earlier ones too.
   */
  takeConfirmed(voters: ReadonlySet<bigint>, acked: (voter: bigint) => number): ReadRound[] {
    if (this.open.length === 0) return [];
    const confirmed = majorityIndex(voters, acked);
    assert(confirmed <= this.lastRound, `read round ${confirmed} was confirmed, but the newest is ${this.lastRound}`);
    const rounds = this.open.filter((round) => round.round <= confirmed);
    this.open = this.open.slice(rounds.length);
    for (const round of rounds) this.#count -= round.reads.length;
    return rounds;
  }
}

interface OwnRead {
  readonly id: number;
  /**
   * Tick at which the request is sent again; Infinity if this member is the leader, because no
   * message can get lost.
   */
  deadline: number;
}

/** The requesting side: this member's own reads that are waiting for an answer. */
export class OwnReads {
  private nextContext: bigint;
  private readonly waiting = new Map<bigint, OwnRead>();
  #answered: ReadState[] = [];
  #lost: number[] = [];

  /** `firstContext` is random, so that contexts from before a restart do not occur again. */
  constructor(firstContext: bigint) {
    this.nextContext = firstContext;
  }

  get hasResults(): boolean {
    return this.#answered.length > 0 || this.#lost.length > 0;
  }

  get size(): number {
    return this.waiting.size;
  }

  add(id: number, deadline: number): bigint {
    const context = this.nextContext;
    this.nextContext = BigInt.asUintN(64, context + 1n);
    this.waiting.set(context, { id, deadline });
    return context;
  }

  /**
   * Ignores unknown contexts: they belong to reads that were given up or were made before a
   * restart.
   */
  answer(context: bigint, index: number): void {
    const read = this.waiting.get(context);
    if (read === undefined) return;
    this.waiting.delete(context);
    this.#answered.push({ id: read.id, index });
  }

  /**
   * Returns the reads whose request or answer may have been lost, and gives them the next deadline.
   * They keep their contexts, because on a slow link the first answer is still on its way.
   */
  takeOverdue(now: number, nextDeadline: number): bigint[] {
    const overdue: bigint[] = [];
    for (const [context, read] of this.waiting) {
      if (read.deadline > now) continue;
      read.deadline = nextDeadline;
      overdue.push(context);
    }
    return overdue;
  }

  /** Leadership changed: the old leader may never answer. */
  giveUpAll(): void {
    for (const read of this.waiting.values()) this.#lost.push(read.id);
    this.waiting.clear();
  }

  take(): { reads: ReadState[]; lostReads: number[] } {
    const taken = { reads: this.#answered, lostReads: this.#lost };
    this.#answered = [];
    this.#lost = [];
    return taken;
  }
}
