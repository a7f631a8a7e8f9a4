// Compares the clock of this host with those of the core nodes. A wrong clock harms nothing here,
// but operators read its times, and certificates seem expired or not valid yet.

import type { ServerFacts } from '../common/client/server-facts.ts';
import { Task, type TaskEnvironment } from '../common/runtime/tasks/task.ts';
import { formatDuration } from '../common/runtime/units.ts';

const periodMs = 3_600_000;
/** Until a core node answers for the first time. */
const retryMs = 60_000;
/** Servers tell the time in whole seconds, and their answer takes a moment. */
const toleranceMs = 5_000;

export interface ClockWatchOptions extends TaskEnvironment {
  readonly endpoints: () => readonly string[];
  readonly ask: (endpoint: string) => Promise<ServerFacts>;
  /** The result of a comparison a moment ago. If the clock was right, that is the first look. */
  readonly aheadMs?: number | undefined;
  /** Undefined if the clock is right. */
  readonly onResult: (problem: string | undefined) => void;
}

/** Looks at once, then every hour. Returns a function that ends it. */
export function watchClock({ aheadMs, endpoints, ask, onResult, ...environment }: ClockWatchOptions): () => void {
  const compare = async (endpoint: string): Promise<Difference[]> => {
    const { clockMs } = await ask(endpoint);
    return clockMs === undefined ? [] : [{ endpoint, aheadMs: environment.clock.wallMs() - clockMs }];
  };
  const run = async (): Promise<number> => {
    // Each question costs a core node a TLS handshake, and one that agrees is enough.
    const others = [...endpoints()];
    const first = others.splice(environment.random.below(Math.max(1, others.length)), 1);
    const differences = (await Promise.all(first.map(compare))).flat();
    if (differences.length === 0 || problemOf(differences) !== undefined)
      differences.push(...(await Promise.all(others.map(compare))).flat());
    if (differences.length === 0) return retryMs;
    if (!task.isStopped) onResult(problemOf(differences));
    return periodMs;
  };
  const task = new Task(environment, { name: 'compare the clock with those of the core nodes', run });
  if (aheadMs !== undefined && Math.abs(aheadMs) <= toleranceMs) task.want(periodMs);
  else void task.runNow();
  return () => void task.stop();
}

interface Difference {
  readonly endpoint: string;
  readonly aheadMs: number;
}

/** If one core node agrees, the clocks of the others are wrong. */
function problemOf(differences: readonly Difference[]): string | undefined {
  const [{ endpoint, aheadMs } = { endpoint: '', aheadMs: 0 }] = differences.toSorted(
    (a, b) => Math.abs(a.aheadMs) - Math.abs(b.aheadMs),
  );
  if (Math.abs(aheadMs) <= toleranceMs) return undefined;
  const amount = formatDuration(Math.round(Math.abs(aheadMs) / 1000) * 1000);
  return aheadMs > 0
    ? `its clock is ${amount} ahead of that of ${endpoint}`
    : `its clock lags that of ${endpoint} by ${amount}`;
}
