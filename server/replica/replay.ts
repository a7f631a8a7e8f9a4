// Decides how much of its log a member applies before it serves anybody. After a crash, the store
// may be minutes or days old: it could lack keys, members, or the fact that authentication is on.

import type { Raft } from '../raft/raft.ts';
import { AppliedWaiters } from './applied-waiters.ts';

export class Replay {
  readonly #raft: Raft;
  readonly #pump: () => void;
  readonly #waiters = new AppliedWaiters();

  /** `pump` carries out what the core asks for. */
  constructor(raft: Raft, pump: () => void) {
    this.#raft = raft;
    this.#pump = pump;
  }

  /**
   * Applies what is known to be committed, which needs no other member, and calls `startTicking`.
   * The only voter then elects itself, and so commits and applies the rest of its log.
   */
  async run(startTicking: () => void): Promise<void> {
    const { log } = this.#raft;
    const { commitIndex, lastIndex } = log;
    await this.#applyTo(commitIndex);
    startTicking();
    if (!this.#raft.isOnlyVoter) return;
    this.#raft.campaign();
    await this.#applyTo(lastIndex);
  }

  applied(index: number): void {
    this.#waiters.reached(index);
  }

  async #applyTo(index: number): Promise<void> {
    this.#pump();
    await this.#waiters.wait(index, this.#raft.log.appliedIndex, Number.POSITIVE_INFINITY);
  }
}
