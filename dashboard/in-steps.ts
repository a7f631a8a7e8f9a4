// Long work that lets the process answer others in between: a core node that is silent for a second
// may lose its leadership.

import type { Clock } from '../common/runtime/clock.ts';

/** Work that yields wherever it may be interrupted. */
export type Steps<T> = Generator<void, T>;

const turnMsMax = 10;

export async function inSteps<T>(steps: Steps<T>, clock: Pick<Clock, 'after' | 'monotonicMs'>): Promise<T> {
  for (let startMs = clock.monotonicMs(); ; ) {
    const step = steps.next();
    if (step.done) return step.value;
    if (clock.monotonicMs() - startMs < turnMsMax) continue;
    await new Promise<void>((resolve) => clock.after(0, resolve));
    startMs = clock.monotonicMs();
  }
}
