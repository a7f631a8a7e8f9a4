// The services that may be about to be held although the catalog has not seen their leases expire,
// because that happened before it read them. The directory of names (model/service-names.ts) shows
// this in two ways: a name was read while the keeper was absent or catching up, or a name is listed
// but has no instance. The keeper removes a name only after its decision. Pure.
//
// Worked example: a snapshot has `names/` and `names/web`, but no keeper -> all services are in
// doubt. A keeper has caught up, and has held web-1 on the way -> none is.

import { labelOfService } from '../model/dns-label.ts';

/** In the place of a label: the key that stands for the whole directory. */
const everyLabel = '';

export class UndecidedNames {
  /** A doubt has ended since the last `settle`. */
  hasChanged = false;
  /** By label, with the time of waiting at which each doubt began. */
  readonly #awaitingKeeper = new Map<string, number>();
  readonly #empty = new Map<string, number>();
  /** The labels that the current batch of changes has listed. */
  readonly #listed = new Set<string>();
  #isKeeperCurrent = false;
  /** The reader has denied the names that it did not know, and a further snapshot is no reason to take that back. */
  #hasReadAll = false;
  /** A clock that runs only while the reader waits for the keeper. */
  #waitedMs = 0;

  get size(): number {
    return this.#awaitingKeeper.size + this.#empty.size;
  }

  has(label: string): boolean {
    return this.#awaitingKeeper.has(everyLabel) || this.#awaitingKeeper.has(label) || this.#empty.has(label);
  }

  /** Whether the current snapshot, or batch of changes, lists this label. */
  isBeingListed(label: string): boolean {
    return this.#listed.has(label);
  }

  /** `name` is the end of a key of the directory. */
  listed(name: string): void {
    this.#listed.add(name === '' ? everyLabel : labelOfService(name));
  }

  unlisted(name: string): void {
    const label = labelOfService(name);
    this.#listed.delete(label);
    this.hasChanged = this.#empty.delete(label) || this.hasChanged;
  }

  /** The snapshot lacks an instance of this service, which a keeper that is behind may not even have listed. */
  missed(name: string): void {
    if (this.#listed.has(everyLabel)) this.#awaitingKeeper.set(labelOfService(name), this.#waitedMs);
  }

  /** The store was wiped or restored, so its directory may lack any name. */
  restarted(): void {
    this.#hasReadAll = false;
  }

  /** A snapshot follows. */
  clear(): void {
    this.#empty.clear();
    this.#isKeeperCurrent = false;
  }

  keeperIs(isCurrent: boolean): void {
    this.#isKeeperCurrent = isCurrent;
  }

  /** Call this after each batch of changes. Returns whether a doubt has ended. */
  settle(hasKey: (label: string) => boolean): boolean {
    if (this.#listed.size + this.size === 0 && !this.hasChanged) return false;
    if (this.#hasReadAll && !this.#awaitingKeeper.has(everyLabel)) this.#listed.delete(everyLabel);
    const isForAll = this.#listed.has(everyLabel);
    this.#hasReadAll ||= isForAll;
    for (const label of this.#listed) {
      if (!this.#isKeeperCurrent && (!isForAll || label === everyLabel))
        this.#awaitingKeeper.set(label, this.#waitedMs);
      if (label !== everyLabel && !hasKey(label)) this.#empty.set(label, this.#waitedMs);
    }
    this.#listed.clear();
    const { size } = this;
    if (this.#isKeeperCurrent) this.#awaitingKeeper.clear();
    for (const label of this.#empty.keys()) if (hasKey(label)) this.#empty.delete(label);
    const hasChanged = this.hasChanged || this.size < size;
    this.hasChanged = false;
    return hasChanged;
  }

  /** Ends the doubts that have lasted for `maxMs`. */
  waited(ms: number, maxMs: number): void {
    this.#waitedMs += ms;
    for (const doubts of [this.#awaitingKeeper, this.#empty]) {
      for (const [label, sinceMs] of doubts)
        if (sinceMs + maxMs <= this.#waitedMs) this.hasChanged = doubts.delete(label);
    }
  }
}
