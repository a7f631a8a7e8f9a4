// The services that may be about to be held although the catalog has not seen their leases expire,
// because that happened before it read them. The directory of names (registry/records/keeper/service-labels.ts) shows
// this in two ways, which may-be-held.ts calls an empty name and an unkept name. Pure.
//
// Worked example: a snapshot has `names/` and `names/web`, but no keeper -> all services are in
// doubt. A keeper has caught up, and has held web-1 on the way -> none is.

import { labelOfService } from '../records/names/dns-label.ts';
import { type KeeperFacts, mayBeHeld, patienceMs } from './may-be-held.ts';

/** In the place of a label: the key that stands for the whole directory. */
const everyLabel = '';

export class UndecidedNames {
  /** A doubt has ended since the last `settle`. */
  hasChanged = false;
  /** By label, with the patience that each has spent. */
  readonly #unkept = new Map<string, number>();
  readonly #empty = new Map<string, number>();
  /** The labels that the current batch of changes has listed. */
  readonly #listed = new Set<string>();
  #isKeeperCurrent = false;
  /** The reader has denied the names that it did not know, and a further snapshot is no reason to take that back. */
  #hasReadAll = false;

  get size(): number {
    return this.#unkept.size + this.#empty.size;
  }

  has(label: string): boolean {
    return this.#unkept.has(everyLabel) || this.#unkept.has(label) || this.#empty.has(label);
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
    if (this.#listed.has(everyLabel)) this.#unkept.set(labelOfService(name), 0);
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
    if (this.#hasReadAll && !this.#unkept.has(everyLabel)) this.#listed.delete(everyLabel);
    const isUnkept = mayBeHeld(
      { kind: 'unkept name' },
      { state: this.#isKeeperCurrent ? 'current' : 'expected', decided: 0 },
    );
    const isForAll = this.#listed.has(everyLabel);
    this.#hasReadAll ||= isForAll;
    for (const label of this.#listed) {
      if (isUnkept && (!isForAll || label === everyLabel)) this.#unkept.set(label, 0);
      if (label !== everyLabel && !hasKey(label)) this.#empty.set(label, 0);
    }
    this.#listed.clear();
    const { size } = this;
    if (!isUnkept) this.#unkept.clear();
    for (const label of this.#empty.keys()) if (hasKey(label)) this.#empty.delete(label);
    const hasChanged = this.hasChanged || this.size < size;
    this.hasChanged = false;
    return hasChanged;
  }

  /** Ends the doubts whose patience is used up. */
  waited(ms: number, keeper: KeeperFacts): void {
    for (const kind of ['unkept name', 'empty name'] as const) {
      const doubts = kind === 'empty name' ? this.#empty : this.#unkept;
      for (const [label, before] of doubts) {
        const spent = before + ms / patienceMs({ kind }, keeper.state);
        if (mayBeHeld({ kind }, keeper, spent)) doubts.set(label, spent);
        else this.hasChanged = doubts.delete(label);
      }
    }
  }
}
