// The services that a reader must not yet call unknown. Their instances may have expired just before it read the
// registry, and the keeper may be about to hold them. The keeper's list of service names shows that in two ways:
//
// - `empty name`: the list has a service without instances. The keeper removes a name only after its decision.
// - `stale list`: the list was read while no keeper was up to date, so any name may lack a decision.
//
// A name stops waiting when the keeper has decided, or after the grace period of may-be-held.ts. Pure.

import { assert } from '../../common/runtime/assert.ts';
import { graceMs, type KeeperFacts, mayBeHeld } from './may-be-held.ts';

/** What one snapshot, or one batch of events, says about the list. All names are DNS labels. */
export class NameChanges {
  isSnapshot = false;
  /** The store was wiped or restored. */
  isNewStore = false;
  /** It has the keeper's mark that the list is complete. */
  hasWholeList = false;
  readonly listed = new Set<string>();
  readonly unlisted = new Set<string>();
  /** The reader had an instance of these, and the snapshot has none. A keeper that is behind may not even list them. */
  readonly vanished = new Set<string>();
}

/** In the place of a label: every name waits. */
const allNames = '';

interface Facts {
  readonly isKeeperCurrent: boolean;
  hasInstances(label: string): boolean;
}

export class UndecidedNames {
  /** For each reason, by label: the part of the name's grace period that is over, from 0 to 1. */
  readonly #waiting = { 'stale list': new Map<string, number>(), 'empty name': new Map<string, number>() };
  /** The reader has read the whole list of this store before, and a further snapshot is no reason to wait for all names. */
  #hasReadList = false;

  get size(): number {
    return this.#waiting['stale list'].size + this.#waiting['empty name'].size;
  }

  has(label: string): boolean {
    const { 'stale list': stale, 'empty name': empty } = this.#waiting;
    return stale.has(allNames) || stale.has(label) || empty.has(label);
  }

  /** Returns whether a name may have stopped waiting. */
  apply(changes: NameChanges, facts: Facts): boolean {
    const ended = [this.#applyEmptyNames(changes, facts), this.#applyStaleList(changes, facts)];
    return ended.includes(true);
  }

  /** A listed name waits while it has no instances. */
  #applyEmptyNames({ isSnapshot, listed, unlisted }: NameChanges, facts: Facts): boolean {
    const empty = this.#waiting['empty name'];
    if (isSnapshot) empty.clear();
    const decided = [...empty.keys()].filter((label) => unlisted.has(label) || facts.hasInstances(label));
    for (const label of decided) empty.delete(label);
    for (const label of listed) if (!facts.hasInstances(label)) empty.set(label, 0);
    assert(!empty.has(allNames), 'only a stale list concerns all names');
    return decided.length > 0;
  }

  /** What the reader learns while the keeper is behind waits until the keeper has caught up. */
  #applyStaleList({ hasWholeList, isNewStore, listed, vanished }: NameChanges, { isKeeperCurrent }: Facts): boolean {
    const stale = this.#waiting['stale list'];
    if (isNewStore) this.#hasReadList = false;
    // Without an earlier list that was current, the reader cannot tell which names this one lacks.
    const concernsAll = hasWholeList && (!this.#hasReadList || stale.has(allNames));
    this.#hasReadList ||= hasWholeList;
    if (!isKeeperCurrent) for (const label of concernsAll ? [allNames] : listed) stale.set(label, 0);
    if (hasWholeList) for (const label of vanished) stale.set(label, 0);
    if (!isKeeperCurrent || stale.size === 0) return false;
    stale.clear();
    return true;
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
