// Which failed files `test/run.mjs` and `.ci/run` run once more, and how the run ends then. Each test
// makes a small project with real ava files.

import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { execute, temporaryDirectory } from './harness/rollcall.ts';

const repository = join(import.meta.dirname, '..', '..');
const repeats = { ROLLCALL_TEST_REPEAT_SECONDS: '600' };
const fails = 't.fail();';
const hangs = 'setInterval(() => {}, 1_000); await new Promise(() => {});';

/** The code that a file's second test runs the first time, and the second time. */
type Attempts = readonly [first: string, second?: string];

/** Files are named by their path below `test`, which decides their suite. */
function project(t: ExecutionContext, files: Readonly<Record<string, Attempts>>, timeout = '2m') {
  const directory = temporaryDirectory(t);
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text, { mode: 0o755 });
  };
  write('package.json', readFileSync(join(repository, 'package.json'), 'utf8'));
  symlinkSync(join(repository, 'node_modules'), join(directory, 'node_modules'));
  write(
    'ava.config.mjs',
    `import { fileResults } from '${pathToFileURL(join(repository, 'test/file-results.mjs'))}';
    export default { files: ['dist/**/*.test.js'], workerThreads: false, cache: false, timeout: '${timeout}', ...fileResults };`,
  );
  for (const [name, [first, second = '']] of Object.entries(files)) {
    write(`test/${name}.test.ts`, '');
    write(
      `dist/test/${name}.test.js`,
      `import { appendFileSync, readFileSync } from 'node:fs';
      import test from 'ava';
      const runs = new URL(import.meta.url + '.runs');
      appendFileSync(runs, 'x');
      test.serial('steady', (t) => t.pass());
      test.serial('unsteady', async (t) => {
        t.pass();
        if (readFileSync(runs).length === 1) { ${first} } else { ${second} }
      });`,
    );
  }
  // The runner ends leftover processes with the product's code.
  symlinkSync(join(import.meta.dirname, '..', 'common'), join(directory, 'dist', 'common'));
  const inside = (command: readonly string[], env: Record<string, string>) =>
    execute('sh', ['-c', 'cd "$0" && exec "$@"', directory, ...command], { env, timeoutMs: 200_000 });
  return {
    directory,
    write,
    inside,
    run: (env: Record<string, string> = repeats) =>
      inside([process.execPath, join(repository, 'test/run.mjs'), '--full'], env),
    runsOf(name: string): number {
      const runs = join(directory, `dist/test/${name}.test.js.runs`);
      return existsSync(runs) ? readFileSync(runs).length : 0;
    },
  };
}

const lastLines = (text: string, count: number): string[] => text.trimEnd().split('\n').slice(-count);

for (const [problem, code] of Object.entries({
  unsteady: fails,
  'an unhandled rejection': "Promise.reject(new Error('lost'));",
  'an uncaught exception': `setImmediate(() => { throw new Error('lost'); }); ${hangs}`,
  'its process ended with SIGKILL': `process.kill(process.pid, 'SIGKILL'); ${hangs}`,
  'a call of process.exit()': 'process.exit(0);',
})) {
  test.serial(`a long file that fails once is repeated alone, and listed as flaky: ${problem}`, async (t) => {
    const { run, runsOf } = project(t, { 'cluster/a': [code], 'cluster/b': [''] });
    const { code: exitCode, stdout } = await run();
    t.is(exitCode, 0, stdout);
    const [flaky, counts] = lastLines(stdout, 2);
    t.true(flaky!.startsWith(`flaky: dist/test/cluster/a.test.js (${problem}`), stdout);
    t.is(counts, '4 passed, 0 failed');
    t.deepEqual([runsOf('cluster/a'), runsOf('cluster/b')], [2, 1]);
  });
}

for (const [what, code] of Object.entries({
  'waits for ever': hangs,
  'never exits': 'setInterval(() => {}, 1_000);',
  'computes for ever and ignores SIGTERM': "process.on('SIGTERM', () => {}); for (;;);",
})) {
  test(`a long file that ${what} is ended and repeated`, async (t) => {
    const { code: exitCode, stdout } = await project(t, { 'cluster/a': [code] }, '20s').run();
    t.is(exitCode, 0, stdout);
    t.deepEqual(lastLines(stdout, 2), ['flaky: dist/test/cluster/a.test.js (a timeout)', '2 passed, 0 failed']);
  });
}

