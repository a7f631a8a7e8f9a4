// The size of the keys and their history, as counted for the quota: the bytes of all revision rows,
// except those that the last compaction made unreachable. It depends only on the applied log, so it
// is equal on every member and after every restart, no matter how many rows each has already
// deleted or how RocksDB stores them.
//
// A row is doomed once it is known which compaction will make it unreachable: for a superseded row,
// the first one at or after its successor's revision; for a tombstone, the first one after its own
// revision (key-record.ts). Worked example with rows of 10 bytes: put a at 2, put a at 4, delete a
// at 5 -> 30 bytes, doomed 10 at 4, 10 at 5, 10 at 6.
//   compact(4) leaves 20, compact(5) leaves 10 (the tombstone, because a watch may start there),
//   compact(6) leaves 0.

/** Entries per chunk. The queue grows and shrinks by whole chunks, so no array is ever copied. */
const chunkEntries = 4096;

/** Doomed bytes by revision, in ascending order. */
interface Chunk {
  readonly revisions: Float64Array;
  readonly bytes: Float64Array;
  used: number;
  sum: number;
}

/** Revision keys are 13 bytes. */
export const rowKeyBytes = 13;

export class LogicalSize {
  #held = 0;
  #doomed = 0;
  #compacted = 0;
  #chunks: Chunk[] = [];

  get bytes(): number {
    return this.#held;
  }

  /** The part of `bytes` that compactions can free. */
  get historyBytes(): number {
    return this.#doomed;
  }

  /**
   * The first revision whose compaction frees `bytes`, or as much as one up to `revisionMax` can.
   * Undefined if none frees anything.
   */
  revisionFreeing(bytes: number, revisionMax: number): number | undefined {
    let [freed, found] = [0, undefined as number | undefined];
    for (const chunk of this.#chunks) {
      const isPassed = chunk.revisions[chunk.used - 1]! <= revisionMax && freed + chunk.sum < bytes;
      if (isPassed) [freed, found] = [freed + chunk.sum, chunk.revisions[chunk.used - 1]];
      for (let i = 0; !isPassed && i < chunk.used; i++) {
        if (freed >= bytes || chunk.revisions[i]! > revisionMax) return freed > 0 ? found : undefined;
        [freed, found] = [freed + chunk.bytes[i]!, chunk.revisions[i]];
      }
    }
    return freed > 0 ? found : undefined;
  }

  /** Counts a row that was written. */
  add(bytes: number): void {
    this.#held += bytes;
  }

  /**
   * A row becomes unreachable with a compaction at `revision`, which is at most one less than in
   * earlier calls.
   */
  doom(revision: number, bytes: number): void {
    if (revision <= this.#compacted) {
      this.#held -= bytes;
      return;
    }
    this.#doomed += bytes;
    const last = this.#chunks.at(-1);
    if (last !== undefined && last.revisions[last.used - 1]! >= revision) this.#insert(last, revision, bytes);
    else this.#append(revision, bytes);
  }

  /**
   * History up to `revision` was compacted. The cost depends on the number of chunks passed, not of
   * revisions.
   */
  compact(revision: number): void {
    this.#compacted = revision;
    let passed = 0;
    for (const chunk of this.#chunks) {
      if (chunk.revisions[chunk.used - 1]! > revision) break;
      this.#held -= chunk.sum;
      this.#doomed -= chunk.sum;
      passed++;
    }
    this.#chunks.splice(0, passed);
    const first = this.#chunks[0];
    if (first === undefined) return;
    for (let i = 0; i < first.used && first.revisions[i]! <= revision; i++) {
      this.#held -= first.bytes[i]!;
      this.#doomed -= first.bytes[i]!;
      first.sum -= first.bytes[i]!;
      first.bytes[i] = 0;
    }
  }

  #append(revision: number, bytes: number): void {
    let last = this.#chunks.at(-1);
    if (last === undefined || last.used === chunkEntries) {
      last = { revisions: new Float64Array(chunkEntries), bytes: new Float64Array(chunkEntries), used: 0, sum: 0 };
      this.#chunks.push(last);
    }
    last.revisions[last.used] = revision;
    last.bytes[last.used++] = bytes;
    last.sum += bytes;
  }

  /**
   * A transaction dooms rows at its own revision and tombstones at the next one: these are the last
   * two entries.
   */
  #insert(last: Chunk, revision: number, bytes: number): void {
    const at = last.used - 1;
    const isLast = last.revisions[at] === revision;
    if (isLast || last.revisions[at - 1] === revision) {
      last.bytes[isLast ? at : at - 1]! += bytes;
      last.sum += bytes;
      return;
    }
    // The transaction's first tombstone came before the first row that it superseded.
    const tombstones = last.bytes[at]!;
    last.sum -= tombstones;
    last.used--;
    this.#append(revision, bytes);
    this.#append(revision + 1, tombstones);
  }
}
