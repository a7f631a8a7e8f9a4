// Follows ava's events from inside ava's own process, and passes them to run-ava.ts. Ava's report
// names tests, and leaves out the file of some failures.

import type { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { relative, resolve } from 'node:path';

export interface Report {
  /** A path from the project's root. Empty for a problem that belongs to no file. */
  readonly path: string;
  readonly kind: 'passed' | 'skipped' | 'problem' | 'ended';
  /** The title of the test, or the problem. */
  readonly text: string;
}

interface AvaEvent {
  readonly type: string;
  readonly testFile?: string;
  readonly title?: string;
  readonly skip?: boolean;
  readonly signal?: string;
  readonly nonZeroExitCode?: number;
  readonly forcedExit?: boolean;
  readonly stats?: { readonly byFile: ReadonlyMap<string, { readonly remainingTests: number }> };
}

/** The time that a file has to end after ava's signal. */
const graceMs = 5_000;

const placeOf = (file: string): number => process.argv.indexOf(relative(resolve(), file));

/** A part of ava's configuration. It is empty unless run-ava.ts has started ava. */
export const runnerSettings =
  process.send === undefined
    ? {}
    : {
        nonSemVerExperiments: { observeRunsFromConfig: true },
        observeRun,
        // Files start in the order of the command line. With its cache, ava would change that.
        sortTestFiles: (one: string, other: string): number => placeOf(one) - placeOf(other),
        cache: false,
      };

/** The problem that each kind of event reports, if any. */
const problems: Readonly<Record<string, (event: AvaEvent, remainingTests: number) => string | undefined>> = {
  'test-failed': ({ title }) => title,
  'hook-failed': ({ title }) => title,
  'uncaught-exception': () => 'an uncaught exception',
  'unhandled-rejection': () => 'an unhandled rejection',
  'process-exit': () => 'a call of process.exit()',
  'missing-ava-import': () => 'no tests',
  'internal-error': () => 'an internal error of ava',
  'shared-worker-error': () => 'an error in a shared worker',
  'worker-failed': ({ signal, nonZeroExitCode }) => `its process ended with ${signal ?? nonZeroExitCode ?? 'an error'}`,
  'worker-finished': ({ forcedExit }, remainingTests) =>
    forcedExit ? 'a timeout' : remainingTests > 0 ? 'tests that never ended' : undefined,
};

/** The events end at an interruption, so the files that were running neither fail nor end. */
async function observeRun({ events }: { events: AsyncIterable<AvaEvent> }): Promise<void> {
  const workers: ChildProcess[] = [];
  subscribe('child_process', (message) => workers.push((message as { process: ChildProcess }).process));
  let stats: AvaEvent['stats'];
  for await (const event of events) {
    const { type, testFile, title = '' } = event;
    if (type === 'timeout') setTimeout(endStuck, graceMs, workers).unref();
    stats = event.stats ?? stats;
    const path = testFile === undefined ? '' : relative(resolve(), testFile);
    const send = (kind: Report['kind'], text: string): unknown => process.send!({ path, kind, text } satisfies Report);
    const problem = problems[type]?.(event, stats?.byFile.get(testFile ?? '')?.remainingTests ?? 0);
    if (problem !== undefined) send('problem', problem);
    if (type === 'test-passed') send('passed', title);
    if (type === 'selected-test' && event.skip) send('skipped', title);
    if (type === 'worker-finished' || type === 'worker-failed') send('ended', '');
  }
}

/** A process in an endless loop never runs its handler for ava's SIGTERM, and ava would wait for ever. */
function endStuck(workers: readonly ChildProcess[]): void {
  for (const worker of workers) if (worker.killed) worker.kill('SIGKILL');
}
