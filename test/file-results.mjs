// Tells `run.mjs` which files have failed, and why. Ava's report names tests, and leaves out the file
// of some failures, so this module follows ava's events from inside ava's own process.

import { subscribe } from 'node:diagnostics_channel';
import { writeFileSync } from 'node:fs';
import { relative } from 'node:path';

const resultsFile = process.env.ROLLCALL_TEST_RESULTS;
/** The time that a file has to end after ava's timeout. */
const graceMs = 5_000;

/** A part of ava's configuration. It is empty unless the run may repeat files. */
export const fileResults = resultsFile ? { nonSemVerExperiments: { observeRunsFromConfig: true }, observeRun } : {};

/** The problem that each kind of event reports, if any. */
const problems = {
  'test-failed': ({ title }) => title,
  'hook-failed': ({ title }) => title,
  'uncaught-exception': () => 'an uncaught exception',
  'unhandled-rejection': () => 'an unhandled rejection',
  'process-exit': () => 'a call of process.exit()',
  'missing-ava-import': () => 'no tests',
  'internal-error': () => 'an internal error of ava',
  'shared-worker-error': () => 'an error in a shared worker',
  'worker-failed': ({ signal, nonZeroExitCode }) => `its process ended with ${signal ?? nonZeroExitCode ?? 'an error'}`,
  'worker-finished': ({ forcedExit }, { remainingTests }) =>
    forcedExit ? 'a timeout' : remainingTests > 0 ? 'tests that never ended' : undefined,
};

/**
 * Writes `{ FILE: { passed, problems } }` when the run has ended. It writes nothing if the run was
 * interrupted, or had a problem that belongs to no file.
 */
async function observeRun({ events }) {
  const workers = [];
  subscribe('child_process', ({ process: worker }) => workers.push(worker));
  const results = {};
  let stats;
  let isAttributed = true;
  for await (const event of events) {
    if (event.type === 'stats') ({ stats } = event);
    if (event.type === 'timeout') setTimeout(endStuck, graceMs, workers).unref();
    if (event.type === 'end' && isAttributed) writeFileSync(resultsFile, JSON.stringify(results));
    const problem = problems[event.type]?.(event, stats?.byFile.get(event.testFile));
    if (event.testFile === undefined) {
      isAttributed &&= problem === undefined;
      continue;
    }
    const file = relative(process.cwd(), event.testFile);
    results[file] ??= { passed: 0, problems: [] };
    if (event.type === 'test-passed') results[file].passed++;
    if (problem !== undefined) results[file].problems.push(problem);
  }
}

/** A process in an endless loop never runs its handler for ava's SIGTERM, and ava would wait for ever. */
function endStuck(workers) {
  for (const worker of workers) if (worker.killed) worker.kill('SIGKILL');
}
