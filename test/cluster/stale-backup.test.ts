// A member without a leader may lack acknowledged writes, so its backup must not pass for a good one.

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { runToEnd } from '../cli/verb-run.ts';
import { TestCluster } from '../harness/cluster.ts';
import { memoryDirectory } from '../harness/rollcall.ts';

test('without a leader, a backup needs --stale, and then replaces no good one', async (t) => {
  t.timeout(120_000);
  const cluster = await TestCluster.start(t, 2);
  const [member, other] = cluster.members;
  const [directory, noted] = [memoryDirectory(t), join(member.directory, 'member', 'last-backup')];
  const save = (...flags) =>
    runToEnd(['--endpoints', member.endpoint, 'snapshot', 'save', '--keep=1', directory, ...flags]);
  t.is((await save('--command-timeout=20s')).exitCode, 0);
  const good = readdirSync(directory);
  rmSync(noted);
  await other.process.end('SIGKILL');

  const refused = await save();

  t.not(refused.exitCode, 0);
  t.regex(refused.stderr, /cannot confirm with a leader that it has all writes .*add --stale/);
  t.deepEqual(readdirSync(directory), good);

  t.is((await save('--stale')).exitCode, 0);
  const [stale, ...others] = readdirSync(directory).filter((name) => !good.includes(name));
  t.regex(stale, /\.stale\.db$/);
  t.deepEqual([others, readdirSync(directory).length, existsSync(noted)], [[], 2, false]);

  await cluster.startMember(other);
  t.is((await save('--command-timeout=20s', '--keep=2')).exitCode, 0);
  t.is(readdirSync(directory).length, 3, 'the stale one does not count');
});
