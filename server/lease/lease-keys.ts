// The keys of a lease. If there are many, it also knows which ones were attached last, so that
// something that was found out about all of them can be kept up to date at little cost.

/** Fewer keys are looked at again whenever one is attached. */
const manyKeys = 64;

export class LeaseKeys extends Set<string> {
  /** How many keys were ever attached; a key that returns counts again. */
  attached = 0;
  /** The keys attached last, the newest at the end; at most as many as the lease has. */
  #newest: string[] | undefined;

  override add(key: string): this {
    if (this.has(key)) return this;
    super.add(key);
    this.attached++;
    if (this.size < manyKeys) this.#newest = undefined;
    else if (this.#newest === undefined || this.#newest.length >= this.size) this.#newest = [key];
    else this.#newest.push(key);
    return this;
  }

  /**
   * The keys that were attached since `attached` had this value; some may be detached again.
   * Undefined if that is not known any more.
   */
  attachedSince(attached: number): readonly string[] | undefined {
    const count = this.attached - attached;
    if (count === 0) return [];
    const newest = this.#newest ?? [];
    return count <= newest.length ? newest.slice(-count) : undefined;
  }
}
