// Linearizable reads waiting for confirmation. Reads that arrive together share a round. Few requests
// are in progress at a time, and the next one is for all rounds that have begun meanwhile. Each request
// has an id that is never reused (etcd-io/etcd#20418). A round is over when its confirmed index has
// been applied on this member.

import { apiError } from '../../common/wire/api/errors.ts';
import type { Raft } from '../raft/raft.ts';
import type { ReadState } from '../raft/types.ts';

/** Limit for waiting reads; more are refused. */
const waitingReadsMax = 100_000;
/** Limit for unanswered requests: the next one may be sent while one is in progress. */
const unconfirmedMax = 2;
/** A read does not join a round that is older than this, because it would share its deadline. */
const sharedWithinMs = 100;

/** The reads of one round; all of them began before the round was requested. */
export class ReadRound {
  /** The id of the latest request. */
  id = 0;
  readers = 0;
  readonly deadlineMs: number;
  /** The confirmed read index; Infinity until then. */
  index = Number.POSITIVE_INFINITY;
  /** Settles for all readers at once. */
  readonly over: Promise<void>;
  /** Called when the leader has confirmed it. */
  readonly onConfirmed: (() => void)[] = [];
  #resolve!: () => void;
  #reject!: (error: Error) => void;

  constructor(deadlineMs: number) {
    this.deadlineMs = deadlineMs;
    this.over = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  get isConfirmed(): boolean {
    return this.index !== Number.POSITIVE_INFINITY;
  }

  finish(): void {
    this.#resolve();
  }

  fail(error: Error): void {
    this.#reject(error);
  }
}

export class ReadBatches {
  /** How many rounds have been confirmed and applied. */
  overCount = 0;
  readonly #raft: Raft;
  #nextId = 1;
  /** Rounds to be requested, oldest first; the last one accepts new reads. */
  #unasked: ReadRound[] = [];
  /** Requested rounds that are not over, oldest first. */
  #asked: ReadRound[] = [];
  /** The ids of the unanswered requests. */
  #unconfirmed: number[] = [];
  #readers = 0;

  constructor(raft: Raft) {
    this.#raft = raft;
  }

  /** Adds a read to the next round. */
  join(deadlineMs: number): ReadRound {
    if (this.#readers >= waitingReadsMax) throw apiError('tooManyRequests');
    let round = this.#unasked[this.#unasked.length - 1];
    if (round === undefined || deadlineMs - round.deadlineMs > sharedWithinMs) {
      round = new ReadRound(deadlineMs);
      this.#unasked.push(round);
    }
    round.readers++;
    this.#readers++;
    return round;
  }

  /** Resolves when the round that was joined last is confirmed, which may be before it is over. */
  nextConfirmed(): Promise<void> {
    return new Promise((resolve) => this.#unasked.at(-1)!.onConfirmed.push(resolve));
  }

  /** Number of waiting reads. */
  get size(): number {
    return this.#readers;
  }

  /** The deadline of the read that has waited longest; Infinity if none waits. */
  get firstDeadlineMs(): number {
    return Math.min(...[...this.#asked, ...this.#unasked].map(({ deadlineMs }) => deadlineMs));
  }

  get hasUnasked(): boolean {
    return this.#unasked.length > 0;
  }

  /** Requests the waiting rounds, if there is a leader to ask and not too many requests are in progress. */
  ask(): void {
    if (this.#unasked.length === 0 || this.#unconfirmed.length >= unconfirmedMax) return;
    // The core may remember an id even if it refuses the request, so each attempt takes a new one.
    const id = this.#nextId++;
    if (!this.#raft.requestRead(id)) return;
    for (const round of this.#unasked) {
      round.id = id;
      this.#asked.push(round);
    }
    this.#unasked = [];
    this.#unconfirmed.push(id);
  }

  /** The core will no longer answer these reads: they are requested again with a new id. */
  lost(ids: readonly number[]): void {
    if (ids.length === 0) return;
    const isLost = (round: ReadRound): boolean => !round.isConfirmed && ids.includes(round.id);
    this.#unasked.unshift(...this.#asked.filter(isLost));
    this.#keepAsked((round) => !isLost(round));
  }

  confirmed(read: ReadState, appliedIndex: number): void {
    for (const round of this.#asked) {
      if (round.id !== read.id || round.isConfirmed) continue;
      round.index = read.index;
      for (const listener of round.onConfirmed) listener();
    }
    this.applied(appliedIndex);
  }

  applied(appliedIndex: number): void {
    if (this.#asked.length === 0) return;
    for (const round of this.#asked) {
      if (round.index > appliedIndex) continue;
      this.#readers -= round.readers;
      this.overCount++;
      round.finish();
    }
    this.#keepAsked((round) => round.index > appliedIndex);
  }

  expire(nowMs: number): void {
    const isInTime = (round: ReadRound): boolean => round.deadlineMs > nowMs;
    for (const round of [...this.#asked, ...this.#unasked]) {
      if (isInTime(round)) continue;
      this.#readers -= round.readers;
      round.fail(apiError(round.isConfirmed ? 'timeoutWaitAppliedIndex' : 'timeout'));
    }
    this.#unasked = this.#unasked.filter(isInTime);
    this.#keepAsked(isInTime);
  }

  failAll(error: Error): void {
    for (const round of [...this.#asked, ...this.#unasked]) round.fail(error);
    this.#unasked = [];
    this.#keepAsked(() => false);
    this.#readers = 0;
  }

  /** A request no longer counts once no round waits for its answer. */
  #keepAsked(stays: (round: ReadRound) => boolean): void {
    this.#asked = this.#asked.filter(stays);
    this.#unconfirmed = this.#unconfirmed.filter((id) =>
      this.#asked.some((round) => round.id === id && !round.isConfirmed),
    );
  }
}