test.serial('a file that fails twice fails the run', async (t) => {
  const { run, runsOf } = project(t, { 'cluster/a': [fails, fails] });
  const { code, stdout } = await run();
  t.is(code, 1);
  t.regex(stdout, /^failed: dist\/test\/cluster\/a.test.js: unsteady\nfailed again: .*\n1 passed, 1 failed\n$/m);
  t.is(runsOf('cluster/a'), 2);
});

test.serial('nothing is repeated unless it is asked for', async (t) => {
  const { run, runsOf } = project(t, { 'cluster/a': [fails] });
  t.is((await run({})).code, 1);
  t.is(runsOf('cluster/a'), 1);
});

test.serial('a file of the main suite is not repeated, and fails the run', async (t) => {
  const { run, runsOf } = project(t, { 'dns/a': [fails], 'cluster/b': [fails] });
  t.is((await run()).code, 1);
  t.deepEqual(['dns/a', 'cluster/b'].map(runsOf), [1, 1]);
});

test.serial('an unexpected skip fails the run, also beside a file that would pass the second time', async (t) => {
  const { run, write } = project(t, { 'cluster/a': [fails], 'cluster/b': [''] });
  write('dist/test/cluster/b.test.js', "import test from 'ava'; test.skip('b (not installed: etcd)', () => {});");
  const { code, stdout } = await run({ ...repeats, ROLLCALL_TEST_SKIPS: join(repository, '.ci/expected-skips') });
  t.is(code, 1);
  t.regex(stdout, /^failed: unexpected skip: /m);
});

for (const signal of ['SIGKILL', 'SIGINT']) {
  test.serial(`a failure that belongs to no file fails the run: ava gets ${signal}`, async (t) => {
    const { run, runsOf } = project(t, { 'cluster/a': [`process.kill(process.ppid, '${signal}'); ${hangs}`] });
    t.is((await run()).code, 1);
    t.is(runsOf('cluster/a'), 1);
  });
}

test.serial('four failed files are too many to repeat', async (t) => {
  const names = ['cluster/a', 'cluster/b', 'cluster/c', 'cluster/d'];
  const { run, runsOf } = project(t, Object.fromEntries(names.map((name) => [name, [fails]])));
  const { code, stdout } = await run();
  t.is(code, 1);
  t.regex(stdout, /^not repeated, because more than 3 files have failed: /m);
  t.deepEqual(names.map(runsOf), [1, 1, 1, 1]);
});

test.serial('no repeat begins after the time for repeats', async (t) => {
  const { run, runsOf } = project(t, { 'cluster/a': [fails] });
  const { code, stdout } = await run({ ROLLCALL_TEST_REPEAT_SECONDS: '0' });
  t.is(code, 1);
  t.regex(stdout, /^not repeated, because no time is left: /m);
  t.is(runsOf('cluster/a'), 1);
});

test('a repeat that outlasts the time for repeats is ended, and fails the run', async (t) => {
  const { run } = project(t, { 'cluster/a': [fails, hangs] }, '10m');
  const { code, stdout } = await run({ ROLLCALL_TEST_REPEAT_SECONDS: '20' });
  t.is(code, 1, stdout);
  t.notRegex(stdout, /^flaky/m);
});

test.serial('.ci/run passes with a flaky file, and names it before its last line', async (t) => {
  const { directory, inside, write } = project(t, { 'cluster/a': [fails] });
  for (const path of ['.ci', 'deploy/package/parts.json', 'test/run.mjs', 'test/groups.mjs'])
    cpSync(join(repository, path), join(directory, path), { recursive: true });
  // The stage asks npx for its version of Node.js.
  write('programs/npx', `#!/bin/sh\necho '${process.execPath}'\n`);
  const env = { PATH: `${join(directory, 'programs')}:${process.env.PATH}` };
  const { code, stdout, stderr } = await inside(['.ci/run', 'packaged_node'], env);
  t.is(code, 0, stdout + stderr);
  t.deepEqual(lastLines(stdout, 3), ['flaky', '  dist/test/cluster/a.test.js (unsteady)', '2 passed, 0 failed']);
});
