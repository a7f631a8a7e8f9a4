// Whether this member has a leader and still cannot keep its clients up to date. Its keepalives are
// renewed by the leader, so they would go on while its own disk hangs and its watches stand still.

import type { ReplicaOptions } from './replica-options.ts';

/** With a heartbeat on its way, this stays below the second that clients allow (watch-connections.ts). */
const lagMsMax = 700;

export class MemberLag {
  /** This member does not lead, and its disk has completed nothing for an election timeout. */
  isStalled = false;
  readonly #options: Pick<ReplicaOptions, 'clock' | 'electionMs' | 'raft' | 'tickMs'>;
  /** The leader's commit index, which is beyond the own log while this member catches up. */
  #heardCommit = 0;
  /** A commit index, and when it was known. */
  #target = { index: 0, atMs: 0 };
  /** Everything that was known to be committed at this time has been applied. */
  #currentAtMs = 0;

  constructor(options: ReplicaOptions) {
    this.#options = options;
  }

  get isLagging(): boolean {
    return this.#lagMs() > lagMsMax;
  }

  heardCommit(index: number): void {
    this.#heardCommit = Math.max(this.#heardCommit, index);
  }

  /** `stalledTicks` is for how long the log's disk has completed nothing. */
  tick(stalledTicks: number): void {
    const { electionMs, raft, tickMs } = this.#options;
    this.isStalled = raft.role !== 'leader' && stalledTicks * tickMs > electionMs;
    this.#lagMs();
  }

  #lagMs(): number {
    const { clock, raft } = this.#options;
    const now = { index: Math.max(this.#heardCommit, raft.log.commitIndex), atMs: clock.monotonicMs() };
    const reached = [now, this.#target].find(({ index }) => index <= raft.log.appliedIndex);
    if (reached !== undefined) [this.#currentAtMs, this.#target] = [reached.atMs, now];
    return now.atMs - this.#currentAtMs;
  }
}
