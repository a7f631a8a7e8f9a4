// How long a reader goes on returning an instance that has vanished, while it waits for the keeper
// to hold it or to say that it has decided. Pure.

import { isHeld, viewsOf } from '../keeper/hold-rule.ts';
import type { Instance } from '../model/instance.ts';
import type { Split } from '../model/split.ts';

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

export interface Wait {
  /** The reader has not seen the deletion itself: the instance was missing from a snapshot. */
  readonly isUnseen: boolean;
  /** The wait is over at 1. */
  readonly spent: number;
}

/** The part of the wait that is spent after `ms` more with the keeper in this state. See `wouldBeHeld` for `isKept`. */
export function spentAfter({ isUnseen, spent }: Wait, ms: number, keeper: KeeperState, isKept: () => boolean): number {
  if (keeper === 'none' || (keeper === 'no room' && !isKept())) return spent + ms / decisionMaxMs;
  return spent + ms / (keeper === 'current' && isUnseen ? unseenMaxMs : keeperMaxMs);
}

/** Agents cannot register again while the store is full, so a reader keeps what a keeper would hold. */
export function wouldBeHeld({ all, waiting }: KnownInstances, store: FullStore): (instance: Instance) => boolean {
  const views = viewsOf(store.splitOf(waiting[0]?.service ?? '')).filter((isInView) => {
    const vanished = waiting.filter(isInView).length;
    return isHeld({ vanished, present: Math.max(0, all.filter(isInView).length - vanished), fading: 0 });
  });
  return (instance) => views.some((isInView) => isInView(instance)) && store.isAlive(instance);
}
