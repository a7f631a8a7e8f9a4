// Whether a service flaps: it fails and recovers again and again, so its present state says little.
// It has calmed down when its condition stays the same for a while.

import type { Condition } from './condition.ts';

/** This many failures in this time are flapping; a rolling restart of a few instances is not. */
const flapsMin = 4;
const flapsWithinMs = 600_000;
/** A bit longer than the pauses of a service that only just flaps. */
const calmAfterMs = 180_000;

export interface Flapping {
  /** The first failure, without earlier ones before a pause of ten minutes. */
  readonly sinceMs: number;
  /** When it will have calmed down, if nothing happens until then. */
  readonly calmMs: number;
}

/** Undefined if the service does not flap. `changes`: oldest first. */
export function flappingOf(
  changes: readonly (readonly [atMs: number, condition: Condition])[],
  nowMs: number,
): Flapping | undefined {
  const calmMs = (changes.at(-1)?.[0] ?? 0) + calmAfterMs;
  if (nowMs >= calmMs) return undefined;
  const failures = changes
    .filter(([atMs, condition]) => atMs > 0 && (condition === 'failing' || condition === 'down'))
    .map(([atMs]) => atMs);
  if (failures.filter((atMs) => atMs > nowMs - flapsWithinMs).length < flapsMin) return undefined;
  const first = failures.findLastIndex((atMs, index) => atMs - (failures[index - 1] ?? 0) > flapsWithinMs);
  return { sinceMs: failures[first]!, calmMs };
}
