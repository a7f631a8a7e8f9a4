// Sends changes to watchers. Synced watchers get them in the turn of the apply. A watcher whose
// stream is full, or that starts in the past, keeps only its next revision and catches up from
// there (catch-up.ts). No events are buffered for any watcher, so a slow client costs nothing but
// its reads.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { Backlog } from '../../common/runtime/tasks/backlog.ts';
import { turnMsMax } from '../../common/runtime/tasks/shared-turns.ts';
import { eachInSteps, type Steps } from '../../common/runtime/tasks/steps.ts';
import type { Inbound } from '../../common/wire/api/call.ts';
import type { Event, WatchRequest } from '../../common/wire/api/generated/messages.ts';
import type { MvccStore, StoreEvent } from '../mvcc/mvcc-store.ts';
import { CatchUp, streamsPerTurn } from './catch-up.ts';
import { splitEvents } from './fragment.ts';
import { previousInMemory } from './history.ts';
import { type Previous, RangeEvents } from './range-events.ts';
import { RecentEvents, type RecentLimits } from './recent-events.ts';
import { WatchStream, type WatchStreamOptions } from './watch-stream.ts';
import type { RangeGroup, Watcher, WatcherStream } from './watcher.ts';
import { WatcherIndex } from './watcher-index.ts';

/** After so many, a flush looks at the clock. When its turn is used up, the other watchers catch up. */
const watchersPerLook = 64;
/**
 * Catching up searches the index for each range, which costs more than feeding its few watchers. So a flush sends
 * this many events of such ranges in any case, which is enough for an entry full of changes.
 */
const scatteredMax = 8_192;
/** Periodic progress goes out in parts of about this many streams, with this pause between them. */
const progressStreamsMin = 32;
const progressPauseMs = 500;

export interface WatchHubOptions {
  readonly store: MvccStore;
  readonly clock: Clock;
  readonly random: Random;
  /** etcd's default is 10 minutes; a tenth of it is added as jitter. */
  readonly progressIntervalMs: number;
  /** Changes kept in memory for watchers that are slightly behind. */
  readonly recent: RecentLimits;
  /** Limit for watches; further ones are refused. */
  readonly watchersMax: number;
  /** The watchers of a revision with more events read them from the history, which takes turns. */
  readonly manyEvents: number;
  /** Size limit for the responses of watches with `fragment` (the request limit). */
  readonly fragmentBytes: number;
  /** Called when history cannot be read, which is fatal for the node. */
  readonly onFailure: (error: Error) => void;
}

export class WatchHub {
  readonly #options: WatchHubOptions;
  readonly #store: MvccStore;
  readonly #index = new WatcherIndex();
  readonly #streams = new Set<WatchStream>();
  readonly #recent: RecentEvents;
  readonly #behind: CatchUp;
  /** Ranges with changes since the last flush. */
  #dirty: RangeGroup[] = [];
  /** The ranges in which the open transaction has changes, if it has many. */
  #foreseen: Set<RangeGroup> | undefined;
  #split: { readonly events: readonly Event[]; readonly parts: readonly (readonly Event[])[] } | undefined;
  readonly #chores: Backlog;
  /** The error that ended the streams, once the node is stopping. */
  #stopped: Error | undefined;
  readonly #progressTimer: Timer;
  #nextProgress: Timer | undefined;
  readonly #previous: Previous = (event) => previousInMemory(this.#store, event);
  /** Current number of watchers, and number of events sent so far; for metrics. */
  watcherCount = 0;
  eventsSent = 0;

