// Runs ava, shows its progress, prints the ten slowest files, and ends with the line `N passed, N failed`.
//
//     run.mjs                   the main suite, with short loops and without other products
//     run.mjs --full[=SUITE,…]  all suites of groups.mjs, or these, with nothing left out
//     run.mjs ARGUMENT…         ava's arguments (files, --match), with nothing left out
//
// ROLLCALL_TEST_COUNTS names a file to which the counts and the failures are appended. ROLLCALL_TEST_SKIPS names a
// file of patterns: a skipped test that matches none counts as failed. What an interrupted run has
// left is removed: processes and data directories.
//
// With ROLLCALL_TEST_REPEAT_SECONDS, a failed file of the long suites is run once more, alone. If it passes then, it
// is listed as flaky and does not count as failed. Repeats end that many seconds after the start of the run.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { filesOf, grouped, selections, suiteOf, suites } from './groups.mjs';

const progressMs = 20_000;
/** More failed files than these are no chance. */
const repeatsMax = 3;
const ava = join(import.meta.dirname, '../node_modules/.bin/ava');
const {
  ROLLCALL_TEST_COUNTS: countsFile,
  ROLLCALL_TEST_SKIPS: skipsFile,
  ROLLCALL_TEST_REPEAT_SECONDS: repeatSeconds,
  ...env
} = process.env;
const linesOf = (path) => readFileSync(path, 'utf8').match(/^[^#\n].*/gm) ?? [];
const expectedSkips = skipsFile ? linesOf(skipsFile).map((line) => new RegExp(line)) : [/./];

const scratch = mkdtempSync(join(tmpdir(), 'rollcall-run-'));
process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));
// Each test file appends `ELAPSED-MS PROCESSOR-MS FILE` when its process ends.
const times = join(scratch, 'times');
writeFileSync(times, '');
// Written by file-results.mjs.
const results = join(scratch, 'results');
const dist = env.ROLLCALL_DIST ?? 'dist';
const tests = `${dist}/test`;
// Processes pass it on, also those under test, which must not see ROLLCALL_*. Data directories have
// it in their names.
const run = String(process.pid);

let fileCount;
let given = process.argv.slice(2);
const full = /^--full(?:=(.+))?$/.exec(given[0] ?? '');
if (given.length === 0) {
  env.ROLLCALL_TEST_QUICK = '1';
  // These tests download nothing, and Node 20 would read the file at each of their many starts.
  delete env.NODE_EXTRA_CA_CERTS;
}
if (given.length === 0 || full !== null) {
  const names = full === null ? ['main'] : (full[1]?.split(',') ?? Object.keys(suites));
  const known = Object.keys({ ...suites, ...selections });
  if (!names.every((name) => known.includes(name))) throw new Error(`the suites are ${known.join(', ')}`);
  env.ROLLCALL_TEST_GROUPS = '1';
  const files = grouped(tests, filesOf(tests, names)).map((file) => `${tests}/${file}`);
  fileCount = files.length;
  given = [...given.slice(1), ...files];
}

let child;
let isInterrupted = false;
for (const signal of ['SIGINT', 'SIGTERM'])
  process.on(signal, () => {
    isInterrupted = true;
    // Only at SIGINT does ava name the tests that have not ended.
    child?.kill('SIGINT');
  });

// When `| head` has seen enough, the tests go on: they end the processes that they have started.
process.stdout.on('error', () => {});

const first = await runAva(given, { fileCount });
const { passed, failed, notes } = await repeatFailed(first);
const { skipped, unexpectedSkips } = first;
failed.push(...unexpectedSkips);
if (passed + skipped + failed.length === 0) failed.push('no test has run');
// Repeated at the end: what CI keeps of a long output may begin after the failures.
const summary = [...failed.map((name) => `failed: ${name}`), ...first.reasons, ...notes];
if (countsFile)
  appendFileSync(countsFile, `${passed} ${failed.length}\n${summary.map((line) => `0 0 ${line}\n`).join('')}`);
const slowest = linesOf(times)
  .map((line) => line.split(' '))
  .sort(([one], [other]) => other - one)
  .slice(0, 10);
if (slowest.length > 1) {
  console.log('slowest files, with their elapsed and processor time in seconds:');
  const seconds = (ms) => (ms / 1000).toFixed(1).padStart(6);
  for (const [ms, busyMs, file] of slowest) console.log(`${seconds(ms)} ${seconds(busyMs)} ${file}`);
}
for (const line of summary) console.log(line);
console.log(`${passed} passed, ${failed.length} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`);
process.exitCode = failed.length > 0 ? 1 : 0;

