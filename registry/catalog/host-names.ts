// Counts the host names that entries of the registry have instead of IP addresses, so that they can
// be looked up as long as they are in use.

import { isIP } from 'node:net';

export class HostNames {
  /** In lower case, with the number of entries that use each name. */
  readonly #counts = new Map<string, number>();
  #version = 0;

  /** Increases whenever a name is added or removed. */
  get version(): number {
    return this.#version;
  }

  get size(): number {
    return this.#counts.size;
  }

  has(name: string): boolean {
    return this.#counts.has(name);
  }

  [Symbol.iterator](): Iterator<string> {
    return this.#counts.keys();
  }

  /**
   * Call this when an entry with this address was added (1) or removed (-1); IP addresses are
   * ignored.
   */
  count(address: string, by: 1 | -1): void {
    if (isIP(address) !== 0) return;
    const name = address.toLowerCase();
    const before = this.#counts.get(name) ?? 0;
    if (before + by === 0) this.#counts.delete(name);
    else this.#counts.set(name, before + by);
    if (before === 0 || before + by === 0) this.#version++;
  }
}

/** What is needed to look them up. */
export type HostNameSet = Pick<HostNames, 'version' | 'size' | 'has' | typeof Symbol.iterator>;

/** The host names of several catalogs, of which there may be more or fewer each time. */
export class HostNameSets implements HostNameSet {
  readonly #sets: () => readonly HostNames[];
  #seen: readonly (readonly [HostNames, number])[] = [];
  #version = 0;

  constructor(sets: () => readonly HostNames[]) {
    this.#sets = sets;
  }

  get version(): number {
    const [sets, seen] = [this.#sets(), this.#seen];
    const isSame =
      sets.length === seen.length && seen.every(([set, version], at) => set === sets[at] && set.version === version);
    if (isSame) return this.#version;
    this.#seen = sets.map((set) => [set, set.version]);
    return ++this.#version;
  }

  get size(): number {
    return this.#sets().reduce((sum, { size }) => sum + size, 0);
  }

  has(name: string): boolean {
    return this.#sets().some((set) => set.has(name));
  }

  *[Symbol.iterator](): Iterator<string> {
    for (const set of this.#sets()) yield* set;
  }
}
