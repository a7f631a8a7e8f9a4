// The leader's replication: what it sends to each member (appends, commit index, snapshots), how it
// handles the answers, and what is committed as a result. Nothing is sent while messages are being
// handled; `flush` sends once for everything that happened since the last flush, so proposals of
// one turn share a message.

import { assert } from '../../common/runtime/assert.ts';
import type { Members } from './membership.ts';
import type { AppendRejected, Outbox } from './message.ts';
import { Progress } from './progress.ts';
import { majorityIndex, quorumSize } from './quorum.ts';
import type { RaftLog } from './raft-log.ts';
import type { RaftLimits } from './types.ts';

export interface ReplicationOptions {
  readonly id: bigint;
  readonly term: number;
  readonly electionTicks: number;
  readonly log: RaftLog;
  readonly members: Members;
  readonly outbox: Outbox;
  readonly limits: RaftLimits;
}

export class Replication {
  private readonly options: ReplicationOptions;
  private readonly log: RaftLog;
  /** The progress of every other member. */
  readonly #progress = new Map<bigint, Progress>();
  /** Something happened that `flush` may have to send. */
  #due = true;
  #lackedMajority = false;

  constructor(options: ReplicationOptions) {
    this.options = options;
    this.log = options.log;
    this.membersChanged();
  }

  get isDue(): boolean {
    return this.#due;
  }

  progressOf(id: bigint): Progress | undefined {
    return this.#progress.get(id);
  }

  get all(): Iterable<Progress> {
    return this.#progress.values();
  }

