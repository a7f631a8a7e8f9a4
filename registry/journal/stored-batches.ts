// Knows which batches the journal has, and keeps them within its limits during one term of the
// keeper. journal-retention.ts decides what is forgotten.

import type { Logger } from '../../common/log.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { type JournalBatch, journalAgeMaxMs } from '../records/journal/journal-batch.ts';
import type { JournalEntry } from '../records/journal/journal-entry.ts';
import { type BatchSize, journalEntriesMax, nextWindow, thinnedEntries } from './journal-retention.ts';
import type { JournalStore } from './journal-store.ts';

export class StoredBatches {
  readonly #store: JournalStore;
  readonly #log: Logger;
  /** Oldest first. */
  #batches: BatchSize[] = [];
  #thinnedMs = 0;
  #hasDropped = false;

  constructor(store: JournalStore, log: Logger) {
    this.#store = store;
    this.#log = log;
  }

  get last(): BatchSize | undefined {
    return this.#batches.at(-1);
  }

  /** Calls `visit` for each batch, oldest first. */
  async load(visit: (batch: JournalBatch) => void): Promise<void> {
    this.#batches = [];
    await this.#store.eachBatch((batch) => {
      this.#batches.push({ writtenMs: batch.writtenMs, entries: batch.entries.length });
      visit(batch);
    });
  }

  /** `writtenMs` is later than that of the last batch. Can be repeated if it rejects. */
  async append(writtenMs: number, batch: JournalBatch): Promise<void> {
    const { last } = this;
    // An empty batch only says how far the journal reaches; the first one marks its beginning.
    const replacedMs = last?.entries === 0 && this.#batches.length > 1 ? last.writtenMs : undefined;
    if (!(await this.#store.write(writtenMs, batch, replacedMs))) return;
    if (replacedMs !== undefined) this.#batches.pop();
    this.#batches.push({ writtenMs, entries: batch.entries.length });
  }

  /** Stops counting the batches that the sweep deletes. It leaves the last, which says how far the journal reaches. */
  forgetOld(nowMs: number): void {
    const firstKept = this.#batches.findIndex(({ writtenMs }) => writtenMs >= nowMs - journalAgeMaxMs);
    this.#batches.splice(0, firstKept);
  }

  /** Forgets until `entries` more fit. Each step thins a later window, or drops one. */
  async makeRoom(entries: number): Promise<void> {
    for (;;) {
      const window = nextWindow(this.#batches, this.#thinnedMs, journalEntriesMax - entries);
      if (window === undefined) break;
      if (window.action === 'thin') await this.#thin(window.batches);
      else await this.#drop(window.batches);
      this.#hasDropped ||= window.action === 'drop';
    }
  }

  /**
   * After a drop, what is left of several windows may fit into one, and merge further. Finding that out reads the
   * whole journal, so it is done once for all batches that are written together.
   */
  beginRound(): void {
    if (this.#hasDropped) this.#thinnedMs = 0;
    this.#hasDropped = false;
  }

  async #thin(window: readonly BatchSize[]): Promise<void> {
    const times = window.map(({ writtenMs }) => writtenMs);
    this.#thinnedMs = times.at(-1)!;
    try {
      const entries: JournalEntry[] = [];
      await this.#store.eachBatch((batch) => entries.push(...batch.entries), times[0], times.at(-1));
      const thinned = thinnedEntries(entries);
      if (thinned.length < entries.length) this.#replace(window, await this.#store.replace(times, thinned));
    } catch (error) {
      // The cluster may refuse a window of long entries every time, but it can still be dropped.
      this.#log.debug('cannot thin a part of the journal', { error: messageOf(error) });
    }
  }

  async #drop(window: readonly BatchSize[]): Promise<void> {
    await this.#store.forget(window[0]!.writtenMs, window.at(-1)!.writtenMs + 1);
    this.#replace(window, []);
  }

  #replace(window: readonly BatchSize[], by: readonly BatchSize[]): void {
    this.#batches.splice(this.#batches.indexOf(window[0]!), window.length, ...by);
  }
}
