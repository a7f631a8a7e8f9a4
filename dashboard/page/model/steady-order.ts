// The order of the rows. A user who points at a row, or has moved there with the keyboard, must not
// find another one under the pointer: while the list is held, rows keep their places, new ones come
// last, and removed ones stay as empty places.

import { conditionRank } from '../../../registry/overview/condition.ts';
import type { ServiceRow } from '../../../registry/overview/rows.ts';
import { rowCondition } from './row-condition.ts';

/** `svc-2` comes before `svc-10`. */
const byName = new Intl.Collator('en', { numeric: true });

/**
 * The place of each service by name, kept until a service comes or goes: comparing names takes ten
 * times as long as everything else here.
 */
let places: ReadonlyMap<string, number> = new Map();

function placesOf(rows: readonly ServiceRow[]): typeof places {
  if (places.size !== rows.length || rows.some(({ label }) => !places.has(label))) {
    const sorted = rows.toSorted((a, b) => byName.compare(a.name, b.name));
    places = new Map(sorted.map(({ label }, place) => [label, place] as const));
  }
  return places;
}

export function worstFirst(rows: ReadonlyMap<string, ServiceRow>): string[] {
  const all = [...rows.values()];
  const placeOf = placesOf(all);
  const ranked = all.map((row) => ({
    label: row.label,
    rank: conditionRank(rowCondition(row)) * all.length + placeOf.get(row.label)!,
  }));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ label }) => label);
}

/** `before`: the labels as they are shown. `sorted`: as they should be. */
export function steadyOrder(before: readonly string[], sorted: readonly string[], isHeld: boolean): readonly string[] {
  if (!isHeld) return sorted;
  const shown = new Set(before);
  const added = sorted.filter((label) => !shown.has(label));
  return added.length === 0 ? before : [...before, ...added];
}
