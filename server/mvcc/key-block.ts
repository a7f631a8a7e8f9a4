// A run of key records in key order, each with a head: the four characters after the prefix that
// all keys of the block share, as a number. A search compares heads, which are adjacent in memory,
// and reads keys, which are scattered, only if heads are equal (Graefe's "poor man's normalized
// keys"). With a million keys, that is about four times faster.
//
// The records themselves never move; an array of numbers holds their order, so an insertion moves
// only numbers. If it moved references, V8 would have to look at each record while it marks
// garbage, which it does most of the time under a write load.

import type { KeyRecord } from './key-record.ts';

const headCharacters = 4;

/** The keys of a range that exist at one revision. */
export class Tally {
  count = 0;
  /** The one that was changed last, and when. */
  newest: KeyRecord | undefined;
  newestRevision = 0;

  addRecord(record: KeyRecord, revision: number): void {
    const changedAt = record.modRevision <= revision ? record.live && record.modRevision : record.at(revision)?.main;
    if (changedAt) this.add({ count: 1, newest: record, newestRevision: changedAt });
  }

  add({ count, newest, newestRevision }: Pick<Tally, 'count' | 'newest' | 'newestRevision'>): void {
    this.count += count;
    if (newestRevision <= this.newestRevision) return;
    this.newest = newest;
    this.newestRevision = newestRevision;
  }
}

export class KeyBlock {
  /** In no particular order. */
  #records: KeyRecord[] = [];
  /** For each position in key order: the record's index in `records`, and the head of its key. */
  readonly #places: Uint16Array;
  readonly #heads: Uint32Array;
  /** Length of a prefix that all keys share; they may share more. */
  #shared = 0;
  /** Of all records, and valid from the revision of their last change on. Undefined until somebody asks. */
  #summary: { readonly tally: Tally; readonly since: number } | undefined;

  /** `records` are in key order; the block will never hold more than `recordsMax`. */
  constructor(records: KeyRecord[], recordsMax: number) {
    this.#places = new Uint16Array(recordsMax);
    this.#heads = new Uint32Array(recordsMax);
    this.#fill(records);
  }

  get length(): number {
    return this.#records.length;
  }

  /** The record at this position in key order. */
  at(position: number): KeyRecord {
    return this.#records[this.#places[position]!]!;
  }

  /** The records from this position on, in key order. */
  slice(from: number): KeyRecord[] {
    return Array.from(this.#places.subarray(from, this.length), (place) => this.#records[place]!);
  }

  /**
   * The position of `key`, which must not be less than the block's first key. If it is missing,
   * returns ~position (a negative number) of the first key after it.
   */
  search(key: string, first: string): number {
    const { length } = this;
    const heads = this.#heads;
    const shared = this.#shared;
    // The key does not have the shared prefix and is not before these keys, so it is after all of
    // them.
    if (commonStart(key, first, shared) < shared) return ~length;
    const head = headOf(key, shared);
    let low = 0;
    let high = length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = heads[middle]!;
      if (other < head || (other === head && this.at(middle).key < key)) low = middle + 1;
      else high = middle;
    }
    return low < length && heads[low] === head && this.at(low).key === key ? low : ~low;
  }

  /** Must be called with each change of one of its records. */
  changed(): void {
    this.#summary = undefined;
  }

  /** Undefined if a record has changed after `revision`. */
  tallyAt(revision: number): Tally | undefined {
    if (this.#summary === undefined) {
      const tally = new Tally();
      for (const record of this.#records) tally.addRecord(record, Number.POSITIVE_INFINITY);
      this.#summary = { tally, since: this.#records.reduce((last, it) => Math.max(last, it.modRevision), 0) };
    }
    return this.#summary.since <= revision ? this.#summary.tally : undefined;
  }

  insert(position: number, record: KeyRecord): void {
    const { length } = this;
    const records = this.#records;
    const places = this.#places;
    const heads = this.#heads;
    const shared = this.#shared;
    places.copyWithin(position + 1, position, length);
    heads.copyWithin(position + 1, position, length);
    places[position] = length;
    records.push(record);
    const isEnd = position === 0 || position === length;
    if (isEnd && commonStart(this.at(0).key, this.at(length).key, shared) < shared) this.#measure();
    else heads[position] = headOf(record.key, shared);
  }

  remove(position: number): void {
    const { length } = this;
    const records = this.#records;
    const places = this.#places;
    const heads = this.#heads;
    const last = records.pop()!;
    const place = places[position]!;
    if (place < length - 1) {
      records[place] = last;
      places[places.indexOf(length - 1)] = place;
    }
    places.copyWithin(position, position + 1, length);
    heads.copyWithin(position, position + 1, length);
  }

  /** Removes the records from this position on, and returns them. */
  cut(position: number): KeyRecord[] {
    const all = this.slice(0);
    this.#fill(all.slice(0, position));
    return all.slice(position);
  }

  #fill(records: KeyRecord[]): void {
    this.#records = records;
    this.changed();
    for (let i = 0; i < records.length; i++) this.#places[i] = i;
    this.#measure();
  }

  #measure(): void {
    const { length } = this;
    const heads = this.#heads;
    const first = this.at(0).key;
    this.#shared = commonStart(first, this.at(length - 1).key, first.length);
    for (let i = 0; i < length; i++) heads[i] = headOf(this.at(i).key, this.#shared);
  }
}

/** The length of the common prefix of `a` and `b`, at most `max`. */
function commonStart(a: string, b: string, max: number): number {
  const end = Math.min(max, a.length, b.length);
  let at = 0;
  while (at < end && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  return at;
}

/**
 * The characters from `from` on, one per byte, the first one in the highest byte. A missing
 * character counts as 0, which is less than or equal to any other.
 */
function headOf(key: string, from: number): number {
  let head = 0;
  const end = Math.min(key.length, from + headCharacters);
  let at = from;
  for (; at < end; at++) head = (head << 8) | key.charCodeAt(at);
  const missing = headCharacters - (at - from);
  return missing >= headCharacters ? 0 : (head << (8 * missing)) >>> 0;
}
