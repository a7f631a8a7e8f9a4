// Runs ava once in a network namespace, shows its progress and its failures, and returns the outcome of each
// file. Afterwards it removes what the tests have left: processes, network namespaces and data directories.

import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { markedProcesses, signalMarked } from '../../common/linux/marked-processes.ts';
import { launchOf } from '../harness/own-network.ts';
import type { Report } from './ava-events.ts';
import type { Duration } from './table.ts';

export interface FileOutcome {
  passed: number;
  /** The titles of the skipped tests, which end with the reason. */
  readonly skips: string[];
  readonly problems: string[];
  /** False if the run was stopped first. */
  hasEnded: boolean;
  duration?: Duration;
}

export interface AvaRun {
  /** By the path of the file. */
  readonly files: Map<string, FileOutcome>;
  /** Failures that belong to no file. */
  readonly problems: string[];
  /** Lines for the end of the output: the messages of errors, and the processes that were left. */
  readonly notes: string[];
}

export interface AvaOptions {
  readonly env: NodeJS.ProcessEnv;
  /** The number of files, for the progress. */
  readonly fileCount?: number | undefined;
  /** Called when a file has a problem, and when it has ended. */
  readonly onOutcome: (path: string, outcome: FileOutcome) => void;
  /** Stops the run after this time. That is no failure. */
  readonly withinMs?: number | undefined;
  /** Stops the run at the first failure. */
  readonly failsFast?: boolean | undefined;
}

const ava = join(import.meta.dirname, '../../node_modules/.bin/ava');
const progressMs = 20_000;
/** Ava prints a failure after it has reported it. */
const printMs = 200;
const reasonsMax = 20;
/** Processes pass it on, also those under test, which must not see ROLLCALL_*. Data directories have it in their names. */
const mark = { name: 'TEST_RUN', value: String(process.pid) };

export async function runAva(args: readonly string[], options: AvaOptions): Promise<AvaRun> {
  const run: AvaRun = { files: new Map(), problems: [], notes: [] };
  const times = join(mkdtempSync(join(tmpdir(), `rollcall-test-${mark.value}-`)), 'times');
  writeFileSync(times, '');
  const { argv, env, warning } = launchOf([process.execPath, ava, '--no-color', ...args]);
  if (warning !== undefined) run.notes.push(warning);
  const child = spawn(argv[0]!, argv.slice(1), {
    stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
    env: { ...options.env, ...env, [mark.name]: mark.value, ROLLCALL_TEST_TIMES: times },
  });
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
    // Only at SIGINT does ava name the tests that have not ended.
    child.kill('SIGINT');
  };
  const interrupt = (): void => {
    run.problems.push('the run was interrupted');
    child.kill('SIGINT');
  };
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  child.on('message', (report: Report) => {
    note(run, report);
    const outcome = run.files.get(report.path);
    if (outcome && (report.kind === 'problem' || report.kind === 'ended')) options.onOutcome(report.path, outcome);
    if (report.kind === 'problem' && options.failsFast) setTimeout(stop, printMs).unref();
  });
  const deadline = options.withinMs === undefined ? undefined : setTimeout(stop, options.withinMs);
  const progress = setInterval(() => console.log(progressOf(run, options.fileCount)), progressMs);
  const closed = new Promise<number | string | null>((resolve) => {
    child.once('close', (code, signal) => resolve(signal ?? code));
  });
  run.notes.push(...(await showFailures(createInterface({ input: child.stdout! }), () => isStopped)));
  const exit = await closed;
  clearInterval(progress);
  clearTimeout(deadline);
  process.off('SIGINT', interrupt).off('SIGTERM', interrupt);

  const outcomes = [...run.files.values()];
  const isWhole = outcomes.length >= (options.fileCount ?? 0) && outcomes.every(({ hasEnded }) => hasEnded);
  if (!isStopped && run.problems.length === 0) {
    if (!isWhole) run.problems.push(`ava ended with ${exit}: not all tests have run`);
    else if (exit !== 0 && outcomes.every(({ problems }) => problems.length === 0))
      run.problems.push(`ava ended with ${exit}, for an error outside any test`);
  }
  for (const [, ms, busyMs, path] of readFileSync(times, 'utf8').matchAll(/^(\d+) (\d+) (.+)$/gm)) {
    const outcome = run.files.get(path!);
    if (outcome?.hasEnded) outcome.duration = { seconds: Number(ms) / 1000, busySeconds: Number(busyMs) / 1000 };
  }
  if (isWhole) run.notes.push(...leftProcesses());
  await removeLeftovers();
  return run;
}

