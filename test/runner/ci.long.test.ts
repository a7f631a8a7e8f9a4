// `.ci/run` on a small project: flaky files, resuming, shards, and changes of the checkout.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { root } from '../docs/project-files.ts';
import { execute } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { fails, hangs, lastLines, smallProject } from './small-project.ts';

test.serial('it passes with a flaky file, and names it before its last line', async (t) => {
  const { code, stdout, stderr } = await smallProject(t, { 'cluster/a': [fails] }).ci();
  t.is(code, 0, stdout + stderr);
  t.deepEqual(lastLines(stdout, 3), ['flaky', '  dist/test/cluster/a.test.js (unsteady)', '2 passed, 0 failed']);
});

test.serial('--resume runs what has failed, has not ended or was edited, and a plain run everything', async (t) => {
  const waitsForOthers = `const done = () => readFileSync(new URL('../../../.test-results/passed-packaged_node', runs), 'utf8');
    const failed = () => readFileSync(new URL('../../../.test-results/failed', runs), 'utf8');
    const poll = setInterval(() => {
      try { if (done().split('\\n').length === 3 && failed()) process.kill(process.ppid, 'SIGKILL'), clearInterval(poll); } catch {}
    }, 20);
    ${hangs}`;
  const files = { 'cluster/a': [''], 'cluster/b': [''], 'cluster/c': [fails], 'cluster/d': [waitsForOthers] } as const;
  const { ci, runsOf, write } = smallProject(t, files);
  const runs = () => Object.keys(files).map(runsOf);
  t.is((await ci()).code, 1);
  t.deepEqual(runs(), [1, 1, 1, 1]);

  write('test/cluster/b.test.ts', '// edited');
  const resumed = await ci('--resume');
  t.deepEqual([resumed.code, ...lastLines(resumed.stdout, 1), ...runs()], [0, '6 passed, 0 failed', 1, 2, 2, 2]);
  t.regex(resumed.stdout, /^This run was resumed/m);
  t.deepEqual([(await ci('--resume')).code, ...runs()], [0, 1, 2, 2, 2]);
  t.deepEqual([(await ci()).code, ...runs()], [0, 2, 3, 3, 3]);
});

test.serial('the shards together run each file once', async (t) => {
  const names = ['cluster/a', 'cluster/b', 'cluster/c'];
  const { ci, runsOf } = smallProject(t, Object.fromEntries(names.map((name) => [name, ['']])));
  t.deepEqual(lastLines((await ci('--shard', '1/2')).stdout, 1), ['4 passed, 0 failed']);
  t.deepEqual(lastLines((await ci('--shard', '2/2')).stdout, 1), ['2 passed, 0 failed']);
  for (const wrong of [['--shard', '3/2'], ['--shard'], ['--resum']]) t.is((await ci(...wrong)).code, 2);
  t.deepEqual(names.map(runsOf), [1, 1, 1]);
});

test.serial('it fails if a test has changed the checkout, also in a file that git ignores', async (t) => {
  const writes =
    "for (const name of ['new.log', '.gitignore']) appendFileSync(new URL('../../../' + name, runs), '*.log');";
  const { code, stdout } = await smallProject(t, { 'cluster/a': [writes] }).ci();
  t.is(code, 1);
  t.deepEqual(lastLines(stdout, 3).sort(), [
    '2 passed, 1 failed',
    'failed: the run has changed ./.gitignore',
    'failed: the run has changed ./new.log',
  ]);
});

withTools('actionlint')('actionlint accepts the workflow, whose shards are numbered from 1', async (t) => {
  const path = join(root, '.github/workflows/ci.yml');
  t.deepEqual(await execute('actionlint', [path]), { code: 0, stdout: '', stderr: '' });
  const shards: number[] = JSON.parse(/shard: (\[.*\])/.exec(readFileSync(path, 'utf8'))![1]!);
  t.deepEqual(
    shards,
    [...shards.keys()].map((index) => index + 1),
  );
});
