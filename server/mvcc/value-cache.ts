// Keeps the newest values in memory. The limit applies to the memory used, not just to the values,
// so they are copied into slabs of our own. A view of a row would keep everything alive that shares
// its buffer (Node takes small buffers from pools of 8 KiB), and a buffer per value costs more than
// a small value itself.
//
// A slab is filled once, from front to back, and never overwritten, because responses may hold
// views of it. A superseded value leaves a hole. A slab with nothing but holes is freed at once.
// When holes take a quarter of the space, the slab with the most holes is compacted into the newest
// one. When the values themselves need the space, the oldest slab is freed: values that were used
// since they were written are copied on (second chance), the others are read from their rows when
// they are needed again.

import type { KeyRecord } from './key-record.ts';
import { Slab } from './key-record.ts';

const slabBytesMax = 1024 * 1024;
/**
 * The limit is divided into at least this many slabs, unless they would be larger than
 * `slabBytesMax`.
 */
const slabsMin = 256;
/**
 * A value larger than this share of a slab gets its own slab, which limits the waste at the end of
 * a slab.
 */
const largeShare = 1 / 16;
/** Overhead of a cached value, for references and their bookkeeping. */
export const valueOverheadBytes = 32;
/** How much memory around a large value may be kept along with it: the rest of its row. */
const aroundBytesMax = 4096;
/** Bytes of holes for each byte of values. A lower share saves memory, but makes a put copy more other values. */
const holesPerValue = 1 / 3;
/** How much space holes may always take, in slabs. */
const spareSlabs = 4;
/**
 * A slab is compacted only if its share of values is below this, which leaves every new slab fuller
 * than that.
 */
const emptiedBelow = 7 / 8;
/**
 * After this many successive slabs whose used values were all kept, only half of them are kept, so
 * that it ends.
 */
const kindRounds = 16;

/** Holds the empty values: they take no space and are never evicted. */
const emptySlab = new Slab(Buffer.alloc(0), 0);

