// The index on disk: pages with what the index needs to know about each change (index-page.ts),
// written along with the rows. A start reads a few hundred pages instead of a million rows; only
// the rows after the last page are read one by one.
//
// The store's pages, in order, cover every change up to the one that the last page ends with, and
// perhaps some that compaction has removed since. Two rules keep that true:
//   - a page is in the same atomic batch as the row that it ends with, or in a later batch;
//   - a compaction is written with a page that covers its revision. Otherwise, once a tombstone and
//     the changes before it are gone from the rows, older pages would still contain those changes,
//     and the deleted key would come back. So pages that end before a compaction are not used
//     (`load`).
// Pages are merged when most of their changes are gone, so their total size stays below twice what
// the index holds.

import { decodeIndexPageKey, encodeIndexPageKey, indexPageRange, type RevisionKey } from '../storage/keys.ts';
import type { RowStore } from '../storage/row-store.ts';
import { type IndexedChange, IndexPageReader, IndexPageWriter } from './index-page.ts';

/** Pages read at once. */
const pagesPerTurn = 4;

export class IndexPages {
  readonly #rows: RowStore;
  readonly #pageBytes: number;
  #page = new IndexPageWriter();
  /** The pages written so far cover the changes up to this one. */
  covered: RevisionKey = { main: 0, sub: 0 };
  /** Number of changes in the pages, and how many of them compaction has removed from the index. */
  #changes = 0;
  #removed = 0;

  constructor(rows: RowStore, pageBytes: number) {
    this.#rows = rows;
    this.#pageBytes = pageBytes;
  }

  /** Takes over the pages of `other`, whose store replaces this one's. */
  adopt(other: IndexPages): void {
    this.#page = other.#page;
    this.covered = other.covered;
    this.#changes = other.#changes;
    this.#removed = other.#removed;
  }

  add(change: IndexedChange): void {
    this.#page.add(change);
    if (this.#page.length >= this.#pageBytes) this.#cut({ main: change.modRevision, sub: change.modSub });
  }

  /**
   * Ends the page, so that everything up to `revision` is covered. This is the current revision,
   * which may have no change of its own left.
   */
  cover(revision: number): void {
    if (this.#page.changes > 0) this.#cut(this.#page.last);
    if (this.covered.main < revision) this.#cut({ main: revision, sub: 0 });
  }

  #cut(end: RevisionKey): void {
    this.#changes += this.#page.changes;
    this.#rows.put(encodeIndexPageKey(end), this.#page.take());
    this.covered = end;
  }

  /** Compaction has removed this many changes from the index. */
  forget(changes: number): void {
    this.#removed += changes;
  }

  /**
   * Calls `replay` for each change in the store's pages, in order, and yields in between. Ignores
   * the pages if they end before `compactRevision`, which happens when a version without pages has
   * written to the store.
   */
  async load(compactRevision: number, replay: (change: IndexedChange) => void): Promise<void> {
    const { store } = this.#rows;
    let last: RevisionKey | undefined;
    for await (const [row] of store.scan({ ...indexPageRange(), reverse: true, limit: 1, values: false })) {
      last = decodeIndexPageKey(row!.key);
    }
    if (last === undefined) return;
    const isUsable = last.main >= compactRevision;
    let read: RevisionKey | undefined;
    while (read?.main !== last.main || read.sub !== last.sub) {
      for await (const rows of store.scan({ ...indexPageRange(read), limit: pagesPerTurn, values: isUsable })) {
        for (const { key, value } of rows) {
          read = decodeIndexPageKey(key);
          if (!isUsable) this.#rows.delete(key);
          for (const page = new IndexPageReader(value); page.next(); this.#changes++) replay(page);
        }
      }
    }
    if (isUsable) this.covered = last;
  }

  /**
   * Merges the pages if most of their changes are gone from the index. Stops at any point when
   * `isOver` returns true.
   */
  async merge(has: (change: IndexedChange) => boolean, isOver: () => boolean): Promise<void> {
    if (this.#removed * 2 <= this.#changes) return;
    const rows = this.#rows;
    await rows.settled();
    const { store } = rows;
    const merged = new IndexPageWriter();
    let sources: Buffer[] = [];
    let read: RevisionKey | undefined;
    // A snapshot may replace the whole state meanwhile.
    while (!isOver() && rows.store === store) {
      let isEnd = true;
      for await (const pages of store.scan({ ...indexPageRange(read), limit: pagesPerTurn })) {
        isEnd = false;
        for (const { key, value } of pages) {
          read = decodeIndexPageKey(key);
          sources.push(key);
          for (const page = new IndexPageReader(value); page.next();) {
            if (has(page)) merged.add(page);
            else this.#drop();
          }
        }
      }
      if (rows.store !== store) return;
      if (sources.length > 0 && (isEnd || merged.length >= this.#pageBytes)) {
        // In one batch: the merged page replaces the last of its sources, so it covers the same
        // changes.
        for (const key of sources.slice(0, -1)) rows.delete(key);
        rows.put(sources.at(-1)!, merged.take());
        sources = [];
        rows.schedule();
      }
      if (isEnd) return;
      await rows.drained();
    }
  }

  #drop(): void {
    this.#changes--;
    this.#removed--;
  }
}
