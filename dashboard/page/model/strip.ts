// The last hour of a service as a strip. The height shows how bad it was, so that nobody needs to
// see colors.

import { type Condition, conditionOf } from '../../../registry/overview/condition.ts';
import type { ServiceRow } from '../../../registry/overview/rows.ts';
import { spanText } from './time-text.ts';

const hourMs = 3_600_000;
export const stripWidth = 120;
export const stripHeight = 14;
/** Short troubles stay visible. */
const widthMin = 1.5;

const heights: Readonly<Record<Condition, number>> = {
  down: 14,
  errors: 11,
  failing: 11,
  flapping: 11,
  warning: 8,
  missing: 8,
  held: 5,
  paused: 5,
  // Nothing has been seen yet.
  unchecked: 0,
  ok: 2,
  absent: 0,
};

export interface StripPart {
  readonly condition: Condition;
  readonly x: number;
  readonly width: number;
  readonly height: number;
}

/** When the errors began that proxies see now. The strip does not have those that have ended. */
function errorsSince({ errors }: Pick<ServiceRow, 'errors'>): number | undefined {
  return errors && Math.min(...errors.map(({ since }) => since));
}

export function stripParts(row: Pick<ServiceRow, 'states' | 'strip' | 'errors'>, nowMs: number): StripPart[] {
  const checked = row.strip ?? [[0, conditionOf(row.states)] as const];
  const errorsMs = errorsSince(row);
  const changes =
    errorsMs === undefined ? checked : [...checked.filter(([atMs]) => atMs < errorsMs), [errorsMs, 'errors'] as const];
  const startMs = nowMs - hourMs;
  const xOf = (atMs: number): number => (stripWidth * Math.min(Math.max(atMs - startMs, 0), hourMs)) / hourMs;
  return changes.flatMap(([atMs, condition], index) => {
    const x = xOf(atMs);
    const end = xOf(changes[index + 1]?.[0] ?? nowMs);
    if (end <= 0 || heights[condition] === 0) return [];
    const width = condition === 'ok' ? end - x : Math.max(end - x, widthMin);
    return [{ condition, x: Math.min(x, stripWidth - widthMin), width, height: heights[condition] }];
  });
}

/** `failing since 16:46`-like text is elsewhere; this sums up the trouble. */
export function stripText(row: Pick<ServiceRow, 'strip' | 'errors'>, nowMs: number): string {
  const { strip } = row;
  const errorsMs = errorsSince(row);
  if (errorsMs !== undefined) return `errors for ${spanText(nowMs - errorsMs)}`;
  if (strip === undefined) return 'no change in the last hour';
  let troubledMs = 0;
  for (const [index, [atMs, condition]] of strip.entries()) {
    if (condition !== 'down' && condition !== 'failing') continue;
    troubledMs += Math.max(0, Math.min(strip[index + 1]?.[0] ?? nowMs, nowMs) - Math.max(atMs, nowMs - hourMs));
  }
  const minutes = Math.ceil(troubledMs / 60_000);
  if (minutes > 0) return `failed in ${minutes} of the last 60 minutes`;
  const [before, seen, ...others] = strip;
  if (before?.[1] !== 'absent' || seen?.[1] !== 'ok' || others.length > 0) return 'changed in the last hour';
  return `ok since it was first seen, ${Math.ceil((nowMs - seen[0]) / 60_000)} min ago`;
}
