// Physical compaction: walks the index in small steps and deletes the rows that no read at or after
// the compact revision can reach. It never blocks writes, and may stop at any point: the remaining
// rows are found again at the next start, because `scrubbedRevision` advances only when a pass has
// finished.

import type { Clock } from '../../common/runtime/clock.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { encodeRevisionKey, encodeSafeU64 } from '../storage/keys.ts';
import type { IndexedChange } from './index-page.ts';
import type { KeyRecord, RevisionRef } from './key-record.ts';
import { type MvccStore, scrubbedRevisionKey } from './mvcc-store.ts';

/** Keys visited, and rows deleted, per event-loop turn. A single key may have a million changes. */
const keysPerTurn = 4_096;
const rowsPerTurn = 4_096;

export class Compactor {
  readonly #store: MvccStore;
  readonly #clock: Clock;
  #running: Promise<void> | null = null;
  #stopped = false;
  /** Number of rows deleted so far, and when the last pass ended (0 if none has). */
  deletedRows = 0;
  finishedWallMs = 0;
  /** Receive the duration of each turn's work, and of each whole pass. */
  onStep: (ms: number) => void = () => {};
  onPass: (ms: number) => void = () => {};
  /** All unreachable rows before this revision have been deleted. */
  scrubbedRevision: number;

  constructor(store: MvccStore, clock: Clock, scrubbedRevision: number) {
    this.#store = store;
    this.#clock = clock;
    this.scrubbedRevision = scrubbedRevision;
  }

  /**
   * Resolves once everything before the current compact revision is deleted (and handed to the
   * store).
   */
  async scrub(): Promise<void> {
    const target = this.#store.compactRevision;
    while (this.scrubbedRevision < target && !this.#stopped) {
      this.#running ??= this.#pass().finally(() => {
        this.#running = null;
      });
      await this.#running;
    }
  }

  /**
   * Like `scrub`, but also waits until the deleted rows are gone from the disk. Rejects if the
   * member stops first; it finishes the rest by itself after its next start.
   */
  async finish(): Promise<void> {
    const target = this.#store.compactRevision;
    await this.scrub();
    if (this.scrubbedRevision < target) throw apiError('stopped');
    await this.#store.rows.flush();
  }

  stop(): void {
    this.#stopped = true;
  }

  async #pass(): Promise<void> {
    const store = this.#store;
    const revision = store.compactRevision;
    // Reads that began before the compaction may still need rows that are deleted now; later reads
    // cannot.
    await store.rows.fetchesSettled();
    const clock = this.#clock;
    const beganMs = clock.monotonicMs();
    let from: string | null = '';
    while (from !== null) {
      const stepMs = clock.monotonicMs();
      from = this.#step(from, revision);
      this.onStep(clock.monotonicMs() - stepMs);
      store.rows.schedule();
      await new Promise<void>((resolve) => clock.atTurnEnd(resolve));
      // Everything collected goes to the store in one batch, so limit it to one step's rows: writes
      // would have to wait for more.
      if (!store.rows.isIdle) await store.rows.settled();
      if (this.#stopped) return;
    }
    const has = ({ key, modRevision, modSub }: IndexedChange): boolean =>
      store.keys.get(key)?.has(modRevision, modSub) === true;
    await store.pages.merge(has, () => this.#stopped);
    if (this.#stopped) return;
    this.scrubbedRevision = revision;
    this.finishedWallMs = clock.wallMs();
    this.onPass(clock.monotonicMs() - beganMs);
    store.rows.put(scrubbedRevisionKey, encodeSafeU64(revision));
    store.rows.schedule();
  }

  /**
   * Does one turn's work, starting at the key `from`. Returns the key to continue at, or null when
   * all are done.
   */
  #step(from: string, revision: number): string | null {
    const { keys, rows } = this.#store;
    let rowsLeft = rowsPerTurn;
    let key = from;
    for (let looked = 0; looked < keysPerTurn;) {
      const block = keys.blockFrom(key);
      if (block.length === 0) return null;
      for (const record of block) {
        if (!record.compactable(revision)) continue;
        const removed = record.compact(revision, rowsLeft);
        for (const { main, sub } of removed) rows.delete(encodeRevisionKey(main, sub));
        rowsLeft -= removed.length;
        this.deletedRows += removed.length;
        this.#store.pages.forget(removed.length);
        // If the obsolete key's tombstone did not fit into this step, the next step visits the key
        // again.
        if (record.obsolete(revision) && isNewest(removed.at(-1), record)) keys.delete(record.key);
        if (rowsLeft === 0) return record.key;
      }
      looked += block.length;
      key = `${block[block.length - 1]!.key}\0`;
    }
    return key;
  }
}

function isNewest(change: RevisionRef | undefined, record: KeyRecord): boolean {
  return change !== undefined && change.main === record.modRevision && change.sub === record.modSub;
}
