// Follows keys, locks and sessions in the cluster: one watch for all clients of this agent. It
// wakes the requests that wait for a change, and frees the locks of sessions that end. It keeps no
// copy of the data, and starts when the first client reads something.

import type { Event, ResponseHeader } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { type Backoff, createBackoff } from '../../common/client/backoff.ts';
import { advanceMark, type HistoryMark, historyIsBroken, judgeHeader } from '../../common/client/history-check.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { createWatcher, requireLeader, type Watcher } from '../../common/client/watcher.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { dataKey, dataPrefix, kvPrefix, locksPrefix } from '../../registry/model/kv-layout.ts';
import { callTimeoutMs } from './kv-reads.ts';
import { RecentDeletions } from './recent-deletions.ts';
import { StorePulse } from './store-pulse.ts';

const deleteEvent = 1;
/**
 * How long an agent waits at most before it frees a lock, so that not all do it at once. Those with
 * waiting clients go first.
 */
const freeSoonMs = 10;
const freeLaterMs = 500;
const { key: firstKey, rangeEnd } = prefixRange(kvPrefix);

/** What a client waits for: one key, or all keys with a prefix. In latin1, as in the store. */
export interface Topic {
  readonly key: string;
  readonly isTree: boolean;
}

/** Gets the revision of the last change. */
export type ChangeListener = (revision: number) => void;

export interface KvChangesOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** The session that held this key has ended, or released it. */
  readonly onUnlocked: (key: string, session: string) => void;
}

export class KvChanges {
  readonly deletions = new RecentDeletions();
  readonly pulse: StorePulse;
  readonly #options: KvChangesOptions;
  readonly #backoff: Backoff;
  readonly #keys = new Map<string, Set<ChangeListener>>();
  readonly #trees = new Map<string, Set<ChangeListener>>();
  /** Timers of locks to free, by key. */
  readonly #unlocked = new Map<string, Timer>();
  #watcher: Watcher | undefined;
  #mark: HistoryMark | undefined;
  #retry: Timer | undefined;
  #isStarted = false;
  /** The revision after which the watch began. */
  #since = 0;
  /** Some changes were missed, and it is not known yet up to which revision. */
  #isBlind = false;
  #isClosed = false;

  constructor(options: KvChangesOptions) {
    this.#options = options;
    this.pulse = new StorePulse(options.clock);
    this.#backoff = createBackoff({ minMs: 100, maxMs: 10_000, random: options.random });
  }

  /**
   * Must be called with the revision of each answer before its client waits. Returns whether
   * listeners hear of every change after that; otherwise, read again.
   */
  follow(revision: number): boolean {
    if (!this.#isStarted && !this.#isClosed) {
      this.#isStarted = true;
      this.#since = revision;
      this.deletions.reset(revision);
      this.#watch(revision + 1);
    }
    return revision >= this.#since;
  }

