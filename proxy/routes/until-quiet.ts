// Waits for the end of work that has no single event for it, while the proxy stops.

import type { Clock } from '../../common/runtime/clock.ts';

const lookMs = 10;

/** Resolves when `isBusy` returns false, or after `graceMs`. */
export async function untilQuiet(clock: Clock, graceMs: number, isBusy: () => boolean): Promise<void> {
  const endMs = clock.monotonicMs() + graceMs;
  while (clock.monotonicMs() < endMs && isBusy()) await new Promise<void>((resolve) => clock.after(lookMs, resolve));
}
