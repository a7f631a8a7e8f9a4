// The leader's work for leases: it revokes expired ones, checkpoints the remaining time of long
// ones, and renews. Its decisions go through the log with its term, and apply drops them in any
// other term: a leader that was replaced without knowing it must not end a lease that its successor
// renewed (etcd-io/etcd#15247).

import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { emptyCommand } from '../commands/empty-command.ts';
import type { Command, LeaseRemainder } from '../commands/generated/commands.ts';
import type { Lease, Lessor } from './lessor.ts';

/**
 * How long a lease may go without renewal before its remaining time is written to the log (etcd: 5
 * minutes).
 */
export const leaseCheckpointEveryMs = 300_000;
/** Most expired leases revoked per round (etcd: 1,000 a second). */
const expiriesPerRound = 500;
const expiryRetryMs = 3_000;

export interface LeaseExpiryOptions {
  readonly lessor: Lessor;
  /** That of lease-clock.ts. */
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly log: Logger;
  readonly term: () => number;
  readonly propose: (command: Command) => Promise<object>;
}

export class LeaseExpiry {
  readonly #options: LeaseExpiryOptions;

  constructor(options: LeaseExpiryOptions) {
    this.#options = options;
  }

  /** Call this a few times a second while this member is the leader. */
  work(): void {
    const { lessor, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const id of lessor.takeExpired(nowMs, expiriesPerRound, expiryRetryMs)) this.#revoke(id);
    const due = lessor.takeCheckpoints(nowMs);
    if (due.length > 0)
      this.#checkpoint(due).catch((error: Error) => this.#complain('could not checkpoint leases', error));
  }

  /**
   * Renews a lease. Returns its TTL in seconds, or null if the lease does not exist. If the log has
   * a checkpoint of its remaining time, that is undone first; otherwise a new leader would end the
   * lease too early.
   */
  renew(id: bigint): MaybePromise<number | null> {
    const { lessor, clock } = this.#options;
    const ttl = lessor.renew(id, clock.monotonicMs());
    const lease = lessor.lookup(id);
    return ttl !== null && lease !== undefined && lease.checkpointToUndo !== 0 ? this.#renewCheckpointed(lease) : ttl;
  }

  has(id: bigint): boolean {
    return this.#options.lessor.lookup(id) !== undefined;
  }

  /** A keepalive has arrived. The lease must not expire while its answer waits for a majority. */
  heard(id: bigint): void {
    this.#options.lessor.extend(id, this.#options.clock.monotonicMs());
  }

  async #renewCheckpointed(lease: Lease): Promise<number | null> {
    const { lessor, clock } = this.#options;
    const number = lease.checkpointToUndo;
    await this.#checkpoint([{ id: lease.id, remaining: 0 }]);
    // A checkpoint taken meanwhile comes later in the log and needs its own undo.
    if (lease.checkpointToUndo === number) lease.checkpointToUndo = 0;
    return lessor.renew(lease.id, clock.monotonicMs());
  }

  /** The remaining time in whole seconds, or null if the lease does not exist. */
  remaining(id: bigint): number | null {
    const { lessor, clock } = this.#options;
    const lease = lessor.lookup(id);
    return lease === undefined ? null : lessor.remainingSeconds(lease, clock.monotonicMs());
  }

  #checkpoint(leases: LeaseRemainder[]): Promise<object> {
    const { propose, term } = this.#options;
    return propose({ ...emptyCommand, leaseCheckpoint: { term: term(), leases } });
  }

  #revoke(id: bigint): void {
    const { propose, term } = this.#options;
    propose({ ...emptyCommand, leaseRevoke: { id, expiryTerm: term() } }).catch((error: Error) =>
      this.#complain('could not revoke an expired lease, will retry', error, id),
    );
  }

  #complain(what: string, error: Error, id?: bigint): void {
    this.#options.log.warn(what, { ...(id === undefined ? {} : { lease: id.toString(16) }), error: error.message });
  }
}
