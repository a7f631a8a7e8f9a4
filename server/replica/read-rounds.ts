// Linearizable reads waiting for confirmation. Reads that arrive together share a round, and few
// rounds are in progress at a time; reads that arrive meanwhile share the next one. Each attempt
// has an id that is never reused (etcd-io/etcd#20418). A round is over when its confirmed index has
// been applied on this member.

import { apiError } from '../../common/wire/api/errors.ts';
import type { Raft } from '../raft/raft.ts';
import type { ReadState } from '../raft/types.ts';

/** Limit for waiting reads; more are refused. */
const waitingReadsMax = 100_000;
/**
 * Limit for requested but unconfirmed rounds: the next one may be sent while one is in progress.
 */
const unconfirmedMax = 2;
/** A read does not join a round that is older than this, because it would share its deadline. */
const sharedWithinMs = 100;

/** The reads of one round; all of them began before the round was requested. */
export class ReadRound {
  /** The id of the latest attempt. */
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

export class ReadRounds {
  readonly #raft: Raft;
  #nextId = 1;
  /** Rounds to be requested, oldest first; the last one accepts new reads. */
  #unasked: ReadRound[] = [];
  /** Requested rounds that are not over, by id. */
  readonly #asked = new Map<number, ReadRound>();
  #unconfirmed = 0;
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
    return Math.min(...[...this.#asked.values(), ...this.#unasked].map(({ deadlineMs }) => deadlineMs));
  }

  get hasUnasked(): boolean {
    return this.#unasked.length > 0;
  }

  /** Requests the waiting rounds, if there is a leader to ask and not too many are in progress. */
  ask(): void {
    while (this.#unasked.length > 0 && this.#unconfirmed < unconfirmedMax) {
      const id = this.#nextId++;
      // The core may remember an id even if it refuses the request, so each attempt takes a new
      // one.
      if (!this.#raft.requestRead(id)) return;
      const round = this.#unasked.shift()!;
      round.id = id;
      this.#asked.set(id, round);
      this.#unconfirmed++;
    }
  }

  /** The core will no longer answer these reads: they are requested again with new ids. */
  lost(ids: readonly number[]): void {
    for (const id of ids) {
      const round = this.#asked.get(id);
      if (round === undefined || round.isConfirmed) continue;
      this.#asked.delete(id);
      this.#unconfirmed--;
      this.#unasked.unshift(round);
    }
  }

  confirmed(read: ReadState, appliedIndex: number): void {
    const round = this.#asked.get(read.id);
    if (round === undefined || round.isConfirmed) return;
    this.#unconfirmed--;
    round.index = read.index;
    for (const listener of round.onConfirmed) listener();
    if (read.index <= appliedIndex) this.#finish(round);
  }

  applied(appliedIndex: number): void {
    for (const round of this.#asked.values()) if (round.index <= appliedIndex) this.#finish(round);
  }

  expire(nowMs: number): void {
    for (const round of this.#asked.values()) {
      if (round.deadlineMs > nowMs) continue;
      this.#forget(round);
      round.fail(apiError(round.isConfirmed ? 'timeoutWaitAppliedIndex' : 'timeout'));
    }
    const late = this.#unasked.filter((round) => round.deadlineMs <= nowMs);
    this.#unasked = this.#unasked.filter((round) => round.deadlineMs > nowMs);
    for (const round of late) {
      this.#readers -= round.readers;
      round.fail(apiError('timeout'));
    }
  }

  failAll(error: Error): void {
    for (const round of [...this.#asked.values(), ...this.#unasked]) round.fail(error);
    this.#asked.clear();
    this.#unasked = [];
    this.#unconfirmed = 0;
    this.#readers = 0;
  }

  #finish(round: ReadRound): void {
    this.#forget(round);
    round.finish();
  }

  #forget(round: ReadRound): void {
    this.#asked.delete(round.id);
    this.#readers -= round.readers;
    if (!round.isConfirmed) this.#unconfirmed--;
  }
}
