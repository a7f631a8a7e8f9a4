// The watchers that are behind, and how one moves forward. catch-up.ts gives them the recent events,
// and stored-catch-up.ts the older ones.

import type { MvccStore } from '../mvcc/mvcc-store.ts';
import type { HistoryStep } from './history-step.ts';
import type { RecentEvents } from './recent-events.ts';
import type { Watcher } from './watcher.ts';

/** Limits for one step through history; it reads more only to complete a revision. */
export const historyStep = { rowsMax: 1024, bytesMax: 1024 * 1024 };
/**
 * Units of work per turn, about a millisecond in total. One unit is a watcher served, an event made
 * for a range, 8 events sent, or 64 changes examined.
 */
export const workPerTurn = 2_048;
const sentPerWork = 8;

export interface BehindWatchersOptions {
  readonly store: MvccStore;
  readonly recent: RecentEvents;
  /**
   * Called when the watcher has received everything and is no longer behind: apply feeds it from
   * now on.
   */
  readonly synced: (watcher: Watcher) => void;
}

export class BehindWatchers {
  /** The one that has waited longest comes first. */
  readonly all = new Set<Watcher>();
  /** Those that want previous values that are not in memory. */
  readonly wantStore = new WeakSet<Watcher>();
  /** Those whose range has too many keys for a search of the index. */
  readonly wide = new WeakSet<Watcher>();
  readonly #options: BehindWatchersOptions;

  constructor(options: BehindWatchersOptions) {
    this.#options = options;
  }

  /** Whether its next events must be read from the store. */
  isFar(watcher: Watcher): boolean {
    return watcher.nextRevision < this.#options.recent.firstRevision || this.wantStore.has(watcher);
  }

  /** Moves a watcher to the present if its range has no change from its next revision on. */
  skip(watcher: Watcher): boolean {
    const { currentRevision } = this.#options.store;
    if (watcher.nextRevision <= Math.min(currentRevision, watcher.group!.changedAt)) return false;
    watcher.nextRevision = Math.max(watcher.nextRevision, currentRevision + 1);
    return true;
  }

  /** Ends watches whose history was compacted, and releases those that have nothing to catch up on. */
  sortOut(): void {
    const { firstWatchable } = this.#options.store;
    for (const watcher of this.all) {
      if (watcher.nextRevision < firstWatchable) watcher.stream.compacted(watcher, firstWatchable);
      else this.releaseIfCurrent(watcher);
    }
  }

  /** Sends the watcher its events of the step. Returns the units of work that this took. */
  deliver(watcher: Watcher, step: HistoryStep): number {
    const events = step.for(watcher);
    const work = 1 + step.takeWork();
    if (events === null) {
      this.wantStore.add(watcher);
      return work;
    }
    const { next } = step.chunk;
    watcher.nextRevision = next;
    if (events.length > 0) watcher.stream.deliver(watcher, events, next - 1);
    this.releaseIfCurrent(watcher);
    return work + Math.ceil(events.length / sentPerWork);
  }

  releaseIfCurrent(watcher: Watcher): void {
    if (!this.skip(watcher)) return;
    this.wide.delete(watcher);
    // Sending may have ended the stream, and the watch with it.
    if (this.all.delete(watcher)) this.#options.synced(watcher);
  }
}
