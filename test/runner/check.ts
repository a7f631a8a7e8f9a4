// `npm run check`: the best answer that ten minutes can give. It runs the linter, the type checker, what
// failed last time, the files that matter most for the change, and then the rest of the quick suite. It
// stops at the first failure, and names what it has left out. `.ci/run` ends with the same choice.

import { spawnSync } from 'node:child_process';
import { delimiter, dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { cacheDirectory } from '../harness/download-cache.ts';
import { changeOf, projectImporters } from './changed-files.ts';
import { type Job, jobsOf } from './groups.ts';
import { fitting, ranked } from './relevance.ts';
import { lastFailures } from './results.ts';
import { conclude, openRows, runJobs, type Verdict } from './run-jobs.ts';
import { checkRows, type Row, readTable, rowsOf, testFiles } from './table.ts';
import { gateNames } from './tiers.ts';

const usage = `usage: npm run check -- [--since COMMIT] [--minutes N] [--plan] [--beyond-gate]
  --since        what the changed files are compared with (default: where the branch has left main)
  --minutes      the time for everything (default: 10)
  --plan         runs nothing, and names the files that would probably run
  --beyond-gate  leaves out the linter and the files that .ci/run always runs, and goes on after a failure`;

/** For the build before this process, and for ending the tests that still run. */
const reserveSeconds = 30;
const verifySeconds = 30;
/** Where `.ci/run` installs the programs that Debian lacks. */
const installed = ['consul', 'conda/bin'].map((name) => join(cacheDirectory, name));

function readOptions(): { since?: string; minutes: number; plan?: boolean; help?: boolean; 'beyond-gate'?: boolean } {
  const options = {
    since: { type: 'string' },
    minutes: { type: 'string', default: '10' },
    help: { type: 'boolean' },
    plan: { type: 'boolean' },
    'beyond-gate': { type: 'boolean' },
  } as const;
  try {
    const { values } = parseArgs({ options });
    if (!(Number(values.minutes) > 0)) throw new Error('--minutes needs a positive number');
    return { ...values, minutes: Number(values.minutes) };
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${usage}`);
  }
}

function announce(stage: string): void {
  console.log(`== ${stage} (at ${Math.round(process.uptime())} s)`);
}

function printFiles(title: string, rows: readonly Row[]): void {
  if (rows.length === 0) return;
  const names = rows.map(({ file }) => file).join(' ');
  console.log(`${title}:\n${names.replace(/(.{1,116})(?: |$)/g, '  $1\n').trimEnd()}`);
}

/** Names the files that concern the change one by one, and counts the others by directory. */
function printLeftOut(wanted: readonly Row[], others: readonly Row[]): void {
  const failed = lastFailures();
  printFiles(
    'left out, although they failed last time',
    wanted.filter(({ file }) => failed.includes(file)),
  );
  printFiles(
    'left out, the most important first',
    wanted.filter(({ file }) => !failed.includes(file)),
  );
  const folders = others.map(({ file }) => (dirname(file) === '.' ? file : `${file.split('/', 1)[0]}/`));
  const counts = [...new Set(folders)].map((name) => `${name} ${folders.filter((each) => each === name).length}`);
  if (counts.length > 0) console.log(`left out, because they do not concern the change: ${counts.join(', ')}`);
  if (wanted.length + others.length > 0)
    console.log('"node test/run.ts test/FILE.test.ts" runs one, and ".ci/run --full" all.');
}

/** A group starts at the place of its most important file. */
function jobsInOrder(rows: readonly Row[]): Job[] {
  const placeOf = (job: Job): number => Math.min(...job.rows.map((row) => rows.indexOf(row)));
  const byName = rows.toSorted((one, other) => (one.file < other.file ? -1 : 1));
  return jobsOf(byName).sort((one, other) => placeOf(one) - placeOf(other));
}

/** Runs as many of the files as fit, and adds the verdicts. Resolves with the files that have no result. */
async function runUntil(endSeconds: number, wanted: readonly Row[], failsFast: boolean): Promise<readonly Row[]> {
  let open = wanted;
  // Files that are skipped, or quicker than the table says, leave time for another round.
  while (verdicts.every(({ failures }) => failures.length === 0)) {
    const seconds = endSeconds - process.uptime();
    const chosen = fitting(open, seconds);
    if (chosen.length === 0) break;
    announce(`${chosen.length} of ${open.length} files`);
    const jobs = jobsInOrder(chosen);
    const verdict = await runJobs(jobs, { failsFast, withinMs: seconds * 1000 });
    verdicts.push(verdict);
    for (const { path, rows, seconds: usual } of jobs) {
      const outcome = verdict.files.get(path);
      if (outcome?.hasEnded || outcome?.problems.length) open = open.filter((row) => !rows.includes(row));
      else if (outcome && verdict.failures.length === 0) {
        const names = rows.map(({ file }) => file).join(' ');
        console.log(
          `still running when the time was over, so without an answer: ${names} (usually ${Math.round(usual)} s)`,
        );
      }
    }
  }
  return open;
}

async function check(): Promise<void> {
  const { 'beyond-gate': isBeyondGate = false, help, minutes, plan, since } = readOptions();
  if (help) return console.log(usage);
  const table = readTable();
  checkRows(table, testFiles());
  const change = changeOf(since);
  const inGate = rowsOf(table, gateNames);
  const candidates = isBeyondGate
    ? openRows(rowsOf(table, ['long']).filter((row) => !inGate.includes(row)))
    : rowsOf(table, ['quick', 'main', 'long']);
  const failed = lastFailures();
  const again = candidates.filter(({ file }) => failed.includes(file));
  const concerned = [...new Set([...again, ...ranked(candidates, change.files, projectImporters())])];
  const wanted = [...new Set([...concerned, ...rowsOf(candidates, ['quick'])])];
  const endSeconds = minutes * 60 - reserveSeconds;
  const printRest = (open: readonly Row[]): void =>
    printLeftOut(
      concerned.filter((row) => open.includes(row)),
      candidates.filter((row) => !concerned.includes(row) && (open.includes(row) || !wanted.includes(row))),
    );
  console.log(`${change.files.size} files have changed since ${change.base}`);
  if (plan) {
    const chosen = fitting(wanted, endSeconds - (isBeyondGate ? 0 : verifySeconds));
    printFiles('would run', chosen);
    return printRest(wanted.filter((row) => !chosen.includes(row)));
  }

  process.env.PATH = [...installed, process.env.PATH].join(delimiter);
  if (!isBeyondGate) {
    announce('format, lint and types');
    if (spawnSync('npm run --silent verify', { shell: true, stdio: 'inherit' }).status !== 0) {
      throw new Error('npm run verify; "npm run fix" corrects the format');
    }
  }
  const open = await runUntil(endSeconds, wanted, !isBeyondGate);
  announce('the end');
  printRest(open);
}

const verdicts: Verdict[] = [];
await check().catch((error: Error) => {
  verdicts.push({ passed: 0, skips: [], failures: [error.message], notes: [], files: new Map() });
});
if (verdicts.length > 0) {
  conclude({
    passed: verdicts.reduce((sum, { passed }) => sum + passed, 0),
    skips: verdicts.flatMap(({ skips }) => skips),
    failures: verdicts.flatMap(({ failures }) => failures),
    notes: verdicts.flatMap(({ notes }) => notes),
  });
}
