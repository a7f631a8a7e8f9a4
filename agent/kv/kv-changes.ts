// Follows keys, locks and sessions in the cluster: one watch for all clients of this agent. It
// wakes the requests that wait for a change, and frees the locks of sessions that end. It keeps no
// copy of the data, and starts with the first read, lock or session. No revision is trusted across
// a loss of the watch: a restored cluster that has passed it looks like the old one.

import type { WatchedView } from '../../common/client/watch/view-age.ts';
import { WatchStream } from '../../common/client/watch/watch-stream.ts';
import { createWatcher, type Watcher } from '../../common/client/watch/watcher.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { toldTo, waitUntil } from '../../common/runtime/wait.ts';
import type { Event, ResponseHeader } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { kvPrefix } from '../../registry/records/declaration.ts';
import { readStoredValue } from '../../registry/records/kv/kv-entry.ts';
import { kvRecords, lockedKey, lockRecords, sessionKey, sessionRecords } from '../../registry/records/kv/kv-records.ts';
import { RecentDeletions } from './recent-deletions.ts';
import { StorePulse } from './store-pulse.ts';

const deleteEvent = 1;
/**
 * How long an agent waits at most before it frees a lock, so that not all do it at once. Those with
 * waiting clients go first.
 */
const freeSoonMs = 10;
const freeLaterMs = 500;
/** How long the watch may take to reach the revision of a read. */
const reachMsMax = 1_000;
const firstKey = Buffer.from(kvPrefix);
/** Earlier values come after the sessions, and no client waits for them. */
const { rangeEnd } = sessionRecords.range;

/** What a client waits for: one key, or all keys with a prefix. In latin1, as in the store. */
export interface Topic {
  readonly key: string;
  readonly isTree: boolean;
}

/** Gets the revision of the last change; infinity if changes may have been missed. */
export type ChangeListener = (revision: number) => void;

export interface KvChangesOptions extends TaskEnvironment {
  readonly service: Service;
  /** The session that held this key has ended, or released it. Resolves with whether the key is free of it. */
  readonly onUnlocked: (key: string, session: string) => Promise<boolean>;
}

export class WatchBehindError extends Error {
  override readonly name = 'WatchBehindError';
}

export class KvChanges implements WatchedView {
  readonly deletions = new RecentDeletions();
  readonly pulse: StorePulse;
  readonly #options: KvChangesOptions;
  /** A run lasts until the watch must begin again. */
  readonly #task: Task;
  #endRun: (reason: Error) => void = () => {};
  readonly #keys = new Map<string, Set<ChangeListener>>();
  readonly #trees = new Map<string, Set<ChangeListener>>();
  /** Timers of locks to free, by key. */
  readonly #unlocked = new Map<string, Timer>();
  readonly #stream: WatchStream;
  /** They wait for the watch to advance. */
  readonly #reaching = new Set<() => void>();
  #watcher: Watcher | undefined;
  #isStarted = false;
  /** The revision after which the watch began. */
  #since = 0;
  #revision = 0;
  /** The greatest revision of any answer or event, also of a history that is gone. */
  #greatest = 0;
  #doubtfulUpTo = 0;
  #isOpen = false;
  /** Some changes were missed, and it is not known yet up to which revision. */
  #isBlind = false;

  constructor(options: KvChangesOptions) {
    this.#options = options;
    this.#stream = new WatchStream(options.service, { ...options, asksProgress: true });
    this.pulse = new StorePulse(options.clock);
    const run = (): Promise<never> =>
      new Promise((_, reject) => {
        this.#endRun = reject;
        this.#watch(this.#isBlind ? 0 : this.#since + 1);
      });
    this.#task = new Task(options, { name: 'follow the key-value store', isPatient: true, run });
  }

  /** The revision that the watch has reached; 0 while that is not known. */
  get revision(): number {
    return this.#revision;
  }

  get currentAtMs(): number {
    return this.#isOpen ? this.#stream.currentAtMs : Number.NEGATIVE_INFINITY;
  }

