// A map for thousands of short-lived entries: calls in progress, streams, requests that wait for an
// answer. When V8's own Map outgrows its table, it links the old table to the new one. So one dead
// table in the old generation keeps all later ones alive until the next full collection, along with
// everything they contained when they were replaced: half of all entries that were ever in the map.
// This one uses open addressing with linear probing in two arrays, and a deletion leaves no
// trace.
//
// Example, capacity 16: keys 3 and 24 both hash to slot 13, so 3 is in slot 13 and 24 in slot 14;
// deleting 3 moves 24 to slot 13.

const capacityMin = 16;
/** Does not shrink below this (4 KiB), because a few entries come and go in every turn. */
const capacityKept = 256;
/** 2^32 divided by the golden ratio: spreads consecutive numbers (Knuth, TAOCP 6.4). */
const multiplier = 0x9e3779b1;

export class TransientMap<K extends number | bigint, V> {
  #keys: (K | undefined)[] = emptySlots(capacityMin);
  #values: (V | undefined)[] = emptySlots(capacityMin);
  #size = 0;
  /**
   * Capacity minus one (the capacity is a power of two), and the right shift that reduces a hash to
   * a slot.
   */
  #mask = capacityMin - 1;
  #shift = shiftOf(capacityMin);

  get size(): number {
    return this.#size;
  }

  get(key: K): V | undefined {
    return this.#values[this.#slotOf(key)];
  }

  set(key: K, value: V): void {
    let slot = this.#slotOf(key);
    if (this.#keys[slot] === undefined) {
      if ((this.#size + 1) * 2 > this.#keys.length) {
        this.#resize(this.#keys.length * 2);
        slot = this.#slotOf(key);
      }
      this.#size++;
      this.#keys[slot] = key;
    }
    this.#values[slot] = value;
  }

  /** Returns whether the key existed. */
  delete(key: K): boolean {
    const slot = this.#slotOf(key);
    if (this.#keys[slot] === undefined) return false;
    this.#size--;
    this.#close(slot);
    if (this.#size * 8 < this.#keys.length && this.#keys.length > capacityKept) this.#resize(this.#keys.length / 2);
    return true;
  }

  clear(): void {
    this.#empty(capacityMin);
    this.#size = 0;
  }

  /** In no particular order; the map may be changed while iterating over the result. */
  values(): V[] {
    return this.entries().map(([, value]) => value);
  }

  /** Like `values`. */
  entries(): [K, V][] {
    const entries: [K, V][] = [];
    if (this.#size === 0) return entries;
    for (const [slot, key] of this.#keys.entries()) if (key !== undefined) entries.push([key, this.#values[slot]!]);
    return entries;
  }

  /** The slot of the key, or the free slot where it would be inserted. */
  #slotOf(key: K): number {
    const keys = this.#keys;
    const mask = this.#mask;
    let slot = hashOf(key) >>> this.#shift;
    for (let found = keys[slot]; found !== undefined && found !== key; found = keys[slot]) slot = (slot + 1) & mask;
    return slot;
  }

  /** Frees a slot, and moves up later entries that it kept from being closer to their own slot. */
  #close(freed: number): void {
    const keys = this.#keys;
    const values = this.#values;
    const mask = this.#mask;
    let free = freed;
    for (let slot = (free + 1) & mask; keys[slot] !== undefined; slot = (slot + 1) & mask) {
      const fromHome = (slot - (hashOf(keys[slot]!) >>> this.#shift)) & mask;
      if (fromHome < ((slot - free) & mask)) continue;
      keys[free] = keys[slot];
      values[free] = values[slot];
      free = slot;
    }
    keys[free] = undefined;
    values[free] = undefined;
  }

  #empty(capacity: number): void {
    this.#keys = emptySlots(capacity);
    this.#values = emptySlots(capacity);
    this.#mask = capacity - 1;
    this.#shift = shiftOf(capacity);
  }

  #resize(capacity: number): void {
    const entries = this.entries();
    this.#empty(capacity);
    for (const [key, value] of entries) {
      const slot = this.#slotOf(key);
      this.#keys[slot] = key;
      this.#values[slot] = value;
    }
  }
}

/** Objects that come and go with connections. */
export class TransientSet<T> implements Iterable<T> {
  readonly #byNumber = new TransientMap<number, T>();
  #added = 0;

  get size(): number {
    return this.#byNumber.size;
  }

  /** Returns a function that removes it. */
  add(item: T): () => void {
    const number = ++this.#added;
    this.#byNumber.set(number, item);
    return () => void this.#byNumber.delete(number);
  }

  /** Yields those that are there from now until their turn, in no particular order. */
  *[Symbol.iterator](): Iterator<T> {
    for (const [number, item] of this.#byNumber.entries()) if (this.#byNumber.get(number) !== undefined) yield item;
  }
}

/** Listeners that come and go with requests. */
export class TransientListeners {
  readonly #listeners = new TransientSet<() => void>();

  /** Returns a function that removes it. */
  readonly add = (listener: () => void): (() => void) => this.#listeners.add(listener);

  tell(): void {
    for (const listener of this.#listeners) listener();
  }
}

function emptySlots(capacity: number): undefined[] {
  return new Array(capacity).fill(undefined);
}

function shiftOf(capacity: number): number {
  return Math.clz32(capacity) + 1;
}

function hashOf(key: number | bigint): number {
  return Math.imul(typeof key === 'number' ? key : Number(BigInt.asIntN(32, key)), multiplier);
}
