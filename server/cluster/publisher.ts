// Publishes this member's name, its client URLs and how much of the log it has, as soon as there is
// a leader, and repeats that until the cluster knows them. Then the member counts as joined.

import type { Logger } from '../../common/log.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { emptyCommand } from '../commands/empty-command.ts';
import type { Command } from '../commands/generated/commands.ts';
import type { Raft } from '../raft/raft.ts';
import type { Membership } from './membership.ts';

export interface PublisherOptions {
  readonly name: string;
  readonly clientUrls: readonly string[];
  readonly raft: Raft;
  readonly membership: Membership;
  readonly log: Logger;
  readonly propose: (command: Command) => Promise<object>;
  /** Completes once everything is applied here that any member had acknowledged before the call. */
  readonly linearize: () => MaybePromise<void>;
}

export class Publisher {
  /**
   * Resolves once the cluster knows this member's current attributes, and this member has applied
   * everything that the cluster knows.
   */
  readonly joined: Promise<void>;
  readonly #options: PublisherOptions;
  #isPublishing = false;
  #onJoined: (() => void) | undefined;

  constructor(options: PublisherOptions) {
    this.#options = options;
    this.joined = new Promise((resolve) => {
      this.#onJoined = resolve;
    });
  }

  /** Call this periodically; it does nothing once everything is published. */
  work(): void {
    const { raft, membership, name, clientUrls, log, propose } = this.#options;
    const known = membership.get(raft.id);
    if (known === undefined || raft.leader === 0n || this.#isPublishing) return;
    const heldIndex = Math.min(raft.log.stableIndex, raft.log.commitIndex);
    // Must be more than the founders' first entries, which a member without data writes again.
    if (heldIndex <= membership.members.length) return;
    const isPublished = known.name === name && known.clientUrls.join() === clientUrls.join();
    if (isPublished && known.heldIndex > 0) {
      void this.#join();
      return;
    }
    this.#isPublishing = true;
    const memberAttributes = { memberId: raft.id, name, clientUrls: [...clientUrls], heldIndex };
    propose({ ...emptyCommand, memberAttributes })
      .then(
        () => this.#join(),
        (error: Error) => log.warn('could not publish name and client URLs yet', { error: error.message }),
      )
      .finally(() => {
        this.#isPublishing = false;
      });
  }

  /**
   * After a restart, the member finds itself published in its own, possibly outdated state: only a
   * linearized read is proof.
   */
  async #join(): Promise<void> {
    const joined = this.#onJoined;
    if (joined === undefined) return;
    this.#onJoined = undefined;
    try {
      await this.#options.linearize();
      joined();
    } catch {
      // There was no leader in time: the next call tries again.
      this.#onJoined = joined;
    }
  }
}
