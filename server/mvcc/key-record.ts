// One user key in the in-memory index: its newest revision with metadata, and the positions of its
// older revisions. The index answers "which revision row has this key's value at revision R"
// without reading from disk; the rows have the values.
//
// Worked example (tested in key-record.test.ts), key "a", each change at the revision named:
//   put 2, put 4, delete 5, put 7, delete 9        (newest: tombstone 9; history: 2 4 5t 7)
//   at(1) none   at(2) 2   at(3) 2   at(4) 4   at(5) none   at(6) none   at(8) 7   at(9) none
//   compact(5) keeps 5t 7 9t       (a tombstone exactly at the compact revision stays: a watch may
//                                   start there, etcd-io/etcd#19179)
//                                   etcd-io/etcd#19179)
//   compact(6) keeps 7 9t          compact(10) keeps nothing: the record leaves the index

/** Position of a change: store revision, and position within its transaction. */
export interface RevisionRef {
  readonly main: number;
  readonly sub: number;
}

export interface Change extends RevisionRef {
  readonly tombstone: boolean;
}

export class KeyRecord {
  readonly key: string;
  /** The revision that created this generation; 0 while deleted. */
  createRevision = 0;
  modRevision = 0;
  modSub = 0;
  /** Changes since creation, from 1; 0 while deleted (then the newest change is a tombstone). */
  version = 0;
  lease = 0n;
  /** Bytes of the newest change's row and its key, as counted for the quota (logical-size.ts). */
  rowBytes = 0;
  /**
   * For the value cache: where the newest value is cached, and whether it has been used since it
   * was put there.
   */
  slab: Slab | null = null;
  valueOffset = 0;
  valueBytes = 0;
  recentlyUsed = false;
  /**
   * Older changes, oldest first, as pairs: main, sub * 2 + (1 for a tombstone). Null when there are
   * none.
   */
  #history: number[] | null = null;

  constructor(key: string) {
    this.key = key;
  }

  get live(): boolean {
    return this.version > 0;
  }

  /** How many changes before the newest one are still indexed. */
  get olderChanges(): number {
    return (this.#history?.length ?? 0) >> 1;
  }

  /** The newest value if it is cached, else null: read the row. The returned view never changes. */
  get value(): Buffer | null {
    return this.slab === null ? null : this.slab.view(this.valueOffset, this.valueBytes);
  }

  /** Moves the newest change into the history; the caller then fills in the new one. */
  pushHistory(): void {
    if (this.modRevision === 0) return;
    const packed = this.modSub * 2 + (this.version > 0 ? 0 : 1);
    if (this.#history === null) this.#history = [this.modRevision, packed];
    // `push` would make room for ten changes, and most keys have one or two.
    else if (this.#history.length === 2)
      this.#history = [this.#history[0]!, this.#history[1]!, this.modRevision, packed];
    else this.#history.push(this.modRevision, packed);
  }

  /**
   * The live change that a read at `revision` sees, or null. If one transaction has several, the
   * last.
   */
  at(revision: number): RevisionRef | null {
    if (this.modRevision <= revision) return this.version > 0 ? { main: this.modRevision, sub: this.modSub } : null;
    const upTo = this.#changesUpTo(revision);
    if (upTo === 0) return null;
    const { main, sub, tombstone } = this.#change(upTo - 1);
    return tombstone ? null : { main, sub };
  }

  existsAt(revision: number): boolean {
    return this.modRevision <= revision ? this.live : this.at(revision) !== null;
  }

  /** Whether a change is still indexed. */
  has(main: number, sub: number): boolean {
    if (this.modRevision === main && this.modSub === sub) return true;
    // A transaction may change a key more than once.
    for (let i = this.#changesUpTo(main) - 1; i >= 0 && this.#history![i * 2] === main; i--) {
      if (this.#history![i * 2 + 1]! >>> 1 === sub) return true;
    }
    return false;
  }

  /** The number of changes in the history that are at or before `revision`. */
  #changesUpTo(revision: number): number {
    const history = this.#history;
    if (history === null) return 0;
    let low = 0;
    let high = history.length >> 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (history[middle * 2]! <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #change(at: number): Change {
    const packed = this.#history![at * 2 + 1]!;
    return { main: this.#history![at * 2]!, sub: packed >>> 1, tombstone: (packed & 1) === 1 };
  }

  /** Whether compact(revision) would remove any row of this key. */
  compactable(revision: number): boolean {
    if (this.#history !== null && this.#history[0]! <= revision) return true;
    return this.version === 0 && this.modRevision < revision;
  }

  /**
   * Drops the changes that compaction at `revision` makes unreachable, oldest first and at most
   * `rowsMax`, and returns the rows to delete.
   */
  compact(revision: number, rowsMax = Number.POSITIVE_INFINITY): RevisionRef[] {
    const newestCounts = this.modRevision <= revision;
    const upTo = this.#changesUpTo(revision);
    // The newest change in the history up to the revision stays if the current one is later, unless
    // it is an older tombstone.
    let doomed = newestCounts ? upTo : Math.max(0, upTo - 1);
    if (!newestCounts && upTo > 0) {
      const { main, tombstone } = this.#change(upTo - 1);
      if (tombstone && main < revision) doomed = upTo;
    }
    const count = Math.min(doomed, rowsMax);
    const removed: RevisionRef[] = [];
    for (let i = 0; i < count; i++) {
      const { main, sub } = this.#change(i);
      removed.push({ main, sub });
    }
    if (count > 0) this.#history = count * 2 < this.#history!.length ? this.#history!.slice(count * 2) : null;
    if (this.obsolete(revision) && removed.length < rowsMax) removed.push({ main: this.modRevision, sub: this.modSub });
    return removed;
  }

  /** After `compact(revision)`: true if nothing of the key is reachable any more. */
  obsolete(revision: number): boolean {
    return this.#history === null && this.version === 0 && this.modRevision < revision;
  }

  /** Every change from revision `from` on that is still indexed, oldest first. */
  *changes(from = 0): Generator<Change> {
    if (this.modRevision < from) return;
    for (let i = this.#changesUpTo(from - 1); i < (this.#history?.length ?? 0) >> 1; i++) yield this.#change(i);
    yield { main: this.modRevision, sub: this.modSub, tombstone: this.version === 0 };
  }
}

/** A block of memory that holds values. */
export class Slab {
  readonly bytes: Buffer;
  /** Includes overhead, like `used` and `live`. */
  readonly capacity: number;
  readonly records: KeyRecord[] = [];
  end = 0;
  used = 0;
  /** Bytes of values that are still the newest of their key. */
  live = 0;

  constructor(bytes: Buffer, capacity: number) {
    this.bytes = bytes;
    this.capacity = capacity;
  }

  view(offset: number, length: number): Buffer {
    return this.bytes.subarray(offset, offset + length);
  }
}
