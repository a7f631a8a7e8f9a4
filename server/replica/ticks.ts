// Decides what a tick means for the core. The silence of other members does not count while this one
// is applying a long entry, and a leader whose disk has stalled steps down. The driver (replica.ts)
// has the timer, and carries out what follows from a tick.

import type { ReplicaOptions } from './replica-options.ts';

export class Ticks {
  readonly #options: ReplicaOptions;

  constructor(options: ReplicaOptions) {
    this.#options = options;
  }

  /**
   * Advances the core's time. `stalledTicks` is for how long the log's disk has completed nothing, and
   * `graceMs` how much longer than usual a leader waits for a silent majority.
   */
  tick(stalledTicks: number, isMidEntry: boolean, graceMs = 0): void {
    const { electionMs, logger, members, raft, tickMs } = this.#options;
    const forMs = stalledTicks * tickMs;
    // Another member may be able to write and could lead instead (etcd-io/etcd#13527, #15247).
    if (raft.role === 'leader' && members().voters.length !== 1 && forMs > electionMs) {
      logger.warn('the log has not been written for longer than an election timeout: stepping down', {
        forMs: Math.round(forMs),
      });
      raft.stepDown();
    }
    raft.tick(isMidEntry, graceMs / tickMs);
  }
}
