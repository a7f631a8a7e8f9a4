// Questions about leases, which only the leader can answer: it alone knows their deadlines. Asks
// the leader for a caller on this member, and answers other members if this one is the leader.

import type { Clock } from '../../common/runtime/clock.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import type { Raft } from '../raft/raft.ts';
import type { Forwarder, LeaderWork } from './forwarder.ts';
import { RenewalBatches } from './renewal-batches.ts';

export interface LeaderLeases extends Pick<LeaderWork, 'renew' | 'remaining'> {
  heard(lease: bigint): void;
  has(lease: bigint): boolean;
}

export interface LeaderQuestionsOptions {
  readonly raft: Raft;
  readonly clock: Clock;
  readonly leases: LeaderLeases;
  readonly forwarder: Pick<Forwarder, 'question' | 'remaining'>;
  readonly requestTimeoutMs: number;
  /** How long to wait before asking the next leader. */
  readonly retryMs: number;
  readonly linearizer: { linearize(): MaybePromise<void>; linearizeLease(lease: bigint): MaybePromise<void> };
  /** Whether this member is the leader and has applied the first entry of its term. */
  readonly isLeading: () => boolean;
  readonly isStopped: () => boolean;
}

export class LeaderQuestions {
  readonly #options: LeaderQuestionsOptions;
  readonly #batches: RenewalBatches;

  constructor(options: LeaderQuestionsOptions) {
    this.#batches = new RenewalBatches(options.forwarder, options.clock);
    this.#options = options;
  }

  // ---- asking

  /** See `Replica.renewLease`. */
  renew(lease: bigint): Promise<number | null> {
    return this.#ask(
      () => this.renewFor(lease),
      (leader) => this.#batches.renew(leader, lease),
    );
  }

  /** See `Replica.remainingTtl`. */
  remaining(lease: bigint): Promise<number | null> {
    return this.#ask(
      () => this.remainingFor(lease),
      async (leader) => {
        // The caller goes on to look at the keys of the lease here.
        await this.#options.linearizer.linearize();
        return this.#options.forwarder.remaining(leader, lease);
      },
    );
  }

  /**
   * Asks the leader, and asks again as long as the question certainly did not reach one. These
   * questions can be repeated safely.
   */
  async #ask<T>(own: () => MaybePromise<T>, other: (leader: bigint) => Promise<T>): Promise<T> {
    const { raft, clock, requestTimeoutMs, retryMs, isStopped } = this.#options;
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs;
    for (;;) {
      if (raft.leader === 0n || isStopped()) await this.#whenLeaderKnown();
      try {
        return await (raft.role === 'leader' ? own() : other(raft.leader));
      } catch (error) {
        if (!isApiError(error, 'notLeader') || isStopped() || clock.monotonicMs() >= deadlineMs) throw error;
      }
      await new Promise<void>((resolve) => clock.after(retryMs, resolve));
    }
  }

  /**
   * A linearizable read needs a leader that has committed an entry in its term, and so does every
   * request to the leader.
   */
  async #whenLeaderKnown(): Promise<void> {
    await this.#options.linearizer.linearize();
    if (this.#options.raft.leader === 0n) throw apiError('noLeader');
  }

  // ---- answering other members

  renewFor(lease: bigint): Promise<number | null> {
    if (this.#options.isLeading()) this.#options.leases.heard(lease);
    return this.#confirmed(() => this.#options.leases.renew(lease), lease);
  }

  remainingFor(lease: bigint): Promise<number | null> {
    return this.#confirmed(() => this.#options.leases.remaining(lease));
  }

  /**
   * Does something that only the leader may do, once a majority has confirmed that this member is
   * still the leader. A member that was paused for a while may have been replaced without knowing
   * it, and a lease that it renewed would still expire at the next leader (etcd's LeaseRenew,
   * ensureLeadership).
   */
  async #confirmed<T>(work: () => MaybePromise<T>, renewed?: bigint): Promise<T> {
    const { linearizer, raft } = this.#options;
    if (raft.role !== 'leader') throw apiError('notLeader');
    await (renewed === undefined ? linearizer.linearize() : linearizer.linearizeLease(renewed));
    return this.#inOffice(work);
  }

  /**
   * This member may have become leader while its read was waiting to be applied. Until it has
   * applied the first entry of its term, its leases have no deadlines, and a deadline set before
   * that would undo a renewal.
   */
  #inOffice<T>(work: () => MaybePromise<T>): MaybePromise<T> {
    if (!this.#options.isLeading()) throw apiError('notLeader');
    return work();
  }
}
