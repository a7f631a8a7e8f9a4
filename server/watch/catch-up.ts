// Watchers that are behind, and how they catch up. If a watcher's next revision is among the recent
// events, it catches up in one turn. The others read the changes of their range, or, if that has
// very many keys, all history in steps that they share. No step blocks the event loop for long, no
// matter how many watchers there are or how many events are theirs.

import type { Clock } from '../../common/runtime/clock.ts';
import { inSteps } from '../../common/runtime/steps.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import { type HistoryChunk, previousInMemory, readOverlayHistory, readPrevious, readStoredHistory } from './history.ts';
import { HistoryStep } from './history-step.ts';
import { LargeStep } from './large-step.ts';
import type { Previous } from './range-events.ts';
import type { RangeGroup } from './range-group.ts';
import { findChanges, type RangeChanges, readChanges } from './range-history.ts';
import type { RecentEvents } from './recent-events.ts';
import type { Watcher } from './watcher.ts';

/** Limits for one step through history; it reads more only to complete a revision. */
const historyStep = { rowsMax: 1024, bytesMax: 1024 * 1024 };
/**
 * Units of work per turn, about a millisecond in total. One unit is a watcher served, an event made
 * for a range, 8 events sent, or 64 changes examined.
 */
const workPerTurn = 2_048;
const sentPerWork = 8;
/**
 * Each stream that gets something costs a write to its socket, of about 40 microseconds. If a change for all hosts
 * were handed over faster than it is written, every later change would wait behind it. And Node accepts only one
 * connection in a turn, so short turns let hosts return.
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
/** A search for all watchers of a range. A range with more keys is wide. */
const sharedSearch = { keysMax: 32_768, rowsMax: historyStep.rowsMax };
const looksPerWork = 16;
const ownSearchWork = 2;
/** How many ranges read their changes at the same time. */
const rangesPerStep = 32;

export interface CatchUpOptions {
  readonly store: MvccStore;
  readonly recent: RecentEvents;
  readonly clock: Clock;
  /** A step with more events is prepared over several turns. */
  readonly manyEvents: number;
  readonly fragmentBytes: number;
  /**
   * Called when the watcher has received everything and is no longer behind: apply feeds it from
   * now on.
   */
  readonly synced: (watcher: Watcher) => void;
  /** Called when history cannot be read. */
  readonly onFailure: (error: Error) => void;
}

interface Search extends RangeChanges {
  readonly from: number;
}

/** A step that begins at `from`, and the watchers that it was read for. */
interface Delivery {
  readonly from: number;
  readonly step: HistoryStep;
  readonly large: LargeStep | undefined;
  readonly watchers: readonly Watcher[];
}

export class CatchUp {
  readonly #options: CatchUpOptions;
  readonly #store: MvccStore;
  /** Watchers that are behind, the one that has waited longest first. */
  readonly #behind = new Set<Watcher>();
  /** Those of them that want previous values that are not in memory. */
  readonly #wantStore = new WeakSet<Watcher>();
  /** Those of them whose range is wide. */
  readonly #wide = new WeakSet<Watcher>();
  /**
   * Steps through recent events, by first revision: a watcher whose stream is full now will need
   * the same step later.
   */
  readonly #recentSteps = new Map<number, HistoryStep>();
  #running = false;
  #readsStore = false;
  #servedAtMs = 0;
  #stopped = false;
  /** Incremented whenever the state is replaced. */
  #stateNumber = 0;
  /**
   * The end of the last step through history, and where the current sweep ends (see #nextStart).
   */
  #sweptTo = 0;
  #sweepEnd = 0;

  constructor(options: CatchUpOptions) {
    this.#options = options;
    this.#store = options.store;
  }

  get size(): number {
    return this.#behind.size;
  }

