// npm run fuzz -- [--seed N] [--count K] [--only TARGET] [--from I]: K inputs over all targets (a
// million by default). Each target has its own thread with limited memory, and they run one after
// the other. Prints the inputs per second and, for a crash, a slow input or unbounded memory, the
// seed and the command that replays it.

import { Worker } from 'node:worker_threads';
import { developerOptions, wholeNumber } from '../harness/developer-options.ts';
import { enterOwnNetwork } from '../harness/own-network.ts';
import type { FuzzWork } from './fuzz-worker.ts';
import { type FuzzOutcome, replayCommand } from './run-target.ts';

/**
 * Many times the duration of the slowest input on a busy machine; each target's slowest input is
 * printed.
 */
const hangMs = 20_000;
/** Maximum memory for reading an input, including Node's own. */
const heapMbMax = 512;
const residentBytesMax = 1024 * 1024 * 1024;

await enterOwnNetwork();
// The targets have simulated clocks, which cannot be made outside.
const { fuzzTargets } = await import('./targets.ts');

const values = developerOptions('npm run fuzz -- [--seed N] [--count K] [--only TARGET] [--from I]', {
  seed: { type: 'string', default: '1' },
  count: { type: 'string', default: '1000000' },
  from: { type: 'string', default: '0' },
  only: { type: 'string' },
});
const seed = wholeNumber('seed', values.seed);
const count = wholeNumber('count', values.count);
const from = wholeNumber('from', values.from);
const chosen = fuzzTargets.filter(({ name }) => values.only === undefined || name === values.only);
if (chosen.length === 0) {
  console.error(`--only: "${values.only}" is none of: ${fuzzTargets.map(({ name }) => name).join(', ')}`);
  process.exit(2);
}

let peakBytes = 0;

/** The outcome, or a description of why there is none. */
function inThread(work: FuzzWork): Promise<FuzzOutcome | string> {
  const worker = new Worker(new URL('fuzz-worker.ts', import.meta.url), {
    workerData: work,
    resourceLimits: { maxOldGenerationSizeMb: heapMbMax },
  });
  const at = new Int32Array(work.progress);
  return new Promise((resolve) => {
    let seen = -1;
    let sinceMs = performance.now();
    const watch = setInterval(() => {
      const now = Atomics.load(at, 0);
      if (now !== seen) [seen, sinceMs] = [now, performance.now()];
      else if (performance.now() - sinceMs > hangMs) end(`it was not done with after ${hangMs} ms`);
      const resident = process.memoryUsage.rss();
      peakBytes = Math.max(peakBytes, resident);
      if (resident > residentBytesMax) end(`the process takes ${resident} bytes`);
    }, 200);
    const end = (outcome: FuzzOutcome | string): void => {
      clearInterval(watch);
      void worker.terminate().then(() => resolve(outcome));
    };
    worker.once('message', end);
    worker.once('error', (error) => end(error.stack ?? error.message));
  });
}

let failures = 0;
let inputs = 0;
const beganMs = performance.now();
for (const { name: target } of chosen) {
  const progress = new SharedArrayBuffer(4);
  const share = Math.ceil(count / chosen.length);
  const startedMs = performance.now();
  const outcome = await inThread({ target, seed, from, count: share, progress });
  const seconds = (performance.now() - startedMs) / 1000;
  if (typeof outcome !== 'string' && outcome.failure === undefined) {
    inputs += outcome.inputs;
    const rate = Math.round(outcome.inputs / seconds);
    const { index, ms } = outcome.slowest;
    const slowest = `slowest ${ms.toFixed(0)} ms (input ${index})`;
    console.log(`${target}: ${outcome.inputs} inputs, ${outcome.refused} refused, ${rate}/s, ${slowest}`);
    continue;
  }
  failures++;
  const index = new Int32Array(progress)[0]!;
  const reason = typeof outcome === 'string' ? outcome : outcome.failure!.reason;
  console.error(`${target}: input ${index}: ${reason}`);
  if (typeof outcome !== 'string')
    console.error(`in hexadecimal: ${Buffer.from(outcome.failure!.input).toString('hex', 0, 2_000)}`);
  console.error(`replay: ${replayCommand({ target, seed, index })}`);
}
const rate = Math.round(inputs / ((performance.now() - beganMs) / 1000));
const peak = `${Math.round(peakBytes / 2 ** 20)} MiB at most`;
console.log(`${inputs} inputs over ${chosen.length} targets, ${rate}/s, ${peak}, ${failures} failures`);
process.exitCode = failures > 0 ? 1 : 0;
