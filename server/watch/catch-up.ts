// How watchers that are behind catch up. If a watcher's next revision is among the recent events, it
// catches up in one turn; stored-catch-up.ts serves the others. No step blocks the event loop for long, no
// matter how many watchers there are or how many events are theirs.

import type { MvccStore } from '../mvcc/mvcc-store.ts';
import { BehindWatchers, type BehindWatchersOptions, historyStep, workPerTurn } from './behind-watchers.ts';
import { previousInMemory } from './history.ts';
import { HistoryStep } from './history-step.ts';
import { findChanges } from './range-history.ts';
import { StoredCatchUp, type StoredCatchUpOptions } from './stored-catch-up.ts';
import type { RangeGroup, Watcher } from './watcher.ts';

/**
 * Each stream that gets something costs a write to its socket, of about 40 microseconds. If a change for all hosts
 * were handed over faster than it is written, every later change would wait behind it.
 */
export const streamsPerTurn = 32;
/** When other work makes turns long, catching up keeps about a sixth of the time. */
const streamsPerMs = 4;
/** While recent events keep it busy, it looks at all watchers once in so many turns. */
const turnsPerLook = 16;
/** Number of steps through recent events to keep. */
const recentStepsMax = 4;
/** A search of the key index that is cheap enough to make for each watcher. */
const ownSearch = { keysMax: 256, rowsMax: 64 };
const firstSearch = { ...ownSearch, rowsMax: 1 };
const ownSearchWork = 2;

export type CatchUpOptions = BehindWatchersOptions & Omit<StoredCatchUpOptions, 'onStep'>;

export class CatchUp {
  readonly #options: CatchUpOptions;
  readonly #store: MvccStore;
  readonly #behind: BehindWatchers;
  readonly #stored: StoredCatchUp;
  /**
   * Steps through recent events, by first revision: a watcher whose stream is full now will need
   * the same step later.
   */
  readonly #recentSteps = new Map<number, HistoryStep>();
  #running = false;
  #servedAtMs = 0;
  #stopped = false;

  constructor(options: CatchUpOptions) {
    this.#options = options;
    this.#store = options.store;
    this.#behind = new BehindWatchers(options);
    this.#stored = new StoredCatchUp(this.#behind, { ...options, onStep: () => this.wake() });
  }

  get size(): number {
    return this.#behind.all.size;
  }

  /**
   * Returns true if a new watcher has missed nothing, as far as a short search shows. It then
   * continues after the current revision, and otherwise at the first change that it has missed.
   */
  skipsToPresent(watcher: Watcher): boolean {
    if (watcher.nextRevision < this.#store.firstWatchable) return false;
    if (this.#behind.skip(watcher)) return true;
    const first = findChanges(this.#store, watcher.group!, watcher.nextRevision, firstSearch)?.changes[0];
    if (first !== undefined) watcher.nextRevision = first.main;
    return this.#behind.skip(watcher);
  }

  add(watcher: Watcher): void {
    this.#behind.all.add(watcher);
    this.wake();
  }

  delete(watcher: Watcher): void {
    this.#behind.all.delete(watcher);
  }

  stop(): void {
    this.#stopped = true;
    this.#stored.stop();
  }

  stateReplaced(): void {
    this.#stored.stateReplaced();
    this.#recentSteps.clear();
    this.wake();
  }

  /** Starts or continues work for every watcher whose stream has room. */
  wake(): void {
    if (this.#running || this.#stopped || this.#behind.all.size === 0) return;
    this.#running = true;
    this.#options.clock.atTurnEnd(() => void this.#run().catch(this.#options.onFailure));
  }

  async #run(): Promise<void> {
    this.#servedAtMs = this.#options.clock.monotonicMs();
    while (!this.#stopped) {
      this.#behind.sortOut();
      const more = this.#serveRecent();
      void this.#stored.run();
      if (!more) break;
      await this.#serveRecentOn();
    }
    if (this.#behind.all.size === 0) this.#recentSteps.clear();
    // In the same turn: a watcher that falls behind from now on must start a new run.
    this.#running = false;
  }

  async #serveRecentOn(): Promise<void> {
    await this.#turnEnd();
    for (let turn = 1; turn < turnsPerLook && !this.#stopped && this.#serveRecent(); turn++) await this.#turnEnd();
  }

  /** Returns true if there is more to do than fits into one turn. */
  #serveRecent(): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    const streamsMax = Math.max(streamsPerTurn, (nowMs - this.#servedAtMs) * streamsPerMs);
    this.#servedAtMs = nowMs;
    const streams = new Set<Watcher['stream']>();
    let work = 0;
    // The watchers of a range fall behind together, so they follow each other.
    let last: { readonly group: RangeGroup; readonly from: number; readonly step: HistoryStep } | undefined;
    for (const watcher of this.#behind.all) {
      if (watcher.nextRevision < this.#store.firstWatchable) continue;
      while (this.#behind.all.has(watcher) && !this.#behind.isFar(watcher) && watcher.stream.writable) {
        if (work >= workPerTurn || streams.add(watcher.stream).size > streamsMax) return true;
        const [group, from] = [watcher.group!, watcher.nextRevision];
        if (last?.group !== group || last.from !== from) {
          const own = this.#recentSteps.has(from) ? undefined : this.#ownStep(watcher);
          last = { group, from, step: own ?? this.#recentStep(from) };
          work += ownSearchWork;
        }
        work += this.#behind.deliver(watcher, last.step);
      }
    }
    return false;
  }

  /** The recent changes of a small range, if they are few. Many are worth sharing with others. */
  #ownStep({ group, nextRevision }: Watcher): HistoryStep | undefined {
    const found = findChanges(this.#store, group!, nextRevision, ownSearch);
    if (found === undefined || found.next <= this.#store.currentRevision) return undefined;
    const events = found.changes.map((change) => this.#options.recent.at(change)!);
    if (events.reduce((bytes, { row }) => bytes + row.length, 0) > historyStep.bytesMax) return undefined;
    return new HistoryStep({ events, next: found.next }, (event) => previousInMemory(this.#store, event));
  }

  #recentStep(from: number): HistoryStep {
    const kept = this.#recentSteps.get(from);
    if (kept !== undefined && (kept.chunk.next > this.#store.currentRevision || kept.isLong)) return kept;
    const chunk = this.#options.recent.read(from, historyStep);
    const step = new HistoryStep(chunk, (event) => previousInMemory(this.#store, event));
    this.#recentSteps.set(from, step);
    const [oldest] = this.#recentSteps.keys();
    if (this.#recentSteps.size > recentStepsMax) this.#recentSteps.delete(oldest!);
    return step;
  }

  #turnEnd(): Promise<void> {
    return new Promise((resolve) => this.#options.clock.atTurnEnd(resolve));
  }
}
