// Serves the watchers whose next revision is no longer in memory. They read the changes of their range, or, if
// that has very many keys, all history in steps that they share. It runs beside catch-up.ts, so that
// recent events never wait for the disk.

import type { Clock } from '../../common/runtime/clock.ts';
import { eachInSteps, inSteps, type Steps } from '../../common/runtime/tasks/steps.ts';
import { type Event, EventEventType } from '../../common/wire/api/generated/messages.ts';
import { encodeAhead } from '../../common/wire/api/watch-response-codec.ts';
import { rangeContains } from '../mvcc/key-range.ts';
import type { MvccStore, StoreEvent } from '../mvcc/mvcc-store.ts';
import { decodeRow } from '../mvcc/revision-row.ts';
import { type BehindWatchers, historyStep, workPerTurn } from './behind-watchers.ts';
import { Fragments } from './fragment.ts';
import { type HistoryChunk, readOverlayHistory, readPrevious, readStoredHistory } from './history.ts';
import { HistoryStep } from './history-step.ts';
import type { Previous } from './range-events.ts';
import { findChanges, type RangeChanges, readChanges } from './range-history.ts';
import type { RecentEvents } from './recent-events.ts';
import type { RangeGroup, Watcher } from './watcher.ts';

/** A search for all watchers of a range. A range with more keys is wide. */
const sharedSearch = { keysMax: 32_768, rowsMax: historyStep.rowsMax };
const looksPerWork = 16;
/** How many ranges read their changes at the same time. */
const rangesPerStep = 32;

export interface StoredCatchUpOptions {
  readonly store: MvccStore;
  readonly recent: RecentEvents;
  readonly clock: Clock;
  /** A step with more events is prepared over several turns. */
  readonly manyEvents: number;
  readonly fragmentBytes: number;
  /** Called after each step, which may have brought watchers to the recent events. */
  readonly onStep: () => void;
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

export class StoredCatchUp {
  readonly #options: StoredCatchUpOptions;
  readonly #store: MvccStore;
  readonly #behind: BehindWatchers;
  #isRunning = false;
  #stopped = false;
  /** Incremented whenever the state is replaced. */
  #stateNumber = 0;
  /**
   * The end of the last step through history, and where the current sweep ends (see #nextStart).
   */
  #sweptTo = 0;
  #sweepEnd = 0;

  constructor(behind: BehindWatchers, options: StoredCatchUpOptions) {
    this.#behind = behind;
    this.#options = options;
    this.#store = options.store;
  }

  stop(): void {
    this.#stopped = true;
  }

  /** A store that is being read may have been closed. */
  stateReplaced(): void {
    this.#stateNumber++;
  }

  /** Serves the watchers that are far behind until none has room, unless that is in progress. Never rejects. */
  async run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    while (!this.#stopped) {
      const far = [...this.#behind.all].filter((watcher) => this.#behind.isFar(watcher) && watcher.stream.writable);
      if (far.length === 0) break;
      const state = this.#stateNumber;
      try {
        await this.#serveFar(far);
        if (!this.#stopped) this.#behind.sortOut();
      } catch (error) {
        if (state === this.#stateNumber) return this.#options.onFailure(error as Error);
        // The store that was being read has been replaced: the next run continues with the new one.
        break;
      } finally {
        this.#options.onStep();
      }
    }
    this.#isRunning = false;
  }

  async #serveFar(far: readonly Watcher[]): Promise<void> {
    await this.#stepThroughRanges(far.filter((watcher) => !this.#behind.wide.has(watcher)));
    const wide = far.filter(
      (watcher) => this.#behind.wide.has(watcher) && this.#behind.all.has(watcher) && this.#behind.isFar(watcher),
    );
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
      if (found === undefined) for (const watcher of watchers) this.#behind.wide.add(watcher);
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
          large === undefined
            ? this.#behind.deliver(watcher, step)
            : await this.#deliverLarge(watcher, large, step.chunk);
        this.#behind.wantStore.delete(watcher);
        // If it is still behind, the others come first.
        if (this.#behind.all.delete(watcher)) this.#behind.all.add(watcher);
      }
    }
  }

  /**
   * While history was being read, the watch may have ended, its start been compacted, or its stream
   * filled up.
   */
  #mayTake(watcher: Watcher, from: number, { next }: HistoryChunk): boolean {
    const { nextRevision } = watcher;
    if (!this.#behind.all.has(watcher) || !watcher.stream.writable) return false;
    return nextRevision >= from && nextRevision < next && nextRevision >= this.#store.firstWatchable;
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

  async #deliverLarge(watcher: Watcher, step: LargeStep, { next }: HistoryChunk): Promise<number> {
    const from = watcher.nextRevision;
    const parts = await inSteps(step.responsesFor(watcher), this.#options.clock);
    if (this.#stopped || !this.#behind.all.has(watcher) || watcher.nextRevision !== from) return workPerTurn;
    watcher.nextRevision = next;
    watcher.stream.deliverParts(watcher, parts, next - 1);
    this.#behind.releaseIfCurrent(watcher);
    return workPerTurn;
  }

  #turnEnd(): Promise<void> {
    return new Promise((resolve) => this.#options.clock.atTurnEnd(resolve));
  }
}

/** The events of each response; none if the watcher has no events. */
type Responses = readonly (readonly Event[])[];

/**
 * A step through history with a very large revision, such as the deletion of a prefix. A watcher must get all of it in
 * one turn, so its responses are made and encoded over many turns before that.
 */
class LargeStep {
  readonly #changes: readonly StoreEvent[];
  readonly #previous: Previous;
  readonly #fragmentBytes: number;
  /** Watchers of one range mostly follow each other, and want the same. */
  #last: { readonly like: Watcher; readonly from: number; readonly responses: Responses } | undefined;

  /** `previous` must not return null. */
  constructor(changes: readonly StoreEvent[], previous: Previous, fragmentBytes: number) {
    this.#changes = changes;
    this.#previous = previous;
    this.#fragmentBytes = fragmentBytes;
  }

  *responsesFor(watcher: Watcher): Steps<Responses> {
    const { fragment, nextRevision: from, prevKv, range, wish } = watcher;
    const { like, responses } = this.#last ?? {};
    if (like?.range === range && like.wish === wish && like.fragment === fragment && this.#last!.from === from)
      return responses!;
    const fragments = new Fragments(fragment ? this.#fragmentBytes : Number.POSITIVE_INFINITY);
    yield* eachInSteps(this.#changes, (change) => {
      if (change.revision < from || !watcher.wants(change) || !rangeContains(range, change.key)) return;
      const type = change.type === 'put' ? EventEventType.PUT : EventEventType.DELETE;
      fragments.add({ type, kv: decodeRow(change.row), prevKv: (prevKv && this.#previous(change)) || undefined });
    });
    for (const events of fragments.parts) yield* encodeAhead(events);
    this.#last = { like: watcher, from, responses: fragments.parts };
    return fragments.parts;
  }
}
