// Waits for the end of work that has no single event for it, while the proxy stops.

import type { Clock } from '../../common/runtime/clock.ts';
import { polled, waitUntil } from '../../common/runtime/wait.ts';

const lookMs = 10;

/** Resolves when `isBusy` returns false, or after `graceMs`. */
export async function untilQuiet(clock: Clock, graceMs: number, isBusy: () => boolean): Promise<void> {
  if (graceMs > 0)
    await waitUntil(clock, { isMet: () => !isBusy(), changes: polled(clock, lookMs), timeoutMs: graceMs });
}
