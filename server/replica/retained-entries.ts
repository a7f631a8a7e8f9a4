// How many applied entries a member keeps in memory. A follower that needs older ones from its
// leader is sent a snapshot. Pure.
//
// Example, entries of 1 MiB and all 1,024 of them present: a follower keeps 16, and so does a leader
// whose followers are up to date. If one of them lacks 40, the leader keeps 40; if it lacks all, 64.

/** Every member keeps this much, because it may become the leader of one that lags. */
const spareBytesMax = 16 * 1024 * 1024;
/** For entries that a follower is known to lack. */
const lackedBytesMax = 64 * 1024 * 1024;

export interface AppliedEntries {
  /** How many may be kept at most. */
  readonly countMax: number;
  /** How many the slowest follower lacks; 0 on a member that does not lead. */
  readonly lacked: number;
  /** The size of the newest `count`. */
  readonly bytesOf: (count: number) => number;
}

export function retainedCount({ countMax, lacked, bytesOf }: AppliedEntries): number {
  const within = (wanted: number, bytesMax: number): number => {
    let count = wanted;
    while (count > 0 && bytesOf(count) > bytesMax) count >>= 1;
    return count;
  };
  return Math.max(within(countMax, spareBytesMax), within(Math.min(countMax, lacked), lackedBytesMax));
}
