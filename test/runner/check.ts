// `npm run check`: the best answer that ten minutes can give. It runs the linter, the type checker, the
// main suite, what failed last time, and then the long files that matter most for the change. It stops
// at the first failure, and names what it has left out.

import { spawnSync } from 'node:child_process';
import { homedir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { changeOf, projectImporters } from './changed-files.ts';
import { jobOf, jobsOf } from './groups.ts';
import { fitting, ranked } from './relevance.ts';
import { lastFailures } from './results.ts';
import { countsOf, runJobs, summaryOf, tests, type Verdict } from './run-jobs.ts';
import { checkRows, longestFirst, type Row, readTable, rowsOf, testFiles } from './table.ts';

const usage = `usage: npm run check -- [--since COMMIT] [--minutes N] [--plan]
  --since    what the changed files are compared with (default: where the branch has left main)
  --minutes  the time for everything; the main suite always runs to its end (default: 10)
  --plan     runs nothing, and names the long files that would probably run`;

/** For the build before this process, and for ending the tests that still run. */
const reserveSeconds = 30;
const verifySeconds = 15;
/** This many files of the main suite start first, because they are the likeliest to fail. */
const likelyMax = 20;
/** Where `.ci/run` installs the programs that Debian lacks. */
const installed = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'rollcall/conda/bin');

function readOptions(): { since?: string; minutes: number; plan?: boolean } {
  const options = {
    since: { type: 'string' },
    minutes: { type: 'string', default: '10' },
    plan: { type: 'boolean' },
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
    console.log('"node test/run.mjs test/FILE.test.ts" runs one, and .ci/run all.');
}

/** Adds the verdict of each stage to `verdicts`, until one fails. */
async function check(verdicts: Verdict[]): Promise<void> {
  const { minutes, plan, since } = readOptions();
  const table = readTable();
  checkRows(table, testFiles());
  const change = changeOf(since);
  const candidates = rowsOf(table, ['long', 'packages', 'rest']);
  const failed = lastFailures();
  const again = candidates.filter(({ file }) => failed.includes(file));
  const importers = projectImporters();
  const wanted = [...new Set([...again, ...ranked(candidates, change.files, importers)])];
  const unconcerned = candidates.filter((row) => !wanted.includes(row));
  console.log(`${change.files.size} files have changed since ${change.base}`);
  if (plan) {
    const mainSeconds = jobOf('', rowsOf(table, ['main'])).busySeconds / 2;
    const chosen = fitting(wanted, minutes * 60 - reserveSeconds - verifySeconds - mainSeconds);
    printFiles('would run after the main suite', chosen);
    return printLeftOut(
      wanted.filter((row) => !chosen.includes(row)),
      unconcerned,
    );
  }

  process.env.PATH = `${installed}${delimiter}${process.env.PATH}`;
  announce('format, lint and types');
  if (spawnSync('npm run --silent verify', { shell: true, stdio: 'inherit' }).status !== 0) {
    throw new Error('npm run verify; "npm run fix" corrects the format');
  }

  announce('the main suite');
  const main = longestFirst(jobsOf(tests, rowsOf(table, ['main'])));
  const likely = ranked(rowsOf(table, ['main']), change.files, importers).slice(0, likelyMax);
  const first = [...failed, ...likely.map(({ file }) => file)].flatMap((name) =>
    main.filter(({ rows }) => rows.some(({ file }) => file === name)),
  );
  verdicts.push(await runJobs([...new Set([...first, ...main])], { isQuick: true, failsFast: true }));
  if (verdicts[0]!.failures.length > 0) return console.log('left out: the rest of the main suite, and all long files');

  let open = wanted;
  // Files that are skipped, or quicker than the table says, leave time for another round.
  while (verdicts.at(-1)!.failures.length === 0) {
    const seconds = minutes * 60 - reserveSeconds - process.uptime();
    const jobs = fitting(open, seconds).map((row) => jobOf(`${tests}/${row.file}.test.js`, [row]));
    if (jobs.length === 0) break;
    announce(`${jobs.length} of ${open.length} long files`);
    const verdict = await runJobs(jobs, { failsFast: true, withinMs: seconds * 1000 });
    verdicts.push(verdict);
    for (const { file, seconds: usual } of open) {
      const outcome = verdict.files.get(`${tests}/${file}.test.js`);
      if (outcome?.hasEnded === false && verdict.failures.length === 0)
        console.log(`still running when the time was over, so without an answer: ${file} (usually ${usual} s)`);
    }
    open = open.filter(({ file }) => {
      const outcome = verdict.files.get(`${tests}/${file}.test.js`);
      return !outcome || (!outcome.hasEnded && outcome.problems.length === 0);
    });
  }
  announce('the end');
  printLeftOut(open, unconcerned);
}

const verdicts: Verdict[] = [];
await check(verdicts).catch((error: Error) => {
  verdicts.push({ passed: 0, skips: [], failures: [error.message], notes: [], files: new Map() });
});
const total = {
  passed: verdicts.reduce((sum, { passed }) => sum + passed, 0),
  skips: verdicts.flatMap(({ skips }) => skips),
  failures: verdicts.flatMap(({ failures }) => failures),
  notes: verdicts.flatMap(({ notes }) => notes),
};
if (verdicts.length > 0) console.log([...summaryOf(total), countsOf(total)].join('\n'));
process.exitCode = total.failures.length > 0 ? 1 : 0;
