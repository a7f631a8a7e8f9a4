// Elections: the randomized timer that starts them, the ballot that a candidate counts, and which
// log may win. raft.ts decides when to campaign and what a result means.

import type { Random } from '../../common/runtime/random.ts';
import type { Position } from './entry.ts';
import { type VoteResult, voteResult } from './quorum.ts';

/**
 * Ticks since this member last heard from a leader or granted a vote. Each timeout is drawn at
 * random from [n, 2n), so that rivals do not split the vote forever (thesis 3.4). Seeing a higher
 * term only draws a new timeout; the timer restarts only on a leader's message or a granted vote.
 */
export class ElectionTimer {
  private readonly electionTicks: number;
  readonly #random: Random;
  #elapsed = 0;
  private timeout = 0;

  constructor(electionTicks: number, random: Random) {
    this.electionTicks = electionTicks;
    this.#random = random;
    this.redraw();
  }

  tick(): void {
    this.#elapsed++;
  }

  get isOver(): boolean {
    return this.#elapsed >= this.timeout;
  }

  /** There was a leader or a vote less than the shortest election timeout ago (thesis 4.2.3). */
  get isFresh(): boolean {
    return this.#elapsed < this.electionTicks;
  }

  restart(): void {
    this.#elapsed = 0;
  }

  /**
   * Shortens the wait when there is probably no leader: its connection broke, or none has been
   * heard from since this member started. The lease no longer holds, and the remaining wait is a
   * random fraction of an election timeout. If there is a leader after all, it is heard from within
   * a heartbeat.
   */
  hurry(): void {
    this.#elapsed = Math.max(this.#elapsed, this.electionTicks);
    this.timeout = this.#elapsed + 1 + this.#random.below(this.electionTicks >> 1);
  }

  redraw(): void {
    this.timeout = this.electionTicks + this.#random.below(this.electionTicks);
  }
}

/** The votes that a candidate or pre-candidate has received for one term. */
export class Ballot {
  /** The term to be won; a pre-candidate has not entered it. */
  readonly term: number;
  readonly #votes = new Map<bigint, boolean>();

  constructor(term: number) {
    this.term = term;
  }

  /**
   * Only a voter's first answer counts: a vote cannot be withdrawn, and messages may arrive twice.
   */
  count(from: bigint, granted: boolean): void {
    if (!this.#votes.has(from)) this.#votes.set(from, granted);
  }

  result(voters: ReadonlySet<bigint>): VoteResult {
    return voteResult(voters, this.#votes);
  }
}

/**
 * Whether a log that ends at `candidate` is at least as up-to-date as one that ends at `own`
 * (thesis 3.6.1).
 */
export function isUpToDate(candidate: Position, own: Position): boolean {
  return candidate.term > own.term || (candidate.term === own.term && candidate.index >= own.index);
}
