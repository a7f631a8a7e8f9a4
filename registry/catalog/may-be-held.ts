// Decides whether the keeper may yet hold an instance that a reader misses, and how long the reader waits
// for that. Readers of the whole registry and of a part both ask `mayBeHeld`; the other files only gather
// the facts. While it says yes, a reader returns the instance if it has it, and otherwise denies nothing. Pure.

import { isHeld, viewsOf } from '../keeper/hold-rule.ts';
import type { Instance } from '../records/instances/instance.ts';
import type { Split } from '../records/routing/split.ts';

/**
 * The wait if no keeper is in sight. A decision takes milliseconds, or some seconds if the keeper has
 * died at the same time.
 */
export const decisionMaxMs = 10_000;
/** A keeper that exists or is being elected is held up by a busy cluster. It gets as long as a hold lasts. */
const keeperMaxMs = 600_000;
/**
 * The keeper may have decided long ago about a deletion that the reader did not see, and then says
 * nothing more. Within this time, a keeper that has yet to decide does so, or loses its key.
 */
const unseenMaxMs = 6_000;

/** A reader that lacks the instances can only give errors meanwhile, so it waits a minute at most. */
const blindMaxMs = 60_000;

/** `expected`: it is catching up, or this process is a candidate. `no room`: the store is too full to elect one. */
export type KeeperState = 'none' | 'no room' | 'expected' | 'current';

/** The instances that a reader has of one service, and those of them that wait for a decision. */
export interface KnownInstances {
  readonly all: readonly Instance[];
  readonly waiting: readonly Instance[];
}

/** What a reader has instead of a keeper, while the store is too full to elect one. */
export interface FullStore {
  isAlive(instance: Instance): boolean;
  splitOf(service: string): Split;
}

/** What a reader knows of the keeper. */
export interface KeeperFacts {
  readonly state: KeeperState;
  /** The revision up to which it has decided; 0 if the reader does not know. */
  readonly decided: number;
  /** How many leases there were at that revision, if it has saved that. */
  readonly leaseCount?: number | undefined;
}

/** Why a reader misses an instance. `revision` is that of the deletion, or of the read that lacked the instance. */
export type Gap =
  /** The reader had the instance. `isUnseen`: it has not seen the deletion itself. */
  | { readonly kind: 'instance'; readonly revision: number; readonly isUnseen: boolean }
  /** Any instance may have expired just before a read. `leases`: those that are left of what the keeper has counted. */
  | { readonly kind: 'read'; readonly revision: number; readonly leases: number }
  /** The keeper lists a name that has no instance. It removes a name only after its decision. */
  | { readonly kind: 'empty name' }
  /** The list of names was read while the keeper was absent or catching up. */
  | { readonly kind: 'stale list' };

/** `spent` is the part of its grace period that the reader has used, from 0 to 1. */
export function mayBeHeld(gap: Gap, { decided, leaseCount, state }: KeeperFacts, spent = 0): boolean {
  if (spent >= 1 || ('revision' in gap && decided >= gap.revision)) return false;
  if (gap.kind === 'read') return leaseCount !== undefined && leaseCount !== gap.leases;
  return gap.kind !== 'stale list' || state !== 'current';
}

/** The time that is the whole grace period while the keeper is in this state. See `wouldBeHeld` for `isKept`. */
export function graceMs(
  { kind, isUnseen }: { readonly kind: Gap['kind']; readonly isUnseen?: boolean },
  state: KeeperState,
  isKept: () => boolean = () => false,
): number {
  if (state === 'none' || (state === 'no room' && !isKept())) return decisionMaxMs;
  if (kind !== 'instance') return blindMaxMs;
  return state === 'current' && isUnseen ? unseenMaxMs : keeperMaxMs;
}

/** Agents cannot register again while the store is full, so a reader keeps what a keeper would hold. */
export function wouldBeHeld({ all, waiting }: KnownInstances, store: FullStore): (instance: Instance) => boolean {
  const views = viewsOf(store.splitOf(waiting[0]?.service ?? '')).filter((isInView) => {
    const vanished = waiting.filter(isInView).length;
    return isHeld({ vanished, present: Math.max(0, all.filter(isInView).length - vanished), fading: 0 });
  });
  return (instance) => views.some((isInView) => isInView(instance)) && store.isAlive(instance);
}
