// The end of `lock --hold`, as the value of a lock's key: `rollcall-hold-until 2027-01-08T04:00:00.000Z`. A lease
// cannot say when a hold ends, because it begins again with each leader. common/job/DESIGN.md has the rules.

import type { Clock } from '../../common/runtime/clock.ts';

export const holdMsMax = 86_400_000;
/** A hold that ends later than this was written with a wrong clock. */
const plausibleMsMax = holdMsMax + 3_600_000;
const mark = 'rollcall-hold-until ';

/** The value for a hold that begins now. */
export function holdValue(clock: Clock, holdMs: number): string {
  return mark + new Date(clock.wallMs() + holdMs).toISOString();
}

/** 0 if the hold is over, and undefined if the value is not that of a hold. More words may follow the time. */
export function holdLeftMs(clock: Clock, value: Buffer | string): number | undefined {
  const text = value.toString();
  const leftMs = text.startsWith(mark) ? Date.parse(text.split(' ')[1]!) - clock.wallMs() : Number.NaN;
  return leftMs <= plausibleMsMax ? Math.max(0, leftMs) : undefined;
}
