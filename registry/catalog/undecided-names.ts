// The services that a reader must not yet call unknown. Their instances may have expired just before it read the
// registry, and the keeper may be about to hold them. The keeper's list of service names shows that in two ways:
//
// - `empty name`: the list has a service without instances. The keeper removes a name only after its decision.
// - `stale list`: the list was read while no keeper was up to date, so any name may lack a decision.
//
// A name stops waiting when the keeper has decided, or after the grace period of may-be-held.ts. Pure.

import { assert } from '../../common/runtime/assert.ts';
import { graceMs, type KeeperFacts, mayBeHeld } from './may-be-held.ts';

/** In the place of a label: the key that stands for the whole list. */
export const wholeList = '';

/** What one snapshot, or one batch of events, says about the list. All names are DNS labels. */
export class NameChanges {
  isSnapshot = false;
  /** The store was wiped or restored. */
  isNewStore = false;
  readonly listed = new Set<string>();
  readonly unlisted = new Set<string>();
  /** The reader had an instance of these, and the snapshot has none. A keeper that is behind may not even list them. */
  readonly vanished = new Set<string>();
}

interface Facts {
  readonly isKeeperCurrent: boolean;
  hasInstances(label: string): boolean;
}

export class UndecidedNames {
  /** By label: the part of its grace period that is over, from 0 to 1. */
  readonly #waiting = { 'stale list': new Map<string, number>(), 'empty name': new Map<string, number>() };
  /** The reader has read the whole list of this store before, and a further snapshot is no reason to wait for all names. */
  #hasReadList = false;

  get size(): number {
    return this.#waiting['stale list'].size + this.#waiting['empty name'].size;
  }

  has(label: string): boolean {
    const { 'stale list': stale, 'empty name': empty } = this.#waiting;
    return stale.has(wholeList) || stale.has(label) || empty.has(label);
  }

  /** Returns whether a name has stopped waiting. */
  apply(changes: NameChanges, { hasInstances, isKeeperCurrent }: Facts): boolean {
    const { 'stale list': stale, 'empty name': empty } = this.#waiting;
    const listed = [...changes.listed].filter((label) => label !== wholeList);
    if (changes.isSnapshot) empty.clear();
    if (changes.isNewStore) this.#hasReadList = false;
    const unlisted = [...changes.unlisted].filter((label) => empty.delete(label));

    const hasList = changes.listed.has(wholeList);
    const isForAll = hasList && (!this.#hasReadList || stale.has(wholeList));
    this.#hasReadList ||= hasList;
    const unsure = isKeeperCurrent ? [] : isForAll ? [wholeList] : listed;
    for (const label of [...unsure, ...(hasList ? changes.vanished : [])]) stale.set(label, 0);
    for (const label of listed) if (!hasInstances(label)) empty.set(label, 0);

    const { size } = this;
    if (isKeeperCurrent) stale.clear();
    for (const label of empty.keys()) if (hasInstances(label)) empty.delete(label);
    assert(!empty.has(wholeList), 'only a stale list concerns all names');
    return unlisted.length > 0 || this.size < size;
  }

  /** Lets this time pass. Returns whether a name has stopped waiting. */
  age(ms: number, keeper: KeeperFacts): boolean {
    const { size } = this;
    for (const kind of ['stale list', 'empty name'] as const) {
      for (const [label, before] of this.#waiting[kind]) {
        const spent = before + ms / graceMs({ kind }, keeper.state);
        if (mayBeHeld({ kind }, keeper, spent)) this.#waiting[kind].set(label, spent);
        else this.#waiting[kind].delete(label);
      }
    }
    return this.size < size;
  }
}