export class ValueCache {
  readonly #bytesMax: number;
  readonly #slabBytes: number;
  /** Oldest first; does not include the open slab, which receives small values. */
  readonly #closed = new Set<Slab>();
  #open: Slab | null = null;
  #allocated = 0;
  #live = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#slabBytes = Math.min(slabBytesMax, Math.floor(bytesMax / slabsMin));
  }

  /** Memory used, including holes: never above the limit between calls. */
  get bytes(): number {
    return this.#allocated;
  }

  /**
   * Caches `value`, the record's newest, in place of its old one. The caller must not change the
   * buffer afterwards.
   */
  set(record: KeyRecord, value: Buffer): void {
    this.drop(record);
    if (value.length === 0) {
      record.slab = emptySlab;
      record.valueBytes = 0;
      return;
    }
    if (value.length + valueOverheadBytes > this.#bytesMax) return;
    this.#place(record, value);
    for (let round = 0; this.#allocated > this.#bytesMax; round++) this.#makeRoom(round < kindRounds);
    const holesMax = this.#live * holesPerValue + spareSlabs * this.#slabBytes;
    while (this.#allocated - this.#live > holesMax && this.#emptySparsest());
  }

  /**
   * Like `set`, for a value that was read from disk: it is cached only if nothing must be evicted
   * for it.
   */
  offer(record: KeyRecord, value: Buffer): void {
    const room = Math.max(this.#slabBytes, value.length + valueOverheadBytes);
    if (record.slab === null && this.#allocated + room <= this.#bytesMax) this.set(record, value);
  }

  /** Removes the record's value: it was superseded, or the key was deleted. */
  drop(record: KeyRecord): void {
    const { slab } = record;
    if (slab === null) return;
    record.slab = null;
    if (slab === emptySlab) return;
    const cost = record.valueBytes + valueOverheadBytes;
    slab.live -= cost;
    this.#live -= cost;
    if (slab.live === 0 && this.#closed.delete(slab)) this.#allocated -= slab.capacity;
  }

  #place(record: KeyRecord, value: Buffer): void {
    const cost = value.length + valueOverheadBytes;
    const slab = this.isLarge(value) ? this.#slabFor(value, cost) : this.#openSlab(cost);
    if (slab.bytes !== value) slab.bytes.set(value, slab.end);
    record.slab = slab;
    record.valueOffset = slab.end;
    record.valueBytes = value.length;
    slab.records.push(record);
    slab.end += value.length;
    slab.used += cost;
    slab.live += cost;
    this.#live += cost;
  }

  /**
   * Whether the value gets its own slab; if nothing else is in its buffer, that buffer becomes the
   * slab.
   */
  isLarge(value: Buffer): boolean {
    return value.length + valueOverheadBytes > this.#slabBytes * largeShare;
  }

  #slabFor(value: Buffer, cost: number): Slab {
    const isAlone = value.buffer.byteLength <= value.length + aroundBytesMax;
    const slab = new Slab(isAlone ? value : Buffer.allocUnsafeSlow(value.length), cost);
    this.#closed.add(slab);
    this.#allocated += cost;
    return slab;
  }

  #openSlab(cost: number): Slab {
    if (this.#open !== null && this.#open.used + cost <= this.#open.capacity) return this.#open;
    this.#closeOpen();
    this.#open = new Slab(Buffer.allocUnsafeSlow(this.#slabBytes), this.#slabBytes);
    this.#allocated += this.#slabBytes;
    return this.#open;
  }

  #closeOpen(): void {
    if (this.#open === null) return;
    if (this.#open.live > 0) this.#closed.add(this.#open);
    else this.#allocated -= this.#open.capacity;
    this.#open = null;
  }

  /** Compacts the slab with the largest share of holes; returns false if none is worth it. */
  #emptySparsest(): boolean {
    let sparsest: Slab | undefined;
    for (const slab of this.#closed) {
      if (sparsest === undefined || slab.live / slab.capacity < sparsest.live / sparsest.capacity) sparsest = slab;
    }
    if (sparsest === undefined || sparsest.live >= sparsest.capacity * emptiedBelow) return false;
    this.#take(sparsest, sparsest.capacity, () => true);
    return true;
  }

  /**
   * Frees memory: by closing holes if there are enough, otherwise by evicting values; if `kindly`,
   * only unused ones.
   */
  #makeRoom(kindly: boolean): void {
    if (this.#live < this.#bytesMax * (3 / 4) && this.#emptySparsest()) return;
    if (this.#closed.size === 0) this.#closeOpen();
    const [oldest] = this.#closed;
    if (oldest === undefined) return;
    const [first] = oldest.records;
    const spared = kindly ? oldest.capacity : oldest.capacity / 2;
    if (oldest.records.length > 1) this.#take(oldest, spared, takeUse);
    else if (first!.recentlyUsed) {
      // A slab with one large value becomes the newest without being copied.
      takeUse(first!);
      this.#closed.delete(oldest);
      this.#closed.add(oldest);
    } else this.#take(oldest, 0, takeUse);
  }

  /** Frees a slab. Copies on the values that `stays` selects, up to `bytesMax`. */
  #take(slab: Slab, bytesMax: number, stays: (record: KeyRecord) => boolean): void {
    this.#closed.delete(slab);
    this.#allocated -= slab.capacity;
    this.#live -= slab.live;
    let copied = 0;
    for (const record of slab.records) {
      if (record.slab !== slab) continue;
      const cost = record.valueBytes + valueOverheadBytes;
      const value = record.value!;
      record.slab = null;
      if (copied + cost > bytesMax || !stays(record)) continue;
      copied += cost;
      this.#place(record, value);
    }
  }
}

/**
 * Whether the record was used since the last call; resets the flag, so that each second chance must
 * be earned.
 */
function takeUse(record: KeyRecord): boolean {
  const used = record.recentlyUsed;
  record.recentlyUsed = false;
  return used;
}
