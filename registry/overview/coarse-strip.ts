// The last hour of a service as the page draws it: parts of half a minute, each with the worst that
// happened in it. A service that fails and recovers all the time needs few of them. Pure.

import { type Condition, conditionRank } from './condition.ts';
import type { ConditionChange } from './rows.ts';

/** One pixel of the strip. */
export const partMs = 30_000;

/** `changes`: oldest first; the first one says how it was before. The result has the same form. */
export function coarseStrip(changes: readonly ConditionChange[]): readonly ConditionChange[] {
  const [first, ...others] = changes;
  if (first === undefined) return [];
  const strip: ConditionChange[] = [first];
  let current = first[1];
  let worst = current;
  let startMs = 0;
  const endPart = (): void => {
    if (startMs === 0) return;
    add(strip, [startMs, worst]);
    // Until something else happens.
    add(strip, [startMs + partMs, current]);
  };
  for (const [atMs, condition] of others) {
    const partStartMs = atMs - (atMs % partMs);
    if (partStartMs !== startMs) {
      endPart();
      startMs = partStartMs;
      worst = current;
    }
    current = condition;
    worst = worseOf(worst, condition);
  }
  endPart();
  return strip.length === 1 ? [] : strip;
}

function add(strip: ConditionChange[], [atMs, condition]: ConditionChange): void {
  // The part before this one only had a guess about this time.
  if (strip.at(-1)![0] >= atMs) strip.pop();
  if (strip.at(-1)?.[1] !== condition) strip.push([atMs, condition]);
}

function worseOf(a: Condition, b: Condition): Condition {
  return conditionRank(b) < conditionRank(a) ? b : a;
}