  /**
   * Returns true if a new watcher has missed nothing, as far as a short search shows. It then
   * continues after the current revision, and otherwise at the first change that it has missed.
   */
  skipsToPresent(watcher: Watcher): boolean {
    if (watcher.nextRevision < this.#store.compactRevision) return false;
    if (this.#skip(watcher)) return true;
    const first = findChanges(this.#store, watcher.group!, watcher.nextRevision, firstSearch)?.changes[0];
    if (first !== undefined) watcher.nextRevision = first.main;
    return this.#skip(watcher);
  }

  /** Moves a watcher to the present if its range has no change from its next revision on. */
  #skip(watcher: Watcher): boolean {
    const { currentRevision } = this.#store;
    if (watcher.nextRevision <= Math.min(currentRevision, watcher.group!.changedAt)) return false;
    watcher.nextRevision = Math.max(watcher.nextRevision, currentRevision + 1);
    return true;
  }

  add(watcher: Watcher): void {
    this.#behind.add(watcher);
    this.wake();
  }

  delete(watcher: Watcher): void {
    this.#behind.delete(watcher);
  }

  stop(): void {
    this.#stopped = true;
  }

  /** The state was replaced; a store that is being read may have been closed. */
  stateReplaced(): void {
    this.#stateNumber++;
    this.#recentSteps.clear();
    this.wake();
  }

  /** Starts or continues work for every watcher whose stream has room. */
  wake(): void {
    if (this.#running || this.#stopped || this.#behind.size === 0) return;
    this.#running = true;
    this.#options.clock.atTurnEnd(() => void this.#run().catch(this.#options.onFailure));
  }

  async #run(): Promise<void> {
    this.#servedAtMs = this.#options.clock.monotonicMs();
    while (!this.#stopped) {
      this.#sortOut();
      const more = this.#serveRecent();
      if (!this.#readsStore) void this.#runFar();
      if (!more) break;
      await this.#serveRecentOn();
    }
    if (this.#behind.size === 0) this.#recentSteps.clear();
    // In the same turn: a watcher that falls behind from now on must start a new run.
    this.#running = false;
  }

  /**
   * Ends watches whose history was compacted, and releases those that have nothing to catch up on.
   */
  #sortOut(): void {
    const { compactRevision } = this.#store;
    for (const watcher of this.#behind) {
      if (watcher.nextRevision < compactRevision) watcher.stream.compacted(watcher, compactRevision);
      else if (this.#skip(watcher)) this.#done(watcher);
    }
  }

  #isFar(watcher: Watcher): boolean {
    return watcher.nextRevision < this.#options.recent.firstRevision || this.#wantStore.has(watcher);
  }

  // ---- in one turn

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
    for (const watcher of this.#behind) {
      if (watcher.nextRevision < this.#store.compactRevision) continue;
      while (this.#behind.has(watcher) && !this.#isFar(watcher) && watcher.stream.writable) {
        if (work >= workPerTurn || streams.add(watcher.stream).size > streamsMax) return true;
        const [group, from] = [watcher.group!, watcher.nextRevision];
        if (last?.group !== group || last.from !== from) {
          const own = this.#recentSteps.has(from) ? undefined : this.#ownStep(watcher);
          last = { group, from, step: own ?? this.#recentStep(from) };
          work += ownSearchWork;
        }
        work += this.#deliver(watcher, last.step);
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

  // ---- from the store

  /** Runs beside `#run`, so that recent events never wait for the disk. */
  async #runFar(): Promise<void> {
    this.#readsStore = true;
    while (!this.#stopped) {
      const far = [...this.#behind].filter((watcher) => this.#isFar(watcher) && watcher.stream.writable);
      if (far.length === 0) break;
      const state = this.#stateNumber;
      try {
        await this.#serveFar(far);
        if (!this.#stopped) this.#sortOut();
      } catch (error) {
        if (state === this.#stateNumber) return this.#options.onFailure(error as Error);
        // The store that was being read has been replaced: the next run continues with the new one.
        break;
      } finally {
        this.wake();
      }
    }
    this.#readsStore = false;
  }

  async #serveFar(far: readonly Watcher[]): Promise<void> {
    await this.#stepThroughRanges(far.filter((watcher) => !this.#wide.has(watcher)));
    const wide = far.filter((watcher) => this.#wide.has(watcher) && this.#behind.has(watcher) && this.#isFar(watcher));
    if (wide.length > 0 && !this.#stopped) await this.#stepThroughAll(wide);
    else await this.#turnEnd();
  }

  /** One step for each of the ranges that have waited longest. */
  async #stepThroughRanges(far: readonly Watcher[]): Promise<void> {
    const byRange = new Map<RangeGroup, Watcher[]>();
    for (const watcher of far) {
      if (byRange.size < rangesPerStep && !byRange.has(watcher.group!)) byRange.set(watcher.group!, []);
      byRange.get(watcher.group!)?.push(watcher);
    }
    const reads: Promise<Delivery | undefined>[] = [];
    let looks = 0;
    for (const [group, watchers] of byRange) {
      if (looks >= workPerTurn * looksPerWork) break;
      const found = this.#search(group, watchers);
      looks += found?.looks ?? sharedSearch.keysMax;
      if (found === undefined) for (const watcher of watchers) this.#wide.add(watcher);
      else reads.push(this.#readRange(found, watchers));
    }
    await this.#deliverAll((await Promise.all(reads)).filter((delivery) => delivery !== undefined));
  }

  /**
   * Begins at the lowest start, unless that step would not reach the watcher that has waited
   * longest. So new watchers that start far back cannot keep the others from making progress.
   */
  #search(group: RangeGroup, watchers: readonly Watcher[]): Search | undefined {
    const first = watchers[0]!.nextRevision;
    const lowest = watchers.reduce((least, { nextRevision }) => Math.min(least, nextRevision), first);
    const found = findChanges(this.#store, group, lowest, sharedSearch);
    if (found === undefined || found.next > first) return found && { ...found, from: lowest };
    return { ...findChanges(this.#store, group, first, sharedSearch)!, from: first };
  }

  async #readRange(found: Search, watchers: readonly Watcher[]): Promise<Delivery | undefined> {
    const chunk = await readChanges(this.#options, found, historyStep.bytesMax);
    return chunk && this.#prepare(found.from, chunk, watchers);
  }

  async #stepThroughAll(far: readonly Watcher[]): Promise<void> {
    const from = this.#nextStart(far);
    const isStored = from <= this.#store.rows.writtenRevision;
    const chunk = isStored
      ? await readStoredHistory(this.#store, from, historyStep)
      : readOverlayHistory(this.#store, from, historyStep);
    // A large revision is read from the store, which gives it in parts.
    if (!isStored && chunk.next === from) return this.#store.rows.settled().then(() => this.#turnEnd());
    const delivery = await this.#prepare(from, chunk, far);
    this.#sweptTo = chunk.next;
    await this.#deliverAll([delivery]);
  }

  async #prepare(from: number, chunk: HistoryChunk, watchers: readonly Watcher[]): Promise<Delivery> {
    const wantsPrevious = watchers.some((watcher) => watcher.prevKv);
    const { fragmentBytes, manyEvents } = this.#options;
    const read = wantsPrevious ? await readPrevious(this.#store, chunk.events, () => this.#turnEnd()) : undefined;
    const previous: Previous = (event) => read?.get(event);
    const large = chunk.events.length > manyEvents ? new LargeStep(chunk.events, previous, fragmentBytes) : undefined;
    return { from, watchers, large, step: new HistoryStep(chunk, previous) };
  }

  async #deliverAll(deliveries: readonly Delivery[]): Promise<void> {
    let work = 0;
    for (const { from, large, step, watchers } of deliveries) {
      for (const watcher of watchers) {
        if (work >= workPerTurn) {
          work = 0;
          await this.#turnEnd();
        }
        if (this.#stopped) return;
        if (!this.#mayTake(watcher, from, step.chunk)) continue;
        work +=
          large === undefined ? this.#deliver(watcher, step) : await this.#deliverLarge(watcher, large, step.chunk);
        this.#wantStore.delete(watcher);
        // If it is still behind, the others come first.
        if (this.#behind.delete(watcher)) this.#behind.add(watcher);
      }
    }
  }

  /**
   * While history was being read, the watch may have ended, its start been compacted, or its stream
   * filled up.
   */
  #mayTake(watcher: Watcher, from: number, { next }: HistoryChunk): boolean {
    const { nextRevision } = watcher;
    if (!this.#behind.has(watcher) || !watcher.stream.writable) return false;
    return nextRevision >= from && nextRevision < next && nextRevision >= this.#store.compactRevision;
  }

  /**
   * Where the next step through history begins. Steps sweep forwards to the revision that was
   * current when the sweep began, and then return to the lowest start. So new watchers that start
   * far back cannot keep the others from making progress.
   */
  #nextStart(far: readonly Watcher[]): number {
    let lowest = Number.POSITIVE_INFINITY;
    let ahead = Number.POSITIVE_INFINITY;
    for (const { nextRevision } of far) {
      lowest = Math.min(lowest, nextRevision);
      if (nextRevision >= this.#sweptTo) ahead = Math.min(ahead, nextRevision);
    }
    if (ahead <= this.#sweepEnd) return ahead;
    this.#sweepEnd = this.#store.currentRevision;
    return lowest;
  }

  // ---- either way

  /** Sends the watcher its events of the step. Returns the units of work that this took. */
  #deliver(watcher: Watcher, step: HistoryStep): number {
    const events = step.for(watcher);
    const work = 1 + step.takeWork();
    if (events === null) {
      this.#wantStore.add(watcher);
      return work;
    }
    const { next } = step.chunk;
    watcher.nextRevision = next;
    if (events.length > 0) watcher.stream.deliver(watcher, events, next - 1);
    if (this.#skip(watcher)) this.#done(watcher);
    return work + Math.ceil(events.length / sentPerWork);
  }

  async #deliverLarge(watcher: Watcher, step: LargeStep, { next }: HistoryChunk): Promise<number> {
    const from = watcher.nextRevision;
    const parts = await inSteps(step.responsesFor(watcher), this.#options.clock);
    if (this.#stopped || !this.#behind.has(watcher) || watcher.nextRevision !== from) return workPerTurn;
    watcher.nextRevision = next;
    watcher.stream.deliverParts(watcher, parts, next - 1);
    if (this.#skip(watcher)) this.#done(watcher);
    return workPerTurn;
  }

  #done(watcher: Watcher): void {
    this.#wide.delete(watcher);
    // Sending may have ended the stream, and the watch with it.
    if (this.#behind.delete(watcher)) this.#options.synced(watcher);
  }

  #turnEnd(): Promise<void> {
    return new Promise((resolve) => this.#options.clock.atTurnEnd(resolve));
  }
}
