// Whether a user's permissions cover every key of a lease. A put with a lease asks this each time,
// so for a lease with many keys, the answer is kept, and only keys attached since are looked at.
// The answer never depends on what is kept: all members must decide alike.

import type { LeaseKeys } from '../lease/lease-keys.ts';
import type { CoveredKeys } from '../mvcc/covered-keys.ts';

/** Limit for the answers kept, of some 100 bytes each; then all are forgotten. */
const verdictsMax = 100_000;
/** Fewer keys are looked at again each time. */
const keysMin = 4;

interface Verdict {
  /** `LeaseKeys.attached` at that time. */
  readonly attached: number;
  /** A key that was not covered. */
  readonly refused: string | undefined;
}

export class LeaseVerdicts {
  /** Every change of a user or of its roles makes new `CoveredKeys`, so no answer is older than those. */
  #verdicts = new WeakMap<CoveredKeys, WeakMap<LeaseKeys, Verdict>>();
  #count = 0;

  covers(covered: CoveredKeys, keys: LeaseKeys): boolean {
    if (keys.size < keysMin) return firstRefused(covered, keys, keys) === undefined;
    const last = this.#verdicts.get(covered)?.get(keys);
    if (last?.refused !== undefined && keys.has(last.refused)) return false;
    const isKnown = last !== undefined && last.refused === undefined;
    const unseen = isKnown ? keys.attachedSince(last.attached) : undefined;
    const refused = firstRefused(covered, keys, unseen ?? keys);
    if (unseen?.length !== 0) this.#keep(covered, keys, { attached: keys.attached, refused });
    return refused === undefined;
  }

  #keep(covered: CoveredKeys, keys: LeaseKeys, verdict: Verdict): void {
    let byLease = this.#verdicts.get(covered);
    if (byLease?.has(keys) !== true && ++this.#count > verdictsMax) {
      this.#verdicts = new WeakMap();
      this.#count = 1;
      byLease = undefined;
    }
    if (byLease === undefined) {
      byLease = new WeakMap();
      this.#verdicts.set(covered, byLease);
    }
    byLease.set(keys, verdict);
  }
}

/** The first candidate that is still a key of the lease and is not covered. */
function firstRefused(covered: CoveredKeys, keys: LeaseKeys, candidates: Iterable<string>): string | undefined {
  for (const key of candidates) if (!covered.has(key) && keys.has(key)) return key;
  return undefined;
}
