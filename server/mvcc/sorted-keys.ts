// The ordered set of key records: a list of sorted blocks. Two binary searches find a key; a range
// is a walk over arrays. Compared with a balanced tree, this needs no memory for nodes and keeps
// scans in the CPU cache; an insertion shifts at most one block. A million keys take about four
// thousand blocks.

import { KeyBlock, Tally } from './key-block.ts';
import type { KeyRange } from './key-range.ts';
import { KeyRecord } from './key-record.ts';

export class SortedKeys {
  readonly #blocks: KeyBlock[] = [];
  /** The first key of each block, so that a search need not read the blocks. */
  readonly #firstKeys: string[] = [];
  readonly #blockRecordsMax: number;
  #count = 0;

  /** A block with more than `blockRecordsMax` records is split in two. */
  constructor(blockRecordsMax = 512) {
    this.#blockRecordsMax = blockRecordsMax;
  }

  get size(): number {
    return this.#count;
  }

  get(key: string): KeyRecord | undefined {
    const blockIndex = this.#blockFor(key);
    const at = this.#search(blockIndex, key);
    return at < 0 ? undefined : this.#blocks[blockIndex]!.at(at);
  }

  /** For a record that the caller is about to change. */
  getOrInsert(key: string): KeyRecord {
    if (this.#blocks.length === 0) {
      const first = new KeyRecord(key);
      this.#addBlock(0, [first]);
      this.#count = 1;
      return first;
    }
    const blockIndex = Math.max(0, this.#blockFor(key));
    const block = this.#blocks[blockIndex]!;
    block.changed();
    const found = this.#search(blockIndex, key);
    if (found >= 0) return block.at(found);
    const at = ~found;
    const record = new KeyRecord(key);
    block.insert(at, record);
    if (at === 0) this.#firstKeys[blockIndex] = key;
    this.#count++;
    const max = this.#blockRecordsMax;
    if (block.length > max) {
      // Keys that are inserted in ascending order leave full blocks instead of half-empty ones.
      const isLast = at === block.length - 1 && blockIndex === this.#blocks.length - 1;
      this.#addBlock(blockIndex + 1, block.cut(isLast ? max : max >> 1));
    }
    return record;
  }

  /** Must be called with each change of a record that `getOrInsert` has not just returned. */
  changed(key: string): void {
    this.#blocks[this.#blockFor(key)]!.changed();
  }

  delete(key: string): void {
    const blockIndex = this.#blockFor(key);
    const at = this.#search(blockIndex, key);
    if (at < 0) return;
    const block = this.#blocks[blockIndex]!;
    block.remove(at);
    block.changed();
    this.#count--;
    if (block.length === 0) {
      this.#blocks.splice(blockIndex, 1);
      this.#firstKeys.splice(blockIndex, 1);
    } else if (at === 0) this.#firstKeys[blockIndex] = block.at(0).key;
  }

  /**
   * Calls `visit` for each record in key order until it returns false. The set must not change
   * meanwhile.
   */
  visit(range: KeyRange, visit: (record: KeyRecord) => boolean): void {
    if (range.single) {
      const record = this.get(range.start);
      if (record !== undefined) visit(record);
      return;
    }
    const end = range.end;
    let blockIndex = Math.max(0, this.#blockFor(range.start));
    let at = this.#lowerBound(blockIndex, range.start);
    for (; blockIndex < this.#blocks.length; blockIndex++, at = 0) {
      const block = this.#blocks[blockIndex]!;
      for (; at < block.length; at++) {
        const record = block.at(at);
        if (end !== null && record.key >= end) return;
        if (!visit(record)) return;
      }
    }
  }

  /**
   * Looks only at the records of the first and the last block, and of blocks that have changed after `revision`. After
   * `blocksMax` blocks, it stops before the key `rest`.
   */
  tally(range: KeyRange, revision: number, blocksMax = Number.POSITIVE_INFINITY): { tally: Tally; rest?: string } {
    const tally = new Tally();
    const end = range.single ? `${range.start}\0` : range.end;
    const first = Math.max(0, this.#blockFor(range.start));
    const last = end === null ? this.#blocks.length - 1 : this.#blockFor(end);
    for (let index = first; index <= last; index++) {
      if (index - first === blocksMax) return { tally, rest: this.#firstKeys[index]! };
      const block = this.#blocks[index]!;
      const from = index === first ? this.#lowerBound(index, range.start) : 0;
      const to = index === last && end !== null ? this.#lowerBound(index, end) : block.length;
      const whole = to - from === block.length ? block.tallyAt(revision) : undefined;
      if (whole !== undefined) tally.add(whole);
      else for (let at = from; at < to; at++) tally.addRecord(block.at(at), revision);
    }
    return { tally };
  }

  /** The number of records that `visit` would see, without looking at each. */
  count({ start, end, single }: KeyRange): number {
    if (single) return this.get(start) === undefined ? 0 : 1;
    if (this.#blocks.length === 0 || (end !== null && end <= start)) return 0;
    const first = Math.max(0, this.#blockFor(start));
    const last = end === null ? this.#blocks.length - 1 : Math.max(0, this.#blockFor(end));
    let count =
      (end === null ? this.#blocks[last]!.length : this.#lowerBound(last, end)) - this.#lowerBound(first, start);
    for (let index = first; index < last; index++) count += this.#blocks[index]!.length;
    return count;
  }

  /**
   * The records of one block from `key` on, for walks that yield between blocks; empty at the end.
   */
  blockFrom(key: string): readonly KeyRecord[] {
    const blockIndex = Math.max(0, this.#blockFor(key));
    const block = this.#blocks[blockIndex];
    if (block === undefined) return [];
    const rest = block.slice(this.#lowerBound(blockIndex, key));
    return rest.length > 0 ? rest : (this.#blocks[blockIndex + 1]?.slice(0) ?? []);
  }

  /**
   * The position of `key` in a block, or ~position of the first key after it, as in
   * `KeyBlock.search`.
   */
  #search(blockIndex: number, key: string): number {
    const first = this.#firstKeys[blockIndex];
    return first === undefined || key < first ? ~0 : this.#blocks[blockIndex]!.search(key, first);
  }

  /** The first position in a block whose key is >= `key`. */
  #lowerBound(blockIndex: number, key: string): number {
    const at = this.#search(blockIndex, key);
    return at < 0 ? ~at : at;
  }

  #addBlock(at: number, records: KeyRecord[]): void {
    // Room for one extra record: a block is split only after it has grown too large.
    this.#blocks.splice(at, 0, new KeyBlock(records, this.#blockRecordsMax + 1));
    this.#firstKeys.splice(at, 0, records[0]!.key);
  }

  /** Index of the last block whose first key is <= `key`; -1 if `key` is before all of them. */
  #blockFor(key: string): number {
    const firstKeys = this.#firstKeys;
    let low = 0;
    let high = firstKeys.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (firstKeys[middle]! <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
