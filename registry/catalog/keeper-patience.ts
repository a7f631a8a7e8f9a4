// How long a reader goes on returning an instance that has vanished, while it waits for the keeper
// to hold it or to say that it has decided. Pure.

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

/** `expected`: it is catching up, or this process is a candidate. */
export type KeeperState = 'none' | 'expected' | 'current';

export interface Wait {
  /** The reader has not seen the deletion itself: the instance was missing from a snapshot. */
  readonly isUnseen: boolean;
  /** The wait is over at 1. */
  readonly spent: number;
}

/** The part of the wait that is spent after `ms` more with the keeper in this state. */
export function spentAfter({ isUnseen, spent }: Wait, ms: number, keeper: KeeperState): number {
  if (keeper === 'none') return spent + ms / decisionMaxMs;
  return spent + ms / (keeper === 'current' && isUnseen ? unseenMaxMs : keeperMaxMs);
}