/** Runs ava once. `files` has the result of each file, if every failure belongs to one. */
async function runAva(args, { fileCount, withinMs }) {
  rmSync(results, { force: true });
  child = spawn(process.execPath, [ava, '--no-color', ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { ...env, TEST_RUN: run, ROLLCALL_TEST_TIMES: times, ROLLCALL_TEST_RESULTS: repeatSeconds ? results : '' },
  });
  const exit = once(child, 'exit');
  const deadline = withinMs === undefined ? undefined : setTimeout(() => child.kill('SIGINT'), withinMs);
  let passed = 0;
  let skipped = 0;
  const [failed, unexpectedSkips, reasons] = [[], [], []];
  const progress = setInterval(() => {
    const files = `${linesOf(times).length}${fileCount === undefined ? '' : ` of ${fileCount}`} files`;
    console.log(`${Math.round(process.uptime())} s: ${files} done, ${passed} tests ok, ${failed.length} not`);
  }, progressMs);
  // What a test has logged follows its result, and is of interest only if it has failed.
  let hasPassed = false;
  for await (const line of createInterface({ input: child.stdout })) {
    // Ava's marks: passed, skipped, failed, and not ended. It has others for terminals without Unicode.
    const [, mark = '', title] = /^ {2}([✔√✘×◌]|\( \)|- \[skip\]) (?:\[fail\]: )?(.*)/.exec(line) ?? [];
    hasPassed = mark === '' ? hasPassed && line.startsWith('    ') : mark === '✔' || mark === '√';
    if (hasPassed) passed += Number(mark !== '');
    else if (mark === '- [skip]') {
      if (expectedSkips.some((pattern) => pattern.test(title))) skipped++;
      else unexpectedSkips.push(`unexpected skip: ${title}`);
      if (!title.endsWith('(only in the full run)')) console.log(line);
    } else if (!line.includes('Experiments are enabled')) {
      if (mark !== '') failed.push(title);
      else if (failed.length > 0 && /^ +message: /.test(line) && reasons.length < 20) reasons.push(line.slice(0, 300));
      if (line !== '' || failed.length > 0) console.log(line);
    }
  }
  const [code, signal] = await exit;
  clearInterval(progress);
  clearTimeout(deadline);
  await removeLeftovers();
  if (signal !== null) failed.push(`ava was ended by ${signal}: not all tests have run`);
  if (code !== 0 && failed.length === 0) failed.push('an error outside any test, such as an unhandled rejection');
  const files = signal === null && existsSync(results) ? JSON.parse(readFileSync(results, 'utf8')) : undefined;
  return { passed, skipped, failed, unexpectedSkips, reasons, files };
}

/** Runs each failed file once more, alone, unless the run fails in any case. Returns the final counts. */
async function repeatFailed({ passed, failed, unexpectedSkips, files = {} }) {
  const failing = Object.keys(files).filter((file) => files[file].problems.length > 0);
  if (failing.length === 0) return { passed, failed, notes: [] };
  const outcome = { passed, failed: [], notes: [] };
  const mayRepeat = (file) => suiteOf(relative(tests, file)) !== 'main' && !file.startsWith(`${tests}/groups/`);
  let refusal;
  if (failing.length > repeatsMax) refusal = `more than ${repeatsMax} files have failed`;
  else if (unexpectedSkips.length > 0 || !failing.every(mayRepeat)) refusal = 'the run fails in any case';
  for (const file of failing) {
    const problems = files[file].problems.map((problem) => `${file}: ${problem}`);
    const withinMs = (Number(repeatSeconds) - process.uptime()) * 1000;
    if (isInterrupted || !(withinMs > 0)) refusal ??= 'no time is left';
    if (refusal !== undefined) {
      outcome.failed.push(...problems);
      if (mayRepeat(file)) outcome.notes.push(`not repeated, because ${refusal}: ${file}`);
      continue;
    }
    console.log(`running ${file} once more, alone`);
    const second = await runAva([file], { withinMs });
    const again = [...second.failed, ...second.unexpectedSkips];
    if (again.length === 0) {
      outcome.passed += second.passed - files[file].passed;
      outcome.notes.push(`flaky: ${file} (${files[file].problems.join('; ').slice(0, 300)})`);
    } else {
      outcome.failed.push(...problems);
      outcome.notes.push(`failed again: ${file} (${again.join('; ').slice(0, 300)})`);
      refusal = 'the run fails in any case';
    }
  }
  return outcome;
}

/** Tests that end by themselves leave nothing. */
async function removeLeftovers() {
  const { signalMarked } = await import(pathToFileURL(resolve(dist, 'common/host/marked-processes.js')).href);
  let ended = 0;
  // Processes that are ending may still start others.
  for (let round = 0; round < 50; round++) {
    const found = signalMarked({ name: 'TEST_RUN', value: run }, 'SIGKILL');
    if (found === 0) break;
    ended += found;
    await new Promise((done) => setTimeout(done, 100));
  }
  if (ended > 0) console.log(`ended ${ended} processes that the tests had left`);
  for (const parent of [tmpdir(), '/dev/shm']) {
    if (!existsSync(parent)) continue;
    const left = readdirSync(parent).filter((name) => name.startsWith(`rollcall-test-${run}-`));
    for (const name of left) rmSync(join(parent, name), { recursive: true, force: true });
  }
}
