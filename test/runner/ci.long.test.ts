// `.ci/run` on a small project: flaky files, resuming, shards, and changes of the checkout.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { root } from '../docs/project-files.ts';
import { execute } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { fails, hangs, lastLines, smallProject } from './small-project.ts';

test.serial('it passes with a flaky file, and names it before its last line', async (t) => {
  const { code, stdout, stderr } = await smallProject(t, { 'cluster/gate': [fails] }).ci('suites');
  t.is(code, 0, stdout + stderr);
  t.deepEqual(lastLines(stdout, 3), ['flaky', '  test/cluster/gate.test.ts (unsteady)', '2 passed, 0 failed']);
});

withTools('git').serial(
  'the gate runs its fixed files, and those that concern the changes since the last full run',
  async (t) => {
    const names = ['cluster/gate', 'cluster/a'];
    const { ci, commit, runsOf, write } = smallProject(t, Object.fromEntries(names.map((name) => [name, ['']])));
    const gate = async () => [...lastLines((await ci('suites', 'changes')).stdout, 1), ...names.map(runsOf)];
    write('.ci/last-full-run', await commit('server/node.ts'));
    await commit('README.md');
    t.deepEqual(await gate(), ['2 passed, 0 failed', 1, 0]);
    await commit('server/node.ts');
    await commit('README.md');
    t.deepEqual(await gate(), ['4 passed, 0 failed', 2, 1]);

    write('test/cluster/a.test.ts', "import test from 'ava'; test('a', (t) => t.fail());");
    t.deepEqual(await gate(), ['2 passed, 1 failed', 3, 1]);
  },
);

test.serial('a full run has a new seed, which it prints, and keeps when it is resumed', async (t) => {
  const prints = "console.error('seed', process.env.ROLLCALL_TEST_SEED);";
  const { edit, full } = smallProject(t, { 'cluster/a': [prints, prints] });
  const seedOf = async (...args: string[]) => {
    const { stderr, stdout } = await full(...args);
    const [, seed] = /^seed (\d+)$/m.exec(stdout + stderr)!;
    t.true(stdout.includes(`ROLLCALL_TEST_SEED=${seed} repeats`));
    return seed;
  };
  const first = await seedOf();
  edit('cluster/a');
  t.is(await seedOf('--resume'), first);
  t.not(await seedOf(), first);
});

test.serial('--resume runs what has failed, has not ended or was edited, and a plain run everything', async (t) => {
  const waitsForOthers = `const done = () => readFileSync(new URL('../.test-results/passed-suites', runs), 'utf8');
    const failed = () => readFileSync(new URL('../.test-results/failed', runs), 'utf8');
    const poll = setInterval(() => {
      try { if (done().split('\\n').length === 3 && failed()) process.kill(process.ppid, 'SIGKILL'), clearInterval(poll); } catch {}
    }, 20);
    ${hangs}`;
  const files = { 'cluster/a': [''], 'cluster/b': [''], 'cluster/c': [fails], 'cluster/d': [waitsForOthers] } as const;
  const { edit, full: ci, runsOf } = smallProject(t, files);
  const runs = () => Object.keys(files).map(runsOf);
  t.is((await ci()).code, 1);
  t.deepEqual(runs(), [1, 1, 1, 1]);

  edit('cluster/b');
  const resumed = await ci('--resume');
  t.deepEqual([resumed.code, ...lastLines(resumed.stdout, 1), ...runs()], [0, '6 passed, 0 failed', 1, 2, 2, 2]);
  t.regex(resumed.stdout, /^This run was resumed/m);
  t.deepEqual([(await ci('--resume')).code, ...runs()], [0, 1, 2, 2, 2]);
  t.deepEqual([(await ci()).code, ...runs()], [0, 2, 3, 3, 3]);
});

test.serial('the shards together run each file once', async (t) => {
  const names = ['cluster/a', 'cluster/b', 'cluster/c'];
  const { full: ci, runsOf } = smallProject(t, Object.fromEntries(names.map((name) => [name, ['']])));
  t.deepEqual(lastLines((await ci('--shard', '1/2')).stdout, 1), ['4 passed, 0 failed']);
  t.deepEqual(lastLines((await ci('--shard', '2/2')).stdout, 1), ['2 passed, 0 failed']);
  for (const wrong of [['--shard', '3/2'], ['--shard'], ['--resum'], ['changes']]) t.is((await ci(...wrong)).code, 2);
  t.deepEqual(names.map(runsOf), [1, 1, 1]);
});

test.serial('it fails if a test has changed the checkout, also in a file that git ignores', async (t) => {
  const writes = "for (const name of ['new.log', '.gitignore']) appendFileSync(new URL('../' + name, runs), '*.log');";
  const { code, stdout } = await smallProject(t, { 'cluster/a': [writes] }).full();
  t.is(code, 1);
  t.deepEqual(lastLines(stdout, 3).sort(), [
    '2 passed, 1 failed',
    'failed: the run has changed ./.gitignore',
    'failed: the run has changed ./new.log',
  ]);
});

withTools('actionlint')('actionlint accepts the workflows, whose shards are numbered from 1', async (t) => {
  const workflows = ['full', 'ci', 'release'].map((name) => join(root, `.github/workflows/${name}.yml`));
  t.deepEqual(await execute('actionlint', workflows), { code: 0, stdout: '', stderr: '' });
  const shards: number[] = JSON.parse(/shard: (\[.*\])/.exec(readFileSync(workflows[0]!, 'utf8'))![1]!);
  t.deepEqual(
    shards,
    [...shards.keys()].map((index) => index + 1),
  );
});
