// Decides what a linearizable read waits for: nothing on the only voter, otherwise the round of its
// turn. The renewal of a lease need not wait for a large deletion. The rounds are in read-rounds.ts,
// and the driver (replica.ts) passes them to the core.

import type { MaybePromise } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import type { ApplyLoop } from './apply-loop.ts';
import type { ReadBatches } from './read-rounds.ts';
import type { ReplicaOptions } from './replica-options.ts';

export interface LinearizerOptions extends Pick<ReplicaOptions, 'raft' | 'clock' | 'leases' | 'requestTimeoutMs'> {
  readonly rounds: Pick<ReadBatches, 'join' | 'nextConfirmed'>;
  readonly applyLoop: Pick<ApplyLoop, 'isInterrupted' | 'mayRevoke'>;
  readonly isLeading: () => boolean;
  readonly isStopped: () => boolean;
  /** Called at the end of a turn in which reads have joined a round. */
  readonly onTurnEnd: () => void;
}

export class Linearizer {
  readonly #options: LinearizerOptions;
  #isScheduled = false;

  constructor(options: LinearizerOptions) {
    this.#options = options;
  }

  /** See `Replica.linearize`. */
  linearize(): MaybePromise<void> {
    const { clock, isLeading, isStopped, raft, requestTimeoutMs, rounds } = this.#options;
    if (isStopped()) throw apiError('stopped');
    // No other member can have committed anything.
    if (isLeading() && raft.isOnlyVoter && raft.log.appliedIndex === raft.log.commitIndex) return undefined;
    const round = rounds.join(clock.monotonicMs() + requestTimeoutMs);
    if (!this.#isScheduled) this.#schedule();
    return round.over;
  }

  /** Like `linearize`. It does not wait for a large deletion, unless an entry may change whether the lease exists. */
  linearizeLease(lease: bigint): MaybePromise<void> {
    const { applyLoop, leases, rounds } = this.#options;
    const over = this.linearize();
    if (over === undefined || !applyLoop.isInterrupted) return over;
    const isUnaffected = (): boolean => applyLoop.isInterrupted && leases.has(lease) && !applyLoop.mayRevoke(lease);
    return Promise.race([over, rounds.nextConfirmed().then(() => (isUnaffected() ? undefined : over))]);
  }

  #schedule(): void {
    this.#isScheduled = true;
    this.#options.clock.atTurnEnd(() => {
      this.#isScheduled = false;
      this.#options.onTurnEnd();
    });
  }
}
