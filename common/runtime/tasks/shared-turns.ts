// Shares the event loop between the jobs of many clients. Each turn runs a few milliseconds of
// jobs; the others wait, and their owners take turns, while sockets are read and timers run. Otherwise
// a thousand requests that arrive in one packet would all be served before those of any other
// client.

import type { Clock } from '../clock.ts';
import { FairQueue } from './fair-queue.ts';

/**
 * Time for jobs per turn. A single job may exceed it, so jobs should be split into slices of a
 * millisecond or two.
 */
export const turnMsMax = 10;
/** Most jobs that one turn takes from the queue, unless its shares are more. */
const jobsMax = 64;
/** Most time per turn for those shares. */
const crowdedTurnMsMax = 100;

export class SharedTurns {
  readonly #clock: Clock;
  readonly #jobsMin: number;
  readonly #shareMin: number;
  readonly #timeShare: number;
  readonly #waiting = new FairQueue<() => void>();
  /** Number of callbacks at the end of this turn; each runs one job. */
  #scheduled = 0;
  /** When the first job of this turn began; undefined if there has been none. */
  #beganMs: number | undefined;
  /** Number of jobs that this turn has run so far. */
  #jobs = 0;
  #scheduledAtMs = 0;
  /** The time for jobs in the latest turn. */
  #turnMs = turnMsMax;

  /**
   * Each turn runs at least `jobsMin` jobs, no matter how long they take. For cheap jobs, which a
   * busy machine would otherwise spread over many turns. It also runs `shareMin` of the waiting jobs,
   * so that the wait does not grow with their number. And waiting jobs get `timeShare` of the time that
   * other work has taken since their last turn, so that it cannot starve them.
   */
  constructor(clock: Clock, jobsMin = 1, shareMin = 0, timeShare = 0) {
    this.#clock = clock;
    this.#jobsMin = jobsMin;
    this.#shareMin = shareMin;
    this.#timeShare = timeShare;
  }

  /**
   * Runs the job now if this turn has time left and no other job is waiting, otherwise in a later
   * turn.
   */
  run(job: () => void): void {
    if (this.hasRoom()) job();
    else this.runLater(job);
  }

  /** Whether a job may run now: this turn has time left, and no other job is waiting. */
  hasRoom(): boolean {
    return this.#waiting.length === 0 && this.#hasTime();
  }

  /** Runs the job in a later turn. `owner` and `cost` are those of fair-queue.ts. */
  runLater(job: () => void, owner: readonly string[] = [], cost?: number): void {
    this.#waiting.push(owner, job, cost);
    if (this.#scheduled === 0) this.#schedule();
  }

  /** For a job in slices: resolves when the next slice may begin. */
  next(owner?: readonly string[], cost?: number): Promise<void> {
    return new Promise((resolve) => this.runLater(resolve, owner, cost));
  }

  /**
   * Uses one callback per job: the event loop settles the promises of one before the next, so their
   * time is counted.
   */
  #schedule(): void {
    if (this.#timeShare > 0) this.#scheduledAtMs = this.#clock.monotonicMs();
    const jobs = Math.ceil((jobsMax * this.#turnMs) / turnMsMax);
    this.#scheduled = Math.min(this.#waiting.length, Math.max(jobs, this.#owed));
    for (let count = this.#scheduled; count > 0; count--) this.#clock.atTurnEnd(this.#runOne);
  }

  readonly #runOne = (): void => {
    this.#scheduled--;
    const job = this.#hasTime() ? this.#waiting.shift() : undefined;
    // Schedule first, so that a job that throws does not block the others.
    if (this.#scheduled === 0 && this.#waiting.length > 0) this.#schedule();
    job?.();
  };

  get #owed(): number {
    return Math.floor(this.#waiting.length * this.#shareMin);
  }

  #hasTime(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#beganMs === undefined) {
      this.#beganMs = nowMs;
      const sharedMs = this.#waiting.length === 0 ? 0 : (nowMs - this.#scheduledAtMs) * this.#timeShare;
      this.#turnMs = Math.min(crowdedTurnMsMax, Math.max(turnMsMax, sharedMs));
      this.#clock.atTurnEnd(this.#endTurn);
    }
    const limitMs = this.#jobs < this.#owed ? crowdedTurnMsMax : this.#turnMs;
    return this.#jobs++ < this.#jobsMin || nowMs - this.#beganMs < limitMs;
  }

  readonly #endTurn = (): void => {
    this.#beganMs = undefined;
    this.#jobs = 0;
  };
}