  /**
   * Calls `listener` after each change, and when changes may have been missed. Returns a function
   * that ends the subscription.
   */
  subscribe({ key, isTree }: Topic, listener: ChangeListener): () => void {
    const topics = isTree ? this.#trees : this.#keys;
    const listeners = topics.get(key) ?? new Set();
    topics.set(key, listeners.add(listener));
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0 && topics.get(key) === listeners) topics.delete(key);
    };
  }

  /** Whether an answer is a prefix without keys, whose clients hear of every change (`pulse`). */
  isEmptyTree({ key, isTree }: Topic, modified: readonly number[]): boolean {
    return isTree && modified.length === 0 && key.startsWith(dataPrefix);
  }

  /**
   * The index of an answer: the last revision that changed it, deletions included. Never 0.
   * `modified` are the revisions at which its parts were written, `revision` that at which it was
   * read.
   */
  indexOf(topic: Topic, revision: number, modified: readonly number[]): number {
    const { key, isTree } = topic;
    if (!isTree && modified.length > 0) return modified[0]!;
    let index = isTree ? this.deletions.ofTree(key) : this.deletions.ofKey(key);
    for (const each of modified) if (each > index) index = each;
    if (this.isEmptyTree(topic, modified)) index = Math.max(index, this.pulse.revision);
    // Keys that were deleted after the answer was read are still in it. With the index of their
    // deletion, its client would never hear of that.
    return index === 0 ? revision : Math.min(index, revision);
  }

  close(): void {
    this.#isClosed = true;
    this.pulse.close();
    this.#watcher?.close();
    this.#retry?.cancel();
    for (const timer of this.#unlocked.values()) timer.cancel();
  }

  #watch(startRevision: number): void {
    const { clock, log, random, service } = this.#options;
    this.#watcher = createWatcher(service, {
      clock,
      random,
      key: firstKey,
      rangeEnd,
      startRevision,
      onOpen: (header) => this.#opened(header),
      onEvents: (events, revision) => this.#apply(events, revision),
      onCompacted: () => this.#restart(),
      onRefused: (error) => {
        log.warn('cannot follow the key-value store; retrying', { error: error.message });
        this.#restart();
      },
    });
  }

  #opened(header: ResponseHeader): void {
    this.#backoff.reset();
    const mark = this.#mark;
    const verdict = mark === undefined ? 'continues' : judgeHeader(mark, header);
    if (verdict === 'continues' || mark === undefined) {
      this.#mark = advanceMark(mark, header);
      if (this.#isBlind) this.#missed(header.revision);
    } else if (verdict === 'broken') {
      this.#restart();
    } else {
      const options = { key: firstKey, metadata: requireLeader, timeoutMs: callTimeoutMs };
      const restart = (isBroken: boolean): void => void (isBroken && this.#restart());
      historyIsBroken(this.#options.service, mark, options).then(restart, () => restart(true));
    }
  }

  /** From now on, because nobody knows what was missed. */
  #restart(): void {
    if (this.#isClosed) return;
    this.#watcher?.close();
    this.#mark = undefined;
    this.#isBlind = true;
    this.deletions.reset(0);
    this.#retry?.cancel();
    this.#retry = this.#options.clock.after(this.#backoff.nextMs(), () => this.#watch(0));
  }

  #missed(revision: number): void {
    this.#isBlind = false;
    this.deletions.reset(revision);
    this.pulse.changed(revision);
    for (const listeners of [...this.#keys.values(), ...this.#trees.values()]) call(listeners, revision);
  }

  #apply(events: readonly Event[], revision: number): void {
    const touched = new Set<ReadonlySet<ChangeListener>>();
    const written = new Map<string, number>();
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      const key = kv.key.toString('latin1');
      const isDeleted = type === deleteEvent;
      if (isDeleted) this.deletions.key(key, kv.modRevision);
      if (key.startsWith(locksPrefix)) {
        // A client that releases a lock writes its key at the same revision.
        const isReleased = (written.get(lockedKey(key)) ?? 0) >= kv.modRevision;
        if (isDeleted && !isReleased) this.#lockEnded(key);
        continue;
      }
      if (key.startsWith(dataPrefix)) {
        written.set(key, kv.modRevision);
        this.pulse.changed(kv.modRevision);
        this.#forgetUnlocked(key);
      }
      for (const listeners of this.#concerned(key)) touched.add(listeners);
    }
    for (const listeners of touched) call(listeners, revision);
  }

  *#concerned(key: string): Iterable<ReadonlySet<ChangeListener>> {
    const exact = this.#keys.get(key);
    if (exact !== undefined) yield exact;
    if (this.#trees.size === 0) return;
    for (let end = kvPrefix.length; end <= key.length; end++) {
      const listeners = this.#trees.get(key.slice(0, end));
      if (listeners !== undefined) yield listeners;
    }
  }

  #lockEnded(lock: string): void {
    const key = lockedKey(lock);
    const session = lock.slice(locksPrefix.length, lock.length - key.length + dataPrefix.length - 1);
    const { clock, onUnlocked, random } = this.#options;
    const hasWaiting = !this.#concerned(key)[Symbol.iterator]().next().done;
    this.#forgetUnlocked(key);
    const timer = clock.after(random.next() * (hasWaiting ? freeSoonMs : freeLaterMs), () => {
      this.#unlocked.delete(key);
      onUnlocked(key.slice(dataPrefix.length), session);
    });
    this.#unlocked.set(key, timer);
  }

  /** Another agent was faster, or a client has released the lock. */
  #forgetUnlocked(key: string): void {
    this.#unlocked.get(key)?.cancel();
    this.#unlocked.delete(key);
  }
}

/** `/rollcall-kv/locks/ID/config/web` -> `/rollcall-kv/data/config/web`. */
function lockedKey(lock: string): string {
  return dataKey(lock.slice(lock.indexOf('/', locksPrefix.length) + 1));
}

function call(listeners: ReadonlySet<ChangeListener>, revision: number): void {
  for (const listener of [...listeners]) listener(revision);
}
