// `check perf`: writes at a steady rate for a minute and reports whether the cluster kept up, by
// etcdctl's criteria. It measures the cluster together with this process.

import { type CleanupOptions, cleanUp, randomPuts, refuseUsedPrefix } from '../check/check-keys.ts';
import { connectClients, untilInterrupted } from '../check/load-clients.ts';
import { runLoad } from '../check/load-run.ts';
import { perfVerdict } from '../check/perf-verdict.ts';
import { checkOptions, type Workload, workloadOf } from '../check/workload.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { defineVerb } from '../verb.ts';

export interface PerfLoad {
  readonly perSecond: number;
  readonly clients: number;
  readonly durationMs: number;
}

export const perfLoads: Readonly<Record<Workload, PerfLoad>> = {
  s: { perSecond: 150, clients: 50, durationMs: 60_000 },
  m: { perSecond: 1_000, clients: 200, durationMs: 60_000 },
  l: { perSecond: 8_000, clients: 500, durationMs: 60_000 },
  xl: { perSecond: 15_000, clients: 1_000, durationMs: 60_000 },
};
const sizes = { keyBytes: 256, valueBytes: 1_024 };

export const checkPerf = defineVerb({
  name: 'check perf',
  usage: '[flags]',
  summary: 'measures for a minute whether the cluster keeps up with a load',
  details: [
    'Writes a second and clients: s 150 by 50, m 1000 by 200, l 8000 by 500, xl 15000 by 1000. It passes with nine tenths of',
    'them done, none slower than 500 ms, a standard deviation below 100 ms, and no error. The keys are deleted.',
  ].join('\n'),
  options: checkOptions('/etcdctl-check-perf/'),
  run: ({ values, session }) => measurePerformance(session, perfLoads[workloadOf(values.load)], values),
});

/** Resolves with the exit code. */
export async function measurePerformance(
  session: Session,
  { perSecond, clients, durationMs }: PerfLoad,
  options: CleanupOptions,
): Promise<number> {
  await refuseUsedPrefix(session, options.prefix);
  const signal = untilInterrupted(session);
  const summary = await runLoad({
    clock: session.clock,
    puts: connectClients(session, clients),
    amount: { perSecond, durationMs },
    nextRequest: randomPuts(options.prefix, sizes, session.random),
    progress: session.out.progress,
    signal,
  });
  try {
    await cleanUp(session, options);
  } catch (error) {
    if (error instanceof ExitError) throw error;
    session.out.write(`FAIL: Cleanup failed during key deletion: ERROR(${(error as Error).message})\n`);
  }
  if (signal.aborted) throw new ExitError(exitCodes.interrupted, 'interrupted before the end: no verdict');
  const { passed, lines } = perfVerdict(summary, perSecond);
  session.out.write(`${lines.join('\n')}\n`);
  return passed ? 0 : exitCodes.error;
}