  constructor(options: WatchHubOptions) {
    this.#options = options;
    this.#store = options.store;
    const { store, clock, onFailure } = options;
    this.#chores = new Backlog(clock);
    this.#recent = new RecentEvents(options.recent, this.currentRevision + 1);
    this.#behind = new CatchUp({
      store,
      recent: this.#recent,
      clock,
      manyEvents: options.manyEvents,
      fragmentBytes: options.fragmentBytes,
      synced: (watcher) => this.#synced(watcher),
      onFailure,
    });
    const jitterMs = options.random.below(Math.max(1, Math.floor(options.progressIntervalMs / 10)));
    this.#progressTimer = clock.every(options.progressIntervalMs + jitterMs, () => this.#sendPeriodicProgress());
  }

  get currentRevision(): number {
    return this.#store.currentRevision;
  }

  /** The watchers of a range get the same array one after the other. */
  fragmentsOf(events: readonly Event[]): readonly (readonly Event[])[] {
    if (events !== this.#split?.events)
      this.#split = { events, parts: splitEvents(events, this.#options.fragmentBytes) };
    return this.#split.parts;
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  /**
   * Number of applied events that have not been sent yet. Events that a watcher reads from history
   * do not count.
   */
  get pendingEvents(): number {
    return this.#dirty.reduce((sum, { pending, watchers }) => sum + pending * watchers.size, 0);
  }

  get unsyncedCount(): number {
    return this.#behind.size;
  }

  open(options: WatchStreamOptions): Inbound<WatchRequest> {
    const stream = new WatchStream(this, options);
    if (this.#stopped === undefined) this.#streams.add(stream);
    else stream.fail(this.#stopped);
    return stream;
  }

  /** Whether there is room for one more watch. */
  get hasRoom(): boolean {
    return this.watcherCount < this.#options.watchersMax;
  }

  /** Whether a synced watcher starts at a future revision. */
  startsLater(watcher: Watcher): boolean {
    return watcher.nextRevision > this.currentRevision + 1;
  }

  /** Users or roles have changed: looks again at what each client may watch. */
  permissionsChanged(): void {
    for (const stream of [...this.#streams]) stream.permissionsChanged();
  }

  removeStream(stream: WatchStream): void {
    this.#streams.delete(stream);
  }

  /** Ends every stream with `error`; none gets events any more. */
  stop(error: Error): void {
    this.#stopped = error;
    this.#progressTimer.cancel();
    this.#nextProgress?.cancel();
    this.#behind.stop();
    for (const stream of [...this.#streams]) stream.fail(error);
  }

  add(watcher: Watcher): void {
    this.watcherCount++;
    this.#index.add(watcher);
    this.#foreseen?.add(watcher.group!);
    if (this.#behind.skipsToPresent(watcher)) watcher.synced = true;
    else this.fallBehind(watcher);
  }

  remove(watcher: Watcher): void {
    this.watcherCount--;
    this.#index.remove(watcher);
    this.#behind.delete(watcher);
    watcher.synced = false;
  }

  /** Does the work of `publish` for a transaction that is still open, if it has many events. */
  *foresee(events: readonly StoreEvent[]): Steps {
    if (events.length <= this.#options.manyEvents) return;
    const groups = new Set<RangeGroup>();
    const add = (group: RangeGroup): void => void groups.add(group);
    this.#foreseen = groups;
    yield* eachInSteps(events, ({ key }) => this.#index.visit(key, add));
  }

  /** Collects the events of one transaction, in apply order. `flush` sends them. */
  publish(events: readonly StoreEvent[]): void {
    if (events.length === 0) return;
    if (this.#foreseen !== undefined) {
      this.#publishForeseen(this.#foreseen, events[0]!.revision);
      return;
    }
    // Without watchers, keeping events would only make work for the garbage collector.
    if (this.watcherCount === 0) {
      this.#recent.reset(events[0]!.revision + 1);
      return;
    }
    this.#recent.add(events);
    for (const event of events) {
      this.#index.visit(event.key, (group) => {
        if (group.pending === 0) this.#dirty.push(group);
        group.push(event);
      });
    }
  }

  #publishForeseen(groups: ReadonlySet<RangeGroup>, revision: number): void {
    this.#foreseen = undefined;
    this.#recent.reset(revision + 1);
    for (const group of groups) {
      group.changedAt = revision;
      const fromRevision = group.take()[0]?.revision ?? revision;
      for (const watcher of group.watchers) if (watcher.synced) this.fallBehind(watcher, fromRevision);
    }
  }

  /**
   * Sends what `publish` has collected since the last flush. Call it after applying each log entry.
   */
  flush(): void {
    const dirty = this.#dirty;
    if (dirty.length === 0) return;
    this.#dirty = [];
    const { clock } = this.#options;
    const untilMs = clock.monotonicMs() + turnMsMax;
    let [fed, scattered, isLate] = [0, 0, false];
    let streams: Set<WatcherStream> | undefined;
    for (const group of dirty) {
      const count = group.pending;
      if (count === 0) continue;
      const events = new RangeEvents(group.take(), this.#previous);
      if (group.watchers.size <= streamsPerTurn && scattered < scatteredMax) {
        scattered += group.watchers.size * count;
        for (const watcher of group.watchers) if (watcher.synced) this.#feed(watcher, events);
        continue;
      }
      for (const watcher of group.watchers) {
        if (!watcher.synced) continue;
        if (isLate) this.fallBehind(watcher, events.firstRevision);
        else this.#feed(watcher, events);
        if (isLate || ++fed < watchersPerLook) continue;
        streams = (streams ?? new Set<WatcherStream>()).add(watcher.stream);
        isLate = streams.size >= streamsPerTurn || (fed % watchersPerLook === 0 && clock.monotonicMs() > untilMs);
      }
    }
  }

  #feed(watcher: Watcher, events: RangeEvents): void {
    const own = events.for(watcher);
    if (own?.length === 0) return;
    if (own === null || !watcher.stream.writable) {
      // No earlier event was for this watcher. All watchers of the range get the same start, so
      // they can catch up together.
      this.fallBehind(watcher, events.firstRevision);
      return;
    }
    const revision = this.currentRevision;
    watcher.nextRevision = revision + 1;
    watcher.stream.deliver(watcher, own, revision);
  }

  private fallBehind(watcher: Watcher, fromRevision = watcher.nextRevision): void {
    watcher.nextRevision = Math.max(watcher.nextRevision, fromRevision);
    watcher.synced = false;
    this.#behind.add(watcher);
  }

  /** Call this when a stream has room again. */
  catchUp(): void {
    this.#behind.wake();
  }

  /**
   * A snapshot has replaced the state, or the revision was raised; `before` was the current one until
   * then. Watchers continue from their next revision, or are notified that it was compacted.
   */
  stateReplaced(before: number): void {
    this.#recent.reset(this.currentRevision + 1);
    for (const stream of this.#streams) {
      for (const watcher of stream.watchers.values()) {
        watcher.group!.changedAt = this.currentRevision;
        if (watcher.synced) this.fallBehind(watcher, before + 1);
      }
    }
    this.#behind.stateReplaced();
  }

  #synced(watcher: Watcher): void {
    watcher.synced = true;
    watcher.stream.sendOwedProgress();
  }

  /** Spread over up to half of the interval. All at once, the notifications of a fleet would fill the member for seconds. */
  #sendPeriodicProgress(): void {
    if (this.#nextProgress !== undefined) return;
    const { clock, progressIntervalMs } = this.#options;
    const streams = [...this.#streams];
    const parts = Math.ceil(Math.min(streams.length / progressStreamsMin, progressIntervalMs / 2 / progressPauseMs));
    const length = Math.ceil(streams.length / parts);
    const sendPart = (): void => {
      this.#sendProgress(streams.splice(0, length));
      this.#nextProgress = streams.length > 0 ? clock.after(progressPauseMs, sendPart) : undefined;
    };
    if (parts > 0) sendPart();
  }

  #sendProgress(streams: readonly WatchStream[]): void {
    for (const stream of streams) {
      if (!this.#streams.has(stream)) continue;
      this.#chores.push(() => {
        for (const watcher of stream.watchers.values()) {
          if (!watcher.progressNotify || !watcher.synced || !stream.writable || this.startsLater(watcher)) continue;
          if (!watcher.eventsSinceProgress) stream.progress(watcher);
          watcher.eventsSinceProgress = false;
        }
      });
    }
  }
}
