// Runs test files, and decides which of them count as failed. It repeats a failed file of the long
// suites where that is asked for, and tells results.ts about each file as soon as it has ended.

import { appendFileSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { downloadFor } from './downloads.ts';
import { type Job, pathWith } from './groups.ts';
import { hasPassedIn, notePassed, noteResult } from './results.ts';
import { type AvaOptions, type FileOutcome, runAva } from './run-ava.ts';
import { isShort, type Row, shardOf } from './table.ts';

export interface RunOptions extends Pick<AvaOptions, 'withinMs' | 'failsFast'> {
  /** Short loops, and no other products. */
  readonly isQuick?: boolean;
  /** Further arguments of ava. With any but `--concurrency=N`, a file may run only in part. */
  readonly avaArgs?: readonly string[];
}

export interface Verdict {
  readonly passed: number;
  readonly skips: readonly string[];
  readonly failures: readonly string[];
  readonly notes: readonly string[];
  /** The outcome of each job that has begun, by its path. */
  readonly files: ReadonlyMap<string, FileOutcome>;
}

/** More failed files than these are no chance. */
const repeatsMax = 3;

/** Takes a variable out of the environment, because some tests start the runner themselves. */
function take(name: string): string | undefined {
  const value = process.env[`ROLLCALL_TEST_${name}`];
  delete process.env[`ROLLCALL_TEST_${name}`];
  return value || undefined;
}

/** run.ts describes these variables. */
export const settings = { stage: take('STAGE'), shard: take('SHARD'), records: take('RECORD') !== undefined };
const [countsFile, skipsFile, repeatSeconds] = [take('COUNTS'), take('SKIPS'), take('REPEAT_SECONDS')];

const expectedSkips = skipsFile
  ? readFileSync(skipsFile, 'utf8')
      .match(/^[^#\n].*/gm)!
      .map((it) => new RegExp(it))
  : [/./];
const isExpected = (skip: string): boolean => expectedSkips.some((pattern) => pattern.test(skip));

function failuresOf({ problems, skips }: FileOutcome): string[] {
  return [...problems, ...skips.filter((title) => !isExpected(title)).map((title) => `unexpected skip: ${title}`)];
}

/** The rows of this shard that have not passed in this stage. */
export function openRows(all: readonly Row[]): Row[] {
  const own = settings.shard ? shardOf(all, settings.shard) : all;
  const hasPassed = settings.stage ? hasPassedIn(settings.stage) : () => false;
  const open = all.filter((row) => own.includes(row) && !hasPassed(row.file));
  if (open.length < own.length) console.log(`${own.length - open.length} files have passed before, and are left out`);
  return open;
}

/** Starts the jobs in this order. */
export async function runJobs(jobs: readonly Job[], options: RunOptions = {}): Promise<Verdict> {
  const { avaArgs = [], isQuick = false } = options;
  const isWhole = avaArgs.every((argument) => argument.startsWith('--concurrency='));
  const env: NodeJS.ProcessEnv = { ...process.env, ROLLCALL_TEST_GROUPS: avaArgs.length === 0 ? '1' : '' };
  if (isQuick) env.ROLLCALL_TEST_QUICK = '1';
  // Otherwise each process strips the types of its several hundred modules again.
  env.NODE_COMPILE_CACHE ??= resolve('dist/compile-cache');
  const onOutcome = (path: string, outcome: FileOutcome): void => {
    const hasFailed = failuresOf(outcome).length > 0;
    if (!hasFailed && !isWhole) return;
    for (const { file, suites } of jobs.find((job) => job.path === path)?.rows ?? []) {
      // A test that was skipped may be the one that failed last time.
      const lacksProgram = !settings.stage && outcome.skips.some((title) => /\((not installed|needs)\b/.test(title));
      const isPartial = lacksProgram || (isQuick && suites.includes('rest'));
      if (hasFailed || !isPartial) noteResult(file, hasFailed);
      if (!hasFailed && settings.stage) notePassed(settings.stage, file);
    }
  };
  const begunMs = performance.now();
  const unprepared = await downloadFor(isQuick ? [] : jobs.flatMap(({ rows }) => rows.map(({ file }) => file)));
  const withinMs = options.withinMs && Math.max(1, options.withinMs - (performance.now() - begunMs));
  const paths = jobs.map(({ path }) => path);
  const fileCount = isWhole ? jobs.length : undefined;
  const { files, problems, notes } = await runAva([...avaArgs, ...paths], {
    ...options,
    env,
    fileCount,
    onOutcome,
    withinMs,
  });
  problems.push(...unprepared);
  if (repeatSeconds && problems.length === 0) notes.push(...(await repeatFailed(jobs, files, { env, onOutcome })));
  const outcomes = [...files.values()];
  const named = (path: string, failure: string): string => {
    const job = jobs.find((each) => each.path === path);
    return `${(job && pathWith(job, failure)) ?? path}: ${failure}`;
  };
  return {
    passed: outcomes.reduce((sum, { passed }) => sum + passed, 0),
    skips: outcomes.flatMap(({ skips }) => skips.filter(isExpected)),
    failures: [...[...files].flatMap(([path, it]) => failuresOf(it).map((text) => named(path, text))), ...problems],
    notes,
    files,
  };
}

/**
 * Runs each failed file once more, alone, unless the run fails in any case. An outcome without a failure
 * replaces the first one. Returns the lines for the summary.
 */
async function repeatFailed(
  jobs: readonly Job[],
  files: Map<string, FileOutcome>,
  options: AvaOptions,
): Promise<string[]> {
  const failing = [...files].filter(([, outcome]) => failuresOf(outcome).length > 0);
  const mayRepeat = ([path, { skips }]: [string, FileOutcome]): boolean =>
    skips.every(isExpected) && jobs.some((job) => job.path === path && !job.rows.some(isShort));
  const inShort = (texts: readonly string[]): string => texts.join('; ').slice(0, 300);
  const notes: string[] = [];
  let refusal: string | undefined;
  if (failing.length > repeatsMax) refusal = `more than ${repeatsMax} files have failed`;
  else if (!failing.every(mayRepeat)) refusal = 'the run fails in any case';
  const endSeconds = process.uptime() + Number(repeatSeconds);
  for (const [path, first] of failing.filter(mayRepeat)) {
    const withinMs = (endSeconds - process.uptime()) * 1000;
    if (!(withinMs > 0)) refusal ??= 'no time is left';
    if (refusal !== undefined) {
      notes.push(`not repeated, because ${refusal}: ${path}`);
      continue;
    }
    console.log(`running ${path} once more, alone`);
    const run = await runAva([path], { ...options, withinMs });
    const second = run.files.get(path);
    const again = [...run.problems, ...(second?.hasEnded ? failuresOf(second) : ['it did not end in time'])];
    if (again.length === 0) {
      files.set(path, second!);
      notes.push(`flaky: ${path} (${inShort(first.problems)})`);
    } else {
      notes.push(`failed again: ${path} (${inShort(again)})`);
      refusal = 'the run fails in any case';
    }
  }
  return notes;
}

/** Ends the output with the failures and notes again, because what CI keeps of a long output may begin after them. */
export function conclude({ failures, notes, passed, skips }: Omit<Verdict, 'files'>): void {
  const summary = [...failures.map((failure) => `failed: ${failure}`), ...new Set(notes)].flatMap((it) =>
    it.split('\n'),
  );
  if (countsFile) {
    appendFileSync(
      countsFile,
      `${[`${passed} ${failures.length}`, ...summary.map((line) => `0 0 ${line}`)].join('\n')}\n`,
    );
  }
  const counts = `${passed} passed, ${failures.length} failed${skips.length > 0 ? `, ${skips.length} skipped` : ''}`;
  console.log([...summary, counts].join('\n'));
  process.exitCode = failures.length > 0 ? 1 : 0;
}
