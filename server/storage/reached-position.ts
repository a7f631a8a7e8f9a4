// How far a store had come before a crash took its newest batches (`KeyValueStore.reached`). Every
// batch names the last entry that it contains, and that is true even if earlier batches are missing.
// Pure; both stores use it.

import { decodeSafeU64 } from './keys.ts';
import { appliedIndexKey, appliedTermKey } from './row-store.ts';
import type { LogPosition } from './wal/log-entry.ts';

export const noPosition: LogPosition = { index: 0, term: 0 };
export const positionKeys: readonly Buffer[] = [appliedIndexKey, appliedTermKey];

/**
 * The later of `known` and the position in `rows`, which are the values of `positionKeys`. After a
 * crash during a replay, `known` is the later one.
 */
export function furthest(known: LogPosition, [index, term]: readonly (Buffer | null)[]): LogPosition {
  if (index == null || term == null) return known;
  const found = { index: decodeSafeU64(index, 'the applied index'), term: decodeSafeU64(term, 'the applied term') };
  return found.index > known.index ? found : known;
}
