// `npm run check` on a small project: its order, its first failure, its deadline, and what it names.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { withTools } from '../harness/tools.ts';
import { type Attempts, fails, hangs, lastLines, smallProject } from './small-project.ts';

const test = withTools('git').serial;

/** Its last commit has changed only a page. */
async function committed(t: ExecutionContext, files: Record<string, Attempts>) {
  const project = smallProject(t, files);
  await project.commit('server/node.ts');
  await project.commit('README.md');
  return project;
}

test('long files run if the change concerns them, whether it is committed or not', async (t) => {
  const { check, commit, inside, runsOf, write } = await committed(t, { 'dns/a': [''], 'cluster/a': [''] });
  const plan = async (...args: string[]) => (await check('--plan', ...args)).stdout.includes('cluster/a');
  const unconcerned = await check();
  t.deepEqual([unconcerned.code, runsOf('dns/a'), runsOf('cluster/a')], [0, 1, 0]);
  t.regex(unconcerned.stdout, /^left out, because they do not concern the change: cluster\/ 1$/m);

  write('server/new.ts', '');
  t.deepEqual([...lastLines((await check()).stdout, 1), runsOf('cluster/a')], ['4 passed, 0 failed', 1]);
  await commit('server/new.ts');
  t.true(await plan(), 'the last commit');
  await commit('README.md');
  t.deepEqual([await plan(), await plan('--since=HEAD~2')], [false, true]);
  await inside(['git', 'checkout', '-qb', 'feature']);
  await commit('server/node.ts');
  await commit('README.md');
  t.true(await plan(), 'the whole branch');
  for (const wrong of ['--since=nowhere', '--minutes=soon', '--fast']) t.is((await check(wrong)).code, 1);
});

test('a file that has failed runs until it passes, whatever has changed', async (t) => {
  const { check, run, runsOf } = await committed(t, { 'dns/a': [''], 'cluster/a': [fails], 'cluster/b': [''] });
  t.is((await run()).code, 1);
  for (const _ of [1, 2]) t.deepEqual([(await check()).code, runsOf('cluster/a'), runsOf('cluster/b')], [0, 2, 1]);
});

test('the first failure ends the check', async (t) => {
  const { check, directory, runsOf, write } = await committed(t, { 'dns/a': [fails], 'cluster/b': [hangs] });
  const manifest = readFileSync(join(directory, 'package.json'), 'utf8');
  write('server/node.ts', '');
  write('package.json', manifest.replace('"verify":"true"', '"verify":"false"'));
  t.deepEqual([(await check()).code, runsOf('dns/a')], [1, 0]);

  write('package.json', manifest);
  const { code, stdout } = await check();
  t.deepEqual([code, ...stdout.match(/^failed: .*/gm)!], [1, 'failed: test/dns/a.test.ts: unsteady']);
  t.regex(stdout, /^left out, the most important first:\n {2}cluster\/b$/m);
});

test('when the time is short, a long file that concerns the change displaces a quick one that does not', async (t) => {
  const { check, write } = await committed(t, { 'dns/a': [''], 'cluster/a': [''] });
  write('test/files.tsv', 'file\ncluster/a\tlong\t50\t50\t-\tserver\ndns/a\tquick\t50\t50\t-\tdns');
  write('server/node.ts', '');
  t.regex((await check('--plan', '--minutes=2')).stdout, /^would run:\n {2}cluster\/a$/m);
  t.regex((await check('--plan')).stdout, /^would run:\n {2}cluster\/a dns\/a$/m);
});

test('a file that takes longer than the table says is ended in time, and named', async (t) => {
  const { check, write } = await committed(t, { 'dns/a': [''], 'cluster/a': [hangs, hangs] });
  write('server/node.ts', '');
  let { code, stdout } = await check('--minutes=0.75');
  // On a busy machine, the time can be over before the file has begun.
  if (!stdout.includes('still running')) ({ code, stdout } = await check('--minutes=2'));
  t.is(code, 0, stdout);
  t.regex(stdout, /^still running when the time was over, .*: cluster\/a /m);
  t.regex(stdout, /^left out, the most important first:\n {2}cluster\/a$/m);
});