  membersChanged(): void {
    const { members, id, limits } = this.options;
    for (const known of this.#progress.keys()) if (!members.has(known)) this.#progress.delete(known);
    for (const other of members.others(id)) {
      if (!this.#progress.has(other)) this.#progress.set(other, new Progress(other, this.log.lastIndex + 1, limits));
    }
    this.#due = true;
  }

  entriesAppended(): void {
    this.#due = true;
  }

  /**
   * Commits what is durable at a majority of voters, but only by counting an entry of the current
   * term: an entry of an earlier term could still be replaced (thesis 3.6.2, figure 3.7). The
   * leader counts what is stable on its own disk, not what it has appended (etcd-io/etcd#14370),
   * and does not count itself at all if it is not a voter (thesis 4.2.2).
   */
  advanceCommit(): void {
    const { id, term, members } = this.options;
    const durableIndex = (voter: bigint): number =>
      voter === id ? this.log.stableIndex : (this.#progress.get(voter)?.matchIndex ?? 0);
    const index = majorityIndex(members.voters, durableIndex);
    if (index <= this.log.commitIndex || this.log.termAt(index) !== term) return;
    this.log.commitTo(index);
    this.#due = true;
  }

  /** Makes the next flush report commits that the followers do not know about yet. */
  reportCommit(): void {
    for (const progress of this.#progress.values())
      if (this.#owes(progress) || this.#owesCommit(progress)) this.#due = true;
  }

  accepted(progress: Progress, index: number): void {
    assert(
      index <= this.log.lastIndex,
      `member ${progress.id.toString(16)} acknowledges ${index}, beyond the log's end`,
    );
    progress.accepted(index, this.log.firstIndex);
    this.advanceCommit();
    this.#due = true;
  }

  /**
   * Finding the matching entry costs at most one round trip per term, not per entry: the follower
   * names its last entry whose term is not higher than the leader's, and the leader continues from
   * its own last entry whose term is not higher than that (thesis 3.5 end; etcd-io/raft#149: going
   * back entry by entry took an hour).
   */
  rejected(progress: Progress, { index, hint }: AppendRejected): void {
    const agree = hint.term === 0 ? hint.index : this.log.lastWithTermAtMost(hint.term, hint.index);
    if (progress.rejected(index, agree)) this.#due = true;
  }

  heartbeatAnswered(progress: Progress): void {
    progress.heartbeatAnswered(progress.matchIndex < this.log.lastIndex);
    this.#due = true;
  }

  /**
   * The commit index in a heartbeat never exceeds what the member is known to have (thesis 3.5;
   * lagging_commit).
   */
  sendHeartbeats(round: number): void {
    for (const progress of this.#progress.values()) {
      const commit = Math.min(progress.matchIndex, this.log.settledIndex);
      this.options.outbox.send(progress.id, { kind: 'heartbeat', commit, round });
    }
  }

  /** Sends each member the entries that it lacks, as far as its window allows. */
  flush(): void {
    this.#due = false;
    for (const progress of this.#progress.values()) {
      while (!progress.isPaused && this.#owes(progress) && this.#sendAppend(progress));
      if (this.#owesCommit(progress)) this.#sendCommit(progress);
    }
  }

  #owes(progress: Progress): boolean {
    if (progress.appendDue) return true;
    if (progress.nextIndex <= this.log.lastIndex) return progress.takesEntries;
    return progress.state === 'probe' && progress.sentCommit < Math.min(this.log.settledIndex, progress.nextIndex - 1);
  }

  /**
   * Whether to report the commit index of entries that were sent, but perhaps not acknowledged yet.
   */
  #owesCommit(progress: Progress): boolean {
    return (
      progress.state === 'replicate' && progress.sentCommit < Math.min(this.log.settledIndex, progress.nextIndex - 1)
    );
  }

  #sendCommit(progress: Progress): void {
    const index = Math.min(this.log.settledIndex, progress.nextIndex - 1);
    const term = this.log.termAt(index);
    // Already discarded here: a member that needs it will be sent a snapshot.
    if (term === undefined) return;
    progress.sentCommit = index;
    this.options.outbox.send(progress.id, { kind: 'commit', commit: { index, term } });
  }

  #sendAppend(progress: Progress): boolean {
    const previousIndex = progress.nextIndex - 1;
    const term = this.log.termAt(previousIndex);
    if (term === undefined) return this.#requestSnapshot(progress);
    const { limits, outbox } = this.options;
    const entries = progress.takesEntries ? this.log.entriesAfter(previousIndex, limits.appendBytesMax) : [];
    const commit = this.log.settledIndex;
    outbox.send(progress.id, { kind: 'append', previous: { index: previousIndex, term }, entries, commit });
    let bytes = 0;
    for (const entry of entries) bytes += entry.data.length;
    progress.appendSent(previousIndex + entries.length, bytes, commit);
    return true;
  }

  /**
   * The entries that the member needs have been discarded, so the driver must send a snapshot, but
   * only once the member is known to be alive.
   */
  #requestSnapshot(progress: Progress): boolean {
    progress.appendDue = false;
    if (!this.isActive(progress.id)) return false;
    const index = this.log.appliedIndex;
    progress.snapshotNeeded();
    this.options.outbox.send(progress.id, { kind: 'snapshot', position: { index, term: this.log.termAt(index)! } });
    return false;
  }

  /** Every call of a client asks this, so it counts only if the last tick has found no majority. */
  get lacksMajority(): boolean {
    return this.#lackedMajority && !this.#hasMajority(0);
  }

  /** Advances the silence counters; returns whether a majority answered in time. */
  tick(graceTicks = 0): boolean {
    for (const progress of this.#progress.values()) progress.silentTicks++;
    this.#lackedMajority = !this.#hasMajority(0);
    return this.#hasMajority(graceTicks);
  }

  /** Whether a majority answered within the last election timeout (thesis 6.2), plus `graceTicks`. */
  #hasMajority(graceTicks: number): boolean {
    const { id, members } = this.options;
    let active = 0;
    for (const voter of members.voters) if (voter === id || this.isActive(voter, graceTicks)) active++;
    return active >= quorumSize(members.voters.size);
  }

  /** Whether the member has answered within the last election timeout. */
  isActive(member: bigint, graceTicks = 0): boolean {
    const progress = this.#progress.get(member);
    return progress !== undefined && progress.silentTicks < this.options.electionTicks + graceTicks;
  }
}
