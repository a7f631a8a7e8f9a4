// Chooses the test files of a run, prints the ten slowest, and ends with the line `N passed, N failed`.
//
//     run.ts                    the quick suite, with short loops and without other products
//     run.ts --full[=SUITE,…]   the suites of test/files.tsv but `machines`, or these, with nothing left out
//     run.ts FILE… [OPTION…]    these files, with ava's options (--match)
//     run.ts --record …         the same, and writes the durations and new files into the table
//
// CI sets these variables:
//
//     ROLLCALL_TEST_COUNTS           a file to which the counts and the failures are appended
//     ROLLCALL_TEST_SKIPS            a file of patterns: a skipped test that matches none fails
//     ROLLCALL_TEST_REPEAT_SECONDS   failed long files run once more, for this long in all
//     ROLLCALL_TEST_STAGE            files that have passed under this name are left out
//     ROLLCALL_TEST_SHARD            only this part of the files runs, such as 2/4
//     ROLLCALL_TEST_RECORD           the durations are written into the table

import { existsSync } from 'node:fs';
import { relative } from 'node:path';
import { type Job, jobOf, jobsOf } from './runner/groups.ts';
import { newRow, withDurations } from './runner/record.ts';
import { conclude, openRows, runJobs, settings, type Verdict } from './runner/run-jobs.ts';
import { checkRows, longestFirst, type Row, readTable, rowsOf, suites, testFiles, writeTable } from './runner/table.ts';

// When `| head` has seen enough, the tests go on: they end the processes that they have started.
process.stdout.on('error', () => {});

const records = process.argv[2] === '--record';
const args = process.argv.slice(records ? 3 : 2);
const full = /^--full(?:=(.+))?$/.exec(args[0] ?? '');
const isQuick = args.length === 0;

/** The name in the table of a test file. */
function fileOf(argument: string): string | undefined {
  const [, name] = /^test\/(.+)\.test\.ts$/.exec(relative('.', argument)) ?? [];
  return name !== undefined && existsSync(`test/${name}.test.ts`) ? name : undefined;
}

function suiteJobs(table: readonly Row[]): Job[] {
  checkRows(table, testFiles());
  const names = isQuick ? ['quick'] : (full![1]?.split(',') ?? suites.filter((name) => name !== 'machines'));
  return jobsOf(openRows(rowsOf(table, names)));
}

function printSlowest({ files }: Verdict): void {
  const durations = [...files].flatMap(([path, { duration }]) => (duration ? [{ path, ...duration }] : []));
  if (durations.length < 2) return;
  console.log('slowest files, with their elapsed and processor time in seconds:');
  for (const { seconds, busySeconds, path } of longestFirst(durations).slice(0, 10))
    console.log(`${seconds.toFixed(1).padStart(6)} ${busySeconds.toFixed(1).padStart(6)} ${path}`);
}

async function run(): Promise<Verdict> {
  const isSuite = isQuick || full !== null;
  const files = isSuite ? [] : [...new Set(args.flatMap((argument) => fileOf(argument) ?? []))];
  const avaArgs = isSuite ? args.slice(1) : args.filter((argument) => fileOf(argument) === undefined);
  const missing = avaArgs.find((argument) => /^[^-*]\S*\.test\.ts$/.test(argument) && !existsSync(argument));
  if (missing !== undefined && !missing.includes('*')) throw new Error(`there is no file ${missing}`);
  if (records && avaArgs.length > 0) throw new Error(`--record takes only test files, not ${avaArgs[0]}`);
  const table = isSuite || files.length > 0 ? readTable() : [];
  const named = files.map((file) => table.find((row) => row.file === file) ?? newRow(file));
  const jobs = longestFirst(isSuite ? suiteJobs(table) : named.map((row) => jobOf(`test/${row.file}.test.ts`, [row])));
  if (isSuite && jobs.length === 0 && (settings.stage || settings.shard)) {
    return { passed: 0, skips: [], failures: [], notes: [], files: new Map() };
  }
  const verdict = await runJobs(jobs, { isQuick, avaArgs });
  printSlowest(verdict);
  if (records || settings.records)
    writeTable(withDurations([...new Set([...table, ...named])], jobs, { ...verdict, isQuick }));
  const isEmpty = verdict.passed + verdict.skips.length + verdict.failures.length === 0;
  return isEmpty ? { ...verdict, failures: ['no test has run'] } : verdict;
}

conclude(await run().catch((error: Error) => ({ passed: 0, skips: [], failures: [error.message], notes: [] })));
