// The key-value store, locks and sessions, put together for the agent's HTTP API.

import { messageOf } from '../../common/runtime/error-text.ts';
import { EndedLocks } from './ended-locks.ts';
import { KvChanges } from './kv-changes.ts';
import { KvStore } from './kv-store.ts';
import { SessionKeeper, type SessionKeeperOptions } from './session-keeper.ts';
import { SessionStore } from './session-store.ts';
import { StaleReads } from './stale-reads.ts';

export class ConsulKv {
  /** The name of this host. */
  readonly node: string;
  readonly store: KvStore;
  readonly sessions: SessionStore;
  readonly changes: KvChanges;
  readonly staleReads: StaleReads;
  readonly keeper: SessionKeeper;
  readonly #endedLocks: EndedLocks;

  constructor(options: Omit<SessionKeeperOptions, 'sessions'>) {
    const { log } = options;
    this.node = options.node;
    this.#endedLocks = new EndedLocks(options);
    this.changes = new KvChanges({
      ...options,
      onUnlocked: (key, session) => {
        const failed = (error: unknown): void =>
          log.warn('could not free the lock of an ended session; the next reader does', { error: messageOf(error) });
        this.#endedLocks.free(key, session).catch(failed);
      },
    });
    this.staleReads = new StaleReads(options.clock, this.changes);
    const endedLocks = this.#endedLocks;
    this.store = new KvStore({ ...options, endedLocks, deletions: this.changes.deletions });
    this.sessions = new SessionStore({ ...options, endedLocks, onCreated: () => this.keeper.lookAgain() });
    this.keeper = new SessionKeeper({ ...options, sessions: this.sessions });
  }

  close(): void {
    this.keeper.close();
    this.changes.close();
    this.#endedLocks.close();
  }
}
