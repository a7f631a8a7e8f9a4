// The leader that this member knows, for metrics and for the log, which is where operators look
// first when calls hang. An ordinary election is not worth a warning, so a missing leader is logged
// only after a while.

import type { ReplicaOptions } from './replica-options.ts';

type KnownLeaderOptions = Pick<ReplicaOptions, 'raft' | 'clock' | 'logger' | 'electionMs'>;

export class KnownLeader {
  /** Number of leaders elected so far, as seen by this member. */
  changes = 0;
  /** When the current leader became known, or was lost, on the monotonic clock. */
  sinceMs: number;
  readonly #options: KnownLeaderOptions;
  #leader = 0n;
  #isMissed = false;

  constructor(options: KnownLeaderOptions) {
    this.#options = options;
    this.sinceMs = options.clock.monotonicMs();
  }

  /** Call this after anything that may have changed the leader. Returns whether it has. */
  note(): boolean {
    const { raft, clock, logger } = this.#options;
    const { leader } = raft;
    if (leader === this.#leader) return false;
    this.#leader = leader;
    this.sinceMs = clock.monotonicMs();
    if (leader === 0n) return true;
    this.changes++;
    this.#isMissed = false;
    // This member logs its own leadership when it begins, with its first commit.
    if (leader !== raft.id) logger.info('new leader', { leader: leader.toString(16), term: raft.currentTerm });
    return true;
  }

  /** Call this periodically. */
  look(): void {
    const { raft, clock, logger, electionMs } = this.#options;
    if (this.#leader !== 0n || this.#isMissed || clock.monotonicMs() - this.sinceMs < 3 * electionMs) return;
    this.#isMissed = true;
    logger.warn('there is no leader: writes and linearizable reads wait until a majority of the voters is connected', {
      voters: Array.from(raft.voters, (id) => id.toString(16)).join(),
      term: raft.currentTerm,
    });
  }
}
