// Computes the difference between the desired records and the known contents of the cluster: a pure
// function, tested with tables. Ownership is the lease: a key is ours if it belongs to a lease that
// this agent was granted. A key that belongs to another lease is left alone until it is deleted,
// even if we want it too. So the newest claim wins, and two incarnations of one agent never keep
// overwriting each other.

import type { DesiredRecords } from './desired-record.ts';

/** What this agent knows about a key that it has put. */
export type Publication =
  | {
      readonly kind: 'held';
      readonly subject?: string | undefined;
      readonly value: string;
      readonly essence: string;
      readonly leaseId: bigint;
      readonly modRevision: number;
      /** On the monotonic clock. */
      readonly putAtMs: number;
    }
  /** The key belongs to another lease. */
  | { readonly kind: 'yielded'; readonly leaseId: bigint };

export type Publications = ReadonlyMap<string, Publication>;

export interface Situation {
  readonly desired: DesiredRecords;
  readonly published: Publications;
  readonly leaseId: bigint;
  readonly nowMs: number;
  /** If a record differs only in its text, it is written again once its last write is this old. */
  readonly wordingDelayMs: number;
  /** Keys under our earlier leases count as under `leaseId`, if they are not wanted. */
  readonly deletesRetired?: boolean | undefined;
}

export interface Plan {
  readonly puts: readonly string[];
  /** Keys under our lease that are no longer wanted. */
  readonly deletes: readonly string[];
  /**
   * The same, but grouped by the new key that replaces them: an instance that moves must not be
   * missing in between.
   */
  readonly replaced: ReadonlyMap<string, readonly string[]>;
  /** Keys to forget without a call, because they are not or no longer under our lease. */
  readonly forgotten: readonly string[];
  /** The time in ms until the next delayed put is due. */
  readonly nextDueMs: number | undefined;
}

export function reconcile(situation: Situation): Plan {
  const { desired, published, leaseId, nowMs, wordingDelayMs, deletesRetired = false } = situation;
  const puts: string[] = [];
  let nextDueMs: number | undefined;
  for (const [key, record] of desired) {
    const known = published.get(key);
    if (known?.kind === 'yielded') continue;
    if (known === undefined || known.leaseId !== leaseId || known.essence !== record.essence) {
      puts.push(key);
    } else if (known.value !== record.value) {
      const dueMs = known.putAtMs + wordingDelayMs - nowMs;
      if (dueMs <= 0) puts.push(key);
      else nextDueMs = Math.min(nextDueMs ?? dueMs, dueMs);
    }
  }
  const unwanted = [...published].filter(([key]) => !desired.has(key));
  const isOurs = ([, known]: [string, Publication]): boolean =>
    known.kind === 'held' && (deletesRetired || known.leaseId === leaseId);
  const successors = new Map(puts.map((key) => [desired.get(key)?.subject ?? key, key]));
  const deletes: string[] = [];
  const replaced = new Map<string, string[]>();
  for (const [key, known] of unwanted.filter(isOurs)) {
    const successor = known.kind === 'held' ? successors.get(known.subject ?? key) : undefined;
    if (successor === undefined) deletes.push(key);
    else replaced.set(successor, [...(replaced.get(successor) ?? []), key]);
  }
  return {
    puts,
    deletes,
    replaced,
    forgotten: unwanted.filter((entry) => !isOurs(entry)).map(([key]) => key),
    nextDueMs,
  };
}

/** The state of one key in the cluster. */
export interface Observation {
  readonly modRevision: number;
  /** 0n if the key has no lease. */
  readonly leaseId: bigint;
}

export type RecordState =
  /** Unchanged since our put. */
  | 'intact'
  /** Deleted, changed, or without its lease: must be put again. */
  | 'damaged'
  /** The key now belongs to another lease. */
  | 'taken';

/**
 * Evaluates a key that we have put or yielded. `ours` are all leases that this agent was granted
 * and that may still exist: right after a lease was lost, the keys belong to the old one until they
 * are put again.
 */
export function judge(known: Publication, seen: Observation | undefined, ours: ReadonlySet<bigint>): RecordState {
  if (seen === undefined || seen.leaseId === 0n) return 'damaged';
  if (!ours.has(seen.leaseId)) return 'taken';
  if (known.kind === 'yielded') return 'damaged';
  return seen.modRevision === known.modRevision ? 'intact' : 'damaged';
}
