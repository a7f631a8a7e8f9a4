// The key-value store, locks and sessions, put together for the agent's HTTP API.

import { ViewAge } from '../../common/client/watch/view-age.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { readKeys } from '../../registry/kv/kv-reads.ts';
import { sessionKey } from '../../registry/records/kv/kv-records.ts';
import { EndedLocks } from './ended-locks.ts';
import { KvChanges } from './kv-changes.ts';
import { KvStore } from './kv-store.ts';
import { type NodeStates, RemoteSessions } from './remote-sessions.ts';
import type { Session } from './session.ts';
import { SessionKeeper, type SessionKeeperOptions } from './session-keeper.ts';
import { SessionStore } from './session-store.ts';
import { StaleReads } from './stale-reads.ts';
import { StoreContact } from './store-contact.ts';
import { WaitGuard } from './wait-guard.ts';

export interface ConsulKvOptions extends Omit<SessionKeeperOptions, 'sessions' | 'onSessions'> {
  readonly nodes: NodeStates;
}

export class ConsulKv {
  /** The name of this host. */
  readonly node: string;
  readonly clock: Clock;
  /** The cluster; its reads fail quickly while this host is cut off. */
  readonly service: Service;
  readonly store: KvStore;
  readonly sessions: SessionStore;
  readonly changes: KvChanges;
  readonly staleReads: StaleReads;
  readonly guard: WaitGuard;
  readonly keeper: SessionKeeper;
  readonly remoteSessions: RemoteSessions;
  readonly #endedLocks: EndedLocks;

  constructor(options: ConsulKvOptions) {
    const { clock, log } = options;
    const contact = new StoreContact(options);
    const { service } = contact;
    const endedLocks = new EndedLocks({ clock, service, delayMsOf: (holder) => this.remoteSessions.delayMsOf(holder) });
    const changes = new KvChanges({
      ...options,
      onUnlocked: (key, session) =>
        endedLocks.free(key, session).catch((error: unknown) => {
          log.warn('could not free the lock of an ended session; the next reader does', { error: messageOf(error) });
          return false;
        }),
    });
    const age = new ViewAge({
      clock,
      watchedAtMs: () => changes.currentAtMs,
      readRevision: async () => (await readKeys(service, [sessionKey('')])).revision,
      reach: (revision) => changes.reach(revision),
    });
    const onSession = (session: Session, revision: number): void => this.remoteSessions.seen(session, revision);
    const witness = (revision: number): void => void changes.follow(revision);
    const parts = { ...options, service, endedLocks, onSession };
    this.node = options.node;
    this.clock = clock;
    this.service = service;
    this.#endedLocks = endedLocks;
    this.changes = changes;
    this.staleReads = new StaleReads(clock, contact);
    this.guard = new WaitGuard({ age, clock, contact });
    this.store = new KvStore({ ...parts, deletions: changes.deletions, onLocking: witness });
    this.sessions = new SessionStore({ ...parts, onCreated: () => this.keeper.lookAgain() });
    this.keeper = new SessionKeeper({ ...options, sessions: this.sessions, onSessions: witness });
    this.remoteSessions = new RemoteSessions({ ...options, changes, sessions: this.sessions });
  }

  close(): void {
    this.remoteSessions.close();
    this.keeper.close();
    this.changes.close();
    this.#endedLocks.close();
  }
}
