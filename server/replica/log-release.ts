// Decides how much of the log is kept. On disk, it periodically flushes the state store, and then
// deletes the segments that this covers. In memory, it keeps a limited number of entries.

import type { ReplicaOptions } from './replica-options.ts';

export class LogRelease {
  readonly #options: ReplicaOptions;
  #bytesSince = 0;
  #running: Promise<void> | null = null;
  #stopped = false;

  constructor(options: ReplicaOptions) {
    this.#options = options;
  }

  /** Counts bytes appended to the log. */
  appended(bytes: number): void {
    this.#bytesSince += bytes;
  }

  /** Keeps some applied entries in memory for followers that are slightly behind; none in a cluster of one member. */
  discardApplied(applied: number): void {
    const { members, raft, retainedEntries } = this.#options;
    const { voters, learners } = members();
    const { log } = raft;
    const newer = log.bytesAfter(applied);
    const keep = retainedCount({
      countMax: voters.length + learners.length > 1 ? Math.min(retainedEntries, applied - log.firstIndex + 1) : 0,
      lacked: Math.max(0, ...raft.memberStatus().map(({ matchIndex }) => applied - matchIndex)),
      bytesOf: (count) => log.bytesAfter(applied - count) - newer,
    });
    if (applied > keep) log.discardTo(applied - keep);
  }

  /** Starts a round if one is due and none is running. */
  maybeStart(): void {
    const { releaseBytes } = this.#options;
    if (this.#bytesSince <= releaseBytes || this.#running !== null || this.#stopped) return;
    this.#bytesSince = 0;
    this.#running = this.#round().finally(() => {
      this.#running = null;
    });
  }

  /** Starts no more rounds, and waits for the current one. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  async #round(): Promise<void> {
    const { rows, log, raft, onFailure } = this.#options;
    const reported = (error: Error | null): void => {
      if (error !== null && !this.#stopped) onFailure(error);
    };
    try {
      const index = await rows.flush();
      if (this.#stopped) return;
      // The log releases committed entries only, and it may not have the newest commit index yet.
      log.append({ hardState: raft.hardState }, reported);
      log.release(index, reported);
    } catch (error) {
      reported(error as Error);
    }
  }
}

/** Every member keeps this much, because it may become the leader of one that lags. */
const spareBytesMax = 16 * 1024 * 1024;
/** For entries that a follower is known to lack. */
const lackedBytesMax = 64 * 1024 * 1024;

interface AppliedEntries {
  /** How many may be kept at most. */
  readonly countMax: number;
  /** How many the slowest follower lacks; 0 on a member that does not lead. */
  readonly lacked: number;
  /** The size of the newest `count`. */
  readonly bytesOf: (count: number) => number;
}

/**
 * How many applied entries a member keeps in memory. A follower that needs older ones from its leader is sent a
 * snapshot.
 *
 * Example, entries of 1 MiB and all 1,024 of them present: a follower keeps 16, and so does a leader whose followers
 * are up to date. If one of them lacks 40, the leader keeps 40; if it lacks all, 64.
 */
export function retainedCount({ countMax, lacked, bytesOf }: AppliedEntries): number {
  const within = (wanted: number, bytesMax: number): number => {
    let count = wanted;
    while (count > 0 && bytesOf(count) > bytesMax) count >>= 1;
    return count;
  };
  return Math.max(within(countMax, spareBytesMax), within(Math.min(countMax, lacked), lackedBytesMax));
}
