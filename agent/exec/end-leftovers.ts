// Ends the processes that a command leaves when it is stopped: `npm start` ends at SIGTERM, but the
// server that it has started would go on and keep its port.

import { type Mark, signalMarked } from '../../common/host/marked-processes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/wait.ts';

/** They may have got the signal from the command, and be about to end. */
const pauseMs = 500;
const lookEveryMs = 200;
/** What Kubernetes gives a pod. */
const defaultPatienceMs = 30_000;

export interface Leftovers {
  readonly clock: Clock;
  /** A variable in the environment of the processes. */
  readonly mark: Mark;
  readonly signal: NodeJS.Signals;
  /** After this time, they are killed. */
  readonly patienceMs?: number | undefined;
}

/** Resolves once none is left. */
export async function endLeftovers({ clock, mark, signal, patienceMs = defaultPatienceMs }: Leftovers): Promise<void> {
  if (signalMarked(mark, 0) === 0) return;
  await sleep(clock, pauseMs);
  const deadlineMs = clock.monotonicMs() + patienceMs;
  for (let left = signalMarked(mark, signal); left > 0; left = signalMarked(mark, 0)) {
    if (clock.monotonicMs() > deadlineMs) signalMarked(mark, 'SIGKILL');
    await sleep(clock, lookEveryMs);
  }
}