function note({ files, problems }: AvaRun, { path, kind, text }: Report): void {
  if (path === '') return void problems.push(text);
  const outcome = files.get(path) ?? { passed: 0, skips: [], problems: [], hasEnded: false };
  files.set(path, outcome);
  if (kind === 'passed') outcome.passed++;
  else if (kind === 'skipped') outcome.skips.push(text);
  else if (kind === 'problem') outcome.problems.push(text);
  else outcome.hasEnded = true;
}

function progressOf({ files }: AvaRun, fileCount: number | undefined): string {
  const count = (of: (outcome: FileOutcome) => number): number => [...files.values()].reduce((n, it) => n + of(it), 0);
  const done = `${count(({ hasEnded }) => Number(hasEnded))}${fileCount === undefined ? '' : ` of ${fileCount}`}`;
  const tests = `${count(({ passed }) => passed)} tests ok, ${count(({ problems }) => problems.length)} not`;
  return `${Math.round(process.uptime())} s: ${done} files done, ${tests}`;
}

/** Prints ava's report without the tests that pass. Returns the messages of the errors. */
async function showFailures(lines: AsyncIterable<string>, isStopped: () => boolean): Promise<string[]> {
  const reasons: string[] = [];
  let [isHidden, hasFailed, wasBlank] = [false, false, false];
  for await (const line of lines) {
    // Ava's marks: passed, failed, not ended, and skipped. It has others for terminals without Unicode.
    const [, sign] = /^ {2}([✔√✘×◌]|\( \)|- \[skip\]) /.exec(line) ?? [];
    const isPending = /^ {2}(◌|\( \)) |tests? were pending in|Exiting due to SIGINT|Failed to exit/.test(line);
    // What a test has logged follows its result, and is of interest only if it has failed.
    isHidden = sign === undefined ? isHidden && line.startsWith('    ') : '✔√'.includes(sign);
    hasFailed ||= sign === '✘' || sign === '×';
    if (isHidden || ((isPending || (line === '' && wasBlank)) && isStopped()) || (line === '' && !hasFailed)) continue;
    if (line.endsWith('(only in the full run)') || line.includes('Experiments are enabled')) continue;
    if (hasFailed && /^ +message: /.test(line) && reasons.length < reasonsMax) reasons.push(line.slice(0, 300));
    wasBlank = line === '';
    console.log(line);
  }
  return reasons;
}

/** Names each process that has outlived its test file. */
function leftProcesses(): string[] {
  return markedProcesses(mark).flatMap(({ pid, environment }) => {
    const file = environment.find((variable) => variable.startsWith('TEST_FILE='))?.slice('TEST_FILE='.length);
    try {
      const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ').trim();
      return [`left running by ${file ?? 'an unknown file'}: ${command.slice(0, 200)}`];
    } catch {
      // The process has ended since.
      return [];
    }
  });
}

async function removeLeftovers(): Promise<void> {
  // Processes that are ending may still start others.
  for (let round = 0; round < 50 && signalMarked(mark, 'SIGKILL') > 0; round++) await sleep(100);
  const ownIn = (parent: string): string[] =>
    existsSync(parent) ? readdirSync(parent).filter((name) => name.startsWith(`rollcall-test-${mark.value}-`)) : [];
  for (const name of ownIn('/run/netns')) spawnSync('ip', ['netns', 'del', name]);
  for (const parent of [tmpdir(), '/dev/shm']) {
    for (const name of ownIn(parent)) rmSync(join(parent, name), { recursive: true, force: true, maxRetries: 5 });
  }
}
