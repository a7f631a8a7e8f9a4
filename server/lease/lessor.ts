// Leases: which ones exist, which keys are attached to them, and (only on the leader) when they
// expire. The replicated part (id, TTL, keys, checkpoint) changes only through apply. Deadlines are
// this member's own, on a monotonic clock. They start when it becomes leader, so no lease expires
// before its TTL has passed since its last acknowledged keepalive. A checkpoint records the
// remaining time of a long TTL, so that a new leader does not grant the whole TTL again (etcd
// lease/lessor.go).

import { encode } from '../../common/wire/protobuf/codec.ts';
import { type LeaseRemainder, LeaseRow } from '../commands/generated/commands.ts';
import { encodeLeaseKey } from '../storage/keys.ts';
import type { RowStore } from '../storage/row-store.ts';
import { ExpiryQueue } from './expiry-queue.ts';
import { LeaseKeys } from './lease-keys.ts';

/**
 * The expiry queue is cleaned up once it has at least this many entries and most of them are
 * outdated.
 */
const expiriesMin = 1024;

/** Largest TTL a client may ask for, in seconds (etcd lease.MaxLeaseTTL). */
export const leaseTtlSecondsMax = 9_000_000_000;

/** Most leases in one checkpoint (etcd maxLeaseCheckpointBatchSize). */
const checkpointLeasesMax = 1000;

interface Expiry {
  readonly atMs: number;
  readonly lease: Lease;
}

export interface Lease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  readonly keys: LeaseKeys;
  /**
   * Remaining time at the last checkpoint; 0 if the lease has been renewed since, or has no
   * checkpoint.
   */
  remainingSeconds: number;
  /**
   * When it expires, on this member's monotonic clock; Infinity if this member is not the leader.
   */
  deadlineMs: number;
  /** When its next checkpoint is due; every renewal postpones it. */
  checkpointMs: number;
  /**
   * Number of a checkpoint that is in the log, or on its way there, and that the next renewal must
   * undo; 0 if none. Leader only.
   */
  checkpointToUndo: number;
  /** Called when the lease no longer exists. Only the member that took the grant has one. */
  ended: (() => void) | undefined;
}

/** Numbers since this member started; for metrics. */
export interface LeaseCounts {
  granted: number;
  revoked: number;
  /** How many of the revoked leases had expired. */
  expired: number;
  /** Counted on the leader only. */
  renewed: number;
}

export class Lessor {
  readonly #rows: RowStore;
  #leases = new Map<bigint, Lease>();
  readonly #expiries = new ExpiryQueue<Expiry>();
  readonly #checkpoints = new ExpiryQueue<Expiry>();
  readonly #checkpointEveryMs: number;
  #leading = false;
  #checkpointsTaken = 0;
  readonly counts: LeaseCounts = { granted: 0, revoked: 0, expired: 0, renewed: 0 };

  constructor(rows: RowStore, checkpointEveryMs: number) {
    this.#rows = rows;
    this.#checkpointEveryMs = checkpointEveryMs;
  }

  get size(): number {
    return this.#leases.size;
  }

  /**
   * Length of the expiry queue, including entries of leases that no longer exist; for tests of the
   * limit.
   */
  get queuedExpiries(): number {
    return this.#expiries.size;
  }

  lookup(id: bigint): Lease | undefined {
    return this.#leases.get(id);
  }

  /** Lease ids in no particular order. */
  ids(): Iterable<bigint> {
    return this.#leases.keys();
  }

