// Which failed files `test/run.ts` runs once more, and how the run ends then.

import { join } from 'node:path';
import test from 'ava';
import { root } from '../docs/project-files.ts';
import { fails, hangs, lastLines, smallProject } from './small-project.ts';

const repeats = { ROLLCALL_TEST_REPEAT_SECONDS: '600' };

for (const [problem, code] of Object.entries({
  unsteady: fails,
  'an unhandled rejection': "Promise.reject(new Error('lost'));",
  'an uncaught exception': `setImmediate(() => { throw new Error('lost'); }); ${hangs}`,
  'its process ended with SIGKILL': `process.kill(process.pid, 'SIGKILL'); ${hangs}`,
  'a call of process.exit()': 'process.exit(0);',
})) {
  test.serial(`a long file that fails once is repeated alone, and listed as flaky: ${problem}`, async (t) => {
    const { run, runsOf } = smallProject(t, { 'cluster/a': [code], 'cluster/b': [''] });
    const { code: exitCode, stdout } = await run(repeats);
    t.is(exitCode, 0, stdout);
    const [flaky, counts] = lastLines(stdout, 2);
    t.true(flaky!.startsWith(`flaky: test/cluster/a.test.ts (${problem}`), stdout);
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
    const { code: exitCode, stdout } = await smallProject(t, { 'cluster/a': [code] }, '20s').run(repeats);
    t.is(exitCode, 0, stdout);
    t.deepEqual(lastLines(stdout, 2), ['flaky: test/cluster/a.test.ts (a timeout)', '2 passed, 0 failed']);
  });
}

test.serial('a file that fails twice fails the run', async (t) => {
  const { run, runsOf } = smallProject(t, { 'cluster/a': [fails, fails] });
  const { code, stdout } = await run(repeats);
  t.is(code, 1);
  t.regex(stdout, /^failed: test\/cluster\/a.test.ts: unsteady\nfailed again: .*\n1 passed, 1 failed\n$/m);
  t.is(runsOf('cluster/a'), 2);
});

test.serial('nothing is repeated unless it is asked for', async (t) => {
  const { run, runsOf } = smallProject(t, { 'cluster/a': [fails] });
  t.is((await run()).code, 1);
  t.is(runsOf('cluster/a'), 1);
});

test.serial('a short file is not repeated, and fails the run', async (t) => {
  const { run, runsOf } = smallProject(t, { 'dns/a': [fails], 'cluster/b': [fails] });
  t.is((await run(repeats)).code, 1);
  t.deepEqual(['dns/a', 'cluster/b'].map(runsOf), [1, 1]);
});

test.serial('an unexpected skip fails the run, also beside a file that would pass the second time', async (t) => {
  const { run, write } = smallProject(t, { 'cluster/a': [fails], 'cluster/b': [''] });
  write('test/cluster/b.test.ts', "import test from 'ava'; test.skip('b (not installed: etcd)', () => {});");
  const { code, stdout } = await run({ ...repeats, ROLLCALL_TEST_SKIPS: join(root, '.ci/expected-skips') });
  t.is(code, 1);
  t.regex(stdout, /^failed: \S+: unexpected skip: /m);
});

for (const signal of ['SIGKILL', 'SIGINT']) {
  test.serial(`a failure that belongs to no file fails the run: ava gets ${signal}`, async (t) => {
    const { run, runsOf } = smallProject(t, { 'cluster/a': [`process.kill(process.ppid, '${signal}'); ${hangs}`] });
    t.is((await run(repeats)).code, 1);
    t.is(runsOf('cluster/a'), 1);
  });
}

test.serial('four failed files are too many to repeat', async (t) => {
  const names = ['cluster/a', 'cluster/b', 'cluster/c', 'cluster/d'];
  const { run, runsOf } = smallProject(t, Object.fromEntries(names.map((name) => [name, [fails]])));
  const { code, stdout } = await run(repeats);
  t.is(code, 1);
  t.regex(stdout, /^not repeated, because more than 3 files have failed: /m);
  t.deepEqual(names.map(runsOf), [1, 1, 1, 1]);
});

test.serial('no repeat begins after the time for repeats', async (t) => {
  const { run, runsOf } = smallProject(t, { 'cluster/a': [fails] });
  const { code, stdout } = await run({ ROLLCALL_TEST_REPEAT_SECONDS: '0' });
  t.is(code, 1);
  t.regex(stdout, /^not repeated, because no time is left: /m);
  t.is(runsOf('cluster/a'), 1);
});

test('a repeat that outlasts the time for repeats is ended, and fails the run', async (t) => {
  const { run } = smallProject(t, { 'cluster/a': [fails, hangs] }, '10m');
  const { code, stdout } = await run({ ROLLCALL_TEST_REPEAT_SECONDS: '20' });
  t.is(code, 1, stdout);
  t.notRegex(stdout, /^flaky/m);
});