  /** Rejects with a WatchBehindError. With a server whose progress is of no use, an open watch must do. */
  async reach(revision: number): Promise<void> {
    const isMet = (): boolean => this.#isOpen && (this.#watcher?.nextRevision ?? 0) > revision;
    if (isMet() || (this.#isOpen && !this.#stream.askProgress())) return;
    const wait = { isMet, changes: toldTo(this.#reaching), timeoutMs: reachMsMax };
    if (!(await waitUntil(this.#options.clock, wait))) throw new WatchBehindError('the watch of the keys is behind');
  }

  /** Whether a client's index may be from a history that a restore has replaced. */
  isDoubtful(index: number): boolean {
    return index <= this.#doubtfulUpTo;
  }

  /**
   * Must be called with the revision of each answer before its client waits. Returns whether
   * listeners hear of every change after that.
   */
  follow(revision: number): boolean {
    if (!this.#isStarted && !this.#task.isStopped) {
      this.#isStarted = true;
      this.#since = this.#revision = revision;
      this.deletions.reset(revision);
      void this.#task.runNow();
    }
    this.#greatest = Math.max(this.#greatest, revision);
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
    return isTree && modified.length === 0 && key.startsWith(kvRecords.prefix);
  }

  /**
   * The index of an answer: the last revision that changed it, deletions included. Never 0.
   * `modified` are the revisions at which its parts were written, `revision` that at which it was
   * read. `ended` are the sessions whose locks it leaves out although they are still stored.
   */
  indexOf(topic: Topic, revision: number, modified: readonly number[], ended: readonly string[] = []): number {
    const { key, isTree } = topic;
    if (!isTree && modified.length > 0 && ended.length === 0) return modified[0]!;
    let index = isTree ? this.deletions.ofTree(key) : this.deletions.ofKey(key);
    for (const id of ended) index = Math.max(index, this.deletions.ofKey(sessionKey(id)));
    for (const each of modified) if (each > index) index = each;
    if (this.isEmptyTree(topic, modified)) index = Math.max(index, this.pulse.revision);
    // Keys that were deleted after the answer was read are still in it. With the index of their
    // deletion, its client would never hear of that.
    return index === 0 ? revision : Math.min(index, revision);
  }

  close(): void {
    void this.#task.stop();
    this.pulse.close();
    this.#watcher?.close();
    for (const timer of this.#unlocked.values()) timer.cancel();
  }

  #watch(startRevision: number): void {
    const { clock, random, service } = this.#options;
    this.#watcher = createWatcher(service, {
      clock,
      random,
      stream: this.#stream,
      key: firstKey,
      rangeEnd,
      startRevision,
      onOpen: (header) => this.#opened(header),
      onEvents: (events, revision) => this.#apply(events, revision),
      onProgress: () => this.#advanced(),
      onLost: () => this.#lost(),
      onCompacted: (compactRevision) => {
        // Listeners know already that changes up to `#since` may be missing.
        if (this.#isBlind || compactRevision > this.#since) this.restart();
        else this.#watch(this.#since + 1);
      },
      onRefused: (error) => this.restart(error),
    });
  }

  #opened({ revision }: ResponseHeader): void {
    // The watch waits for a revision that this member, or this history, has not reached.
    if (this.#isBlind && revision + 1 < (this.#watcher?.nextRevision ?? 0)) {
      this.restart();
      return;
    }
    this.#task.worked();
    this.#task.resetPauses();
    this.#isOpen = true;
    if (this.#isBlind) this.#missed(revision);
  }

  #advanced(): void {
    for (const look of [...this.#reaching]) look();
  }

  #lost(): void {
    this.#isBlind = true;
    this.#isOpen = false;
  }

  /** Watches from now on, because nobody knows what was missed. */
  restart(reason = new Error('changes were missed')): void {
    this.#watcher?.close();
    this.#watcher = undefined;
    this.#lost();
    this.#revision = 0;
    this.deletions.reset(0);
    this.#endRun(reason);
  }

  #missed(revision: number): void {
    this.#isBlind = false;
    this.#since = this.#revision = revision;
    this.#doubtfulUpTo = Math.max(this.#greatest, revision);
    this.deletions.reset(revision);
    this.pulse.changed(revision);
    for (const listeners of [...this.#keys.values(), ...this.#trees.values()]) {
      call(listeners, Number.POSITIVE_INFINITY);
    }
  }

  #apply(events: readonly Event[], revision: number): void {
    this.#revision = revision;
    this.#greatest = Math.max(this.#greatest, revision);
    const touched = new Set<ReadonlySet<ChangeListener>>();
    const written = new Map<string, number>();
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      const key = kv.key.toString('latin1');
      const isDeleted = type === deleteEvent;
      if (isDeleted) this.deletions.key(key, kv.modRevision);
      if (key.startsWith(lockRecords.prefix)) {
        // A client that releases a lock writes its key at the same revision.
        const isReleased = (written.get(lockedKey(key)) ?? 0) >= kv.modRevision;
        if (isDeleted && !isReleased) this.#lockEnded(key, kv.modRevision);
        continue;
      }
      if (key.startsWith(kvRecords.prefix)) {
        written.set(key, kv.modRevision);
        this.pulse.changed(kv.modRevision);
        // A write that has raced with the end of the session still names it.
        if (this.#unlocked.has(key) && readStoredValue(kv.value).holder === undefined) this.#forgetUnlocked(key);
      }
      for (const listeners of this.#concerned(key)) touched.add(listeners);
    }
    for (const listeners of touched) call(listeners, revision);
    this.#advanced();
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

  #lockEnded(lock: string, revision: number): void {
    const key = lockedKey(lock);
    const session = lock.slice(lockRecords.prefix.length, lock.length - key.length + kvRecords.prefix.length - 1);
    const { clock, onUnlocked, random } = this.#options;
    const hasWaiting = !this.#concerned(key)[Symbol.iterator]().next().done;
    this.#forgetUnlocked(key);
    const timer = clock.after(random.next() * (hasWaiting ? freeSoonMs : freeLaterMs), () => {
      this.#unlocked.delete(key);
      void onUnlocked(kvRecords.nameOf(key), session).then((isFree) => {
        // No write of the key will wake its clients.
        if (!isFree) for (const listeners of [...this.#concerned(key)]) call(listeners, revision);
      });
    });
    this.#unlocked.set(key, timer);
  }

  /** Another agent was faster, or a client has released the lock. */
  #forgetUnlocked(key: string): void {
    this.#unlocked.get(key)?.cancel();
    this.#unlocked.delete(key);
  }
}

function call(listeners: ReadonlySet<ChangeListener>, revision: number): void {
  for (const listener of [...listeners]) listener(revision);
}