  /**
   * Sorted by expiry, the next one first. Only the leader knows the expiries; other members return
   * the order of granting.
   */
  byExpiry(): Lease[] {
    return [...this.#leases.values()].sort((a, b) => {
      return a.deadlineMs === b.deadlineMs ? 0 : a.deadlineMs - b.deadlineMs;
    });
  }

  /** Applies a grant; the caller has checked that the id is free. */
  grant(id: bigint, ttlSeconds: number, nowMs: number): void {
    this.counts.granted++;
    const lease = this.restore({ id, ttl: ttlSeconds, remaining: 0 });
    this.#persist(lease);
    if (this.#leading) this.#schedule(lease, nowMs);
  }

  /** Restores a lease from its row at start. */
  restore({ id, ttl, remaining }: LeaseRow): Lease {
    const lease: Lease = {
      id,
      ttlSeconds: ttl,
      keys: new LeaseKeys(),
      remainingSeconds: remaining,
      deadlineMs: Number.POSITIVE_INFINITY,
      checkpointMs: Number.POSITIVE_INFINITY,
      checkpointToUndo: 0,
      ended: undefined,
    };
    this.#leases.set(id, lease);
    return lease;
  }

  /** Applies a checkpoint; 0 seconds undo the last one. Ignores leases that no longer exist. */
  checkpoint(id: bigint, remainingSeconds: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.remainingSeconds === remainingSeconds) return;
    lease.remainingSeconds = remainingSeconds;
    this.#persist(lease);
  }

  #persist({ id, ttlSeconds, remainingSeconds }: Lease): void {
    this.#rows.put(encodeLeaseKey(id), encode(LeaseRow, { id, ttl: ttlSeconds, remaining: remainingSeconds }));
  }

  /**
   * Applies a revocation: removes the lease. Returns its keys in order, to be deleted in one
   * transaction.
   */
  revoke(id: bigint): string[] {
    const lease = this.#leases.get(id);
    if (lease === undefined) return [];
    this.counts.revoked++;
    this.#leases.delete(id);
    this.#rows.delete(encodeLeaseKey(id));
    lease.ended?.();
    // The queues may keep the lease for a while, and this would keep the call that granted it.
    lease.ended = undefined;
    // Otherwise, leases that are revoked long before they expire would fill the queue.
    for (const queue of [this.#expiries, this.#checkpoints]) {
      if (queue.size >= expiriesMin && queue.size > 2 * this.#leases.size) {
        queue.retain((expiry) => this.#isCurrent(expiry));
      }
    }
    return [...lease.keys].sort();
  }

  /**
   * Moves a key from one lease to another; 0n means "no lease". Leases that no longer exist are
   * ignored.
   */
  moveKey(key: string, from: bigint, to: bigint): void {
    this.#leases.get(from)?.keys.delete(key);
    this.#leases.get(to)?.keys.add(key);
  }

  /** Takes over the state of `other`. A member that receives a snapshot is not the leader. */
  adopt(other: Lessor): void {
    this.demote();
    const before = this.#leases;
    this.#leases = other.#leases;
    for (const { id, ended } of before.values()) if (ended !== undefined) this.onEnd(id, ended);
  }

  /** Calls `ended` once the lease no longer exists, which may be now. */
  onEnd(id: bigint, ended: () => void): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) ended();
    else lease.ended = ended;
  }

  /**
   * This member became leader: every lease gets its checkpointed remaining time, or its whole TTL,
   * starting now (etcd's Promote).
   */
  promote(nowMs: number): void {
    this.demote();
    this.#leading = true;
    for (const lease of this.#leases.values()) this.#schedule(lease, nowMs);
  }

  demote(): void {
    this.#leading = false;
    this.#expiries.clear();
    this.#checkpoints.clear();
    for (const lease of this.#leases.values()) lease.deadlineMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Handles a keepalive. Returns the TTL in seconds, or null if the lease does not exist or has
   * expired: its revocation may already be in the log. Leader only. If the lease has a
   * `checkpointToUndo`, a new leader will honor the renewal only once that is undone.
   */
  renew(id: bigint, nowMs: number): number | null {
    const lease = this.extend(id, nowMs);
    if (lease === undefined) return null;
    this.counts.renewed++;
    lease.checkpointMs = nowMs + this.#checkpointEveryMs;
    return lease.ttlSeconds;
  }

  /** Moves the deadline, unless it has passed. That promises nothing, so it needs no confirmation. */
  extend(id: bigint, nowMs: number): Lease | undefined {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.deadlineMs <= nowMs) return undefined;
    // The queue is corrected later, when the old deadline comes up.
    lease.deadlineMs = nowMs + lease.ttlSeconds * 1000;
    return lease;
  }

  /** The remaining time in whole seconds, rounded down as in etcd; never negative. */
  remainingSeconds(lease: Lease, nowMs: number): number {
    if (lease.deadlineMs === Number.POSITIVE_INFINITY) return lease.ttlSeconds;
    return Math.max(0, Math.floor((lease.deadlineMs - nowMs) / 1000));
  }

  /**
   * Returns at most `limit` expired leases. Each is returned again after `retryMs` if its
   * revocation has not been applied by then.
   */
  takeExpired(nowMs: number, limit: number, retryMs: number): bigint[] {
    const expired: bigint[] = [];
    while (expired.length < limit) {
      const next = this.#expiries.peek();
      if (next === undefined || next.atMs > nowMs) break;
      this.#expiries.pop();
      const { lease } = next;
      if (!this.#isCurrent(next)) continue;
      if (lease.deadlineMs > nowMs) {
        this.#expiries.push({ atMs: lease.deadlineMs, lease });
        continue;
      }
      expired.push(lease.id);
      this.#expiries.push({ atMs: nowMs + retryMs, lease });
    }
    return expired;
  }

  /**
   * Returns leases that were not renewed for the checkpoint interval, with their remaining seconds,
   * rounded up. Each is returned again after another interval.
   */
  takeCheckpoints(nowMs: number): LeaseRemainder[] {
    const due: LeaseRemainder[] = [];
    while (due.length < checkpointLeasesMax) {
      const next = this.#checkpoints.peek();
      if (next === undefined || next.atMs > nowMs) break;
      this.#checkpoints.pop();
      const { lease } = next;
      if (!this.#isCurrent(next) || lease.deadlineMs <= nowMs) continue;
      if (lease.checkpointMs <= nowMs) {
        due.push({ id: lease.id, remaining: Math.ceil((lease.deadlineMs - nowMs) / 1000) });
        lease.checkpointToUndo = ++this.#checkpointsTaken;
        lease.checkpointMs = nowMs + this.#checkpointEveryMs;
      }
      this.#queueCheckpoint(lease);
    }
    return due;
  }

  /** A TTL no longer than the interval needs no checkpoint: it may start again with each leader. */
  #queueCheckpoint(lease: Lease): void {
    if (lease.ttlSeconds * 1000 > this.#checkpointEveryMs) this.#checkpoints.push({ atMs: lease.checkpointMs, lease });
  }

  /** Whether the queued lease still exists; its id may be in use by a newer lease. */
  #isCurrent({ lease }: Expiry): boolean {
    return this.#leases.get(lease.id) === lease;
  }

  #schedule(lease: Lease, nowMs: number): void {
    lease.deadlineMs = nowMs + (lease.remainingSeconds || lease.ttlSeconds) * 1000;
    lease.checkpointToUndo = lease.remainingSeconds > 0 ? ++this.#checkpointsTaken : 0;
    lease.checkpointMs = nowMs + this.#checkpointEveryMs;
    this.#expiries.push({ atMs: lease.deadlineMs, lease });
    this.#queueCheckpoint(lease);
  }
}
