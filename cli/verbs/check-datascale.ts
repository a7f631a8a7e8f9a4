// `check datascale`: measures how much memory a number of keys takes in the first endpoint's
// process, using its own metrics.

import { type CleanupOptions, cleanUp, randomPuts, refuseUsedPrefix } from '../check/check-keys.ts';
import { connectClients, untilInterrupted } from '../check/load-clients.ts';
import { runLoad } from '../check/load-run.ts';
import { errorLines } from '../check/perf-verdict.ts';
import { checkOptions, type Workload, workloadOf } from '../check/workload.ts';
import { ExitError, exitCodes, orExit } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { defineVerb } from '../verb.ts';

export interface ScaleLoad {
  readonly keys: number;
  readonly clients: number;
}

export const scaleLoads: Readonly<Record<Workload, ScaleLoad>> = {
  s: { keys: 10_000, clients: 50 },
  m: { keys: 100_000, clients: 200 },
  l: { keys: 1_000_000, clients: 500 },
  xl: { keys: 3_000_000, clients: 1_000 },
};
const sizes = { keyBytes: 512, valueBytes: 512 };
const mebibyte = 1024 * 1024;
const metric = 'process_resident_memory_bytes';

export const checkDatascale = defineVerb({
  name: 'check datascale',
  usage: '[flags]',
  summary: 'measures how much memory keys take on the first endpoint',
  details: [
    'Keys of a kibibyte and clients: s 10000 by 50, m 100000 by 200, l 1000000 by 500, xl 3000000 by 1000. The endpoint must',
    'serve /metrics. The keys are deleted.',
  ].join('\n'),
  options: checkOptions('/etcdctl-check-datascale/'),
  run: ({ values, session }) => measureMemory(session, scaleLoads[workloadOf(values.load)], values),
});

/** Resolves with the exit code. */
export async function measureMemory(
  session: Session,
  { keys, clients }: ScaleLoad,
  options: CleanupOptions,
): Promise<number> {
  const { out } = session;
  await refuseUsedPrefix(session, options.prefix);
  const before = await residentBytes(session, 'before');
  if (before === undefined) return exitCodes.error;
  const bytes = sizes.keyBytes + sizes.valueBytes;
  out.write(
    `Start data scale check for work load [${keys} key-value pairs, ${bytes} bytes per key-value, ${clients} concurrent clients].\n`,
  );
  const signal = untilInterrupted(session);
  const { errors } = await runLoad({
    clock: session.clock,
    puts: connectClients(session, clients),
    amount: { total: keys },
    nextRequest: randomPuts(options.prefix, sizes, session.random),
    progress: out.progress,
    signal,
  });
  const after = await residentBytes(session, 'after');
  // Also if nothing was measured, so that no keys are left.
  await orExit(cleanUp(session, options));
  if (signal.aborted) throw new ExitError(exitCodes.interrupted, 'interrupted before the end: no verdict');
  for (const line of errorLines(errors)) out.write(`${line}\n`);
  if (after === undefined || errors.size > 0) return exitCodes.error;
  out.write(`PASS: Approximate system memory used : ${((after - before) / mebibyte).toFixed(2)} MB.\n`);
  return 0;
}

async function residentBytes(session: Session, when: 'before' | 'after'): Promise<number | undefined> {
  try {
    return await readMetric(session);
  } catch (error) {
    session.out.write(`${(error as Error).message}\n`);
    session.out.write(`FAIL: Could not read ${metric} ${when} the put operations.\n`);
    return undefined;
  }
}

async function readMetric({ client, fetchText, global }: Session): Promise<number> {
  const url = `${client.endpoints[0]}/metrics`;
  const text = await fetchText(url, global.commandTimeout).catch((error: Error) => {
    throw new Error(`fetch error: reading ${url}: ${error.message}`, { cause: error });
  });
  const value = new RegExp(`^${metric} (\\S+)$`, 'm').exec(text)?.[1];
  if (value === undefined) throw new Error(`could not find: ${metric}`);
  const bytes = Number(value);
  if (!(bytes > 0)) throw new Error(`parse error: ${metric} is ${JSON.stringify(value)}`);
  return bytes;
}
