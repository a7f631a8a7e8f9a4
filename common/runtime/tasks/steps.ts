// Long work as a generator that yields wherever it may be interrupted. Its caller decides by the clock how
// many steps a turn of the event loop takes.

import type { Clock } from '../clock.ts';
import { turnMsMax } from './shared-turns.ts';

export type Steps<T = void> = Generator<void, T, void>;

/** Visits so many items in a step, which is about a millisecond if each takes a few microseconds. */
const itemsPerStep = 256;

export function* eachInSteps<T>(items: Iterable<T>, visit: (item: T) => void): Steps {
  let count = 0;
  for (const item of items) {
    visit(item);
    if (++count % itemsPerStep === 0) yield;
  }
}

/** Takes at least one step. */
export function stepFor<T>(
  steps: Steps<T>,
  clock: Pick<Clock, 'monotonicMs'>,
  forMs: number = turnMsMax,
): IteratorResult<void, T> {
  const untilMs = clock.monotonicMs() + forMs;
  for (;;) {
    const step = steps.next();
    if (step.done === true || clock.monotonicMs() >= untilMs) return step;
  }
}

/** Begins in this turn. */
export async function inSteps<T>(steps: Steps<T>, clock: Pick<Clock, 'atTurnEnd' | 'monotonicMs'>): Promise<T> {
  for (;;) {
    const step = stepFor(steps, clock);
    if (step.done === true) return step.value;
    await new Promise<void>((resolve) => clock.atTurnEnd(resolve));
  }
}
