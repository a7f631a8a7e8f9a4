// Tells the age of a key from its revision, so that no wall clock can make a key old. The calendar has a
// time of its own, which only sweeps advance (DESIGN.md). Pure.
//
// Worked example: the marks are [[0, 0 h], [40, 1 h], [90, 2 h]], so the time is 2 h. A key of revision 41 was
// written between 1 h and 2 h. It is at least 0 h old, and at most 1 h.

import { calendarRecord } from '../records/keeper/keeper-keys.ts';

/** The store had reached this revision at this time. */
type Mark = readonly [revision: number, atMs: number];

/** Never empty, and the oldest mark is the first. The last one has the present time. */
export type Calendar = readonly Mark[];

const beginning: Mark = [0, 0];
/** Two marks may be this share of their age apart. */
const precision = 1 / 32;

/** A value that is no calendar of this store, such as a copy from another cluster, counts as a new one. */
export function parseCalendar(kv: { readonly value: Buffer; readonly modRevision: number } | undefined): Calendar {
  const marks: Mark[] = [beginning];
  for (const [revision = 0, atMs = 0] of calendarRecord.parse(kv?.value)) {
    const [lastRevision, lastMs] = marks.at(-1)!;
    if (revision <= lastRevision || revision >= kv!.modRevision || atMs < lastMs) return [beginning];
    marks.push([revision, atMs]);
  }
  return marks;
}

export function formatCalendar(calendar: Calendar): string {
  return JSON.stringify(calendar.slice(1));
}

/** `elapsedMs` have passed since the last mark, and the store is at `revision`. */
export function advanced(calendar: Calendar, elapsedMs: number, revision: number): Calendar {
  const nowMs = calendar.at(-1)![1] + Math.floor(elapsedMs);
  const marks: Mark[] = [];
  for (const mark of [...calendar, [revision, nowMs] as const]) {
    const isClose = marks.length > 1 && mark[1] - marks.at(-2)![1] <= (nowMs - mark[1]) * precision;
    if (isClose) marks.pop();
    marks.push(mark);
  }
  return marks;
}

/** `claimedMs` is the age according to wall clocks, if the key has a time. It counts only as far as it can be true. */
export function ageOf(calendar: Calendar, revision: number, claimedMs = 0): number {
  const nowMs = calendar.at(-1)![1];
  const later = calendar.findIndex(([reached]) => reached >= revision);
  if (later < 1) return 0;
  const [leastMs, greatestMs] = [nowMs - calendar[later]![1], nowMs - calendar[later - 1]![1]];
  return Math.max(leastMs, Math.min(greatestMs, claimedMs));
}
