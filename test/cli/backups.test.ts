import { spawnSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import test from 'ava';
import { freePorts } from '../harness/free-ports.ts';
import { cleanEnvironment, memoryDirectory, rollcallBin } from '../harness/rollcall.ts';
import { startCoreNode } from './core-node.ts';
import { runToEnd } from './verb-run.ts';

test('snapshots come from an endpoint that answers, go to standard output, and the newest whole ones stay', async (t) => {
  const endpoint = await startCoreNode(t);
  const directory = memoryDirectory(t);
  const args = [rollcallBin, '--endpoints', endpoint, 'snapshot', 'save', '-'];
  const { stdout: whole } = spawnSync(process.execPath, args, { env: cleanEnvironment() });
  const ofYear = (year: number): string => `rollcall-${year}0101T000000.000Z.db`;
  const damaged = Buffer.concat([Buffer.of(1), whole.subarray(1)]);
  const files = { [ofYear(2001)]: whole, [ofYear(2002)]: whole, [ofYear(2003)]: damaged, 'other.db': whole };
  for (const [name, bytes] of Object.entries(files)) writeFileSync(join(directory, name), bytes);
  const [closed] = await freePorts(1);
  const save = (endpoints: string) =>
    runToEnd(['--endpoints', endpoints, '--command-timeout=10s', 'snapshot', 'save', '--keep=2', directory]);

  const saved = await save(`127.0.0.1:${closed},${endpoint}`);

  t.is(saved.exitCode, 0, saved.stderr);
  const path = /^Snapshot saved at (.*)$/m.exec(saved.stdout)![1]!;
  t.deepEqual(readdirSync(directory).sort(), ['other.db', ofYear(2002), ofYear(2003), basename(path)]);
  t.regex(saved.stderr, /2003.* is damaged/);
});

test('the backup of a cluster that has lost its data removes no backup of the one before', async (t) => {
  const [[before, empty], directory] = [await Promise.all([startCoreNode(t), startCoreNode(t)]), memoryDirectory(t)];
  const run = (endpoint, ...args) => runToEnd(['--endpoints', endpoint, '--command-timeout=20s', ...args]);
  await run(before, 'put', 'order', '4711');
  await run(before, 'snapshot', 'save', '--keep=1', directory);

  const { stderr } = await run(empty, 'snapshot', 'save', '--keep=1', directory);

  t.is(readdirSync(directory).length, 2);
  t.regex(stderr, /stays, because it has a later revision/);
});

test('a directory without --keep is refused before any member is asked', async (t) => {
  const directory = memoryDirectory(t);
  const [closed] = await freePorts(1);

  const saved = await runToEnd([
    `--endpoints=127.0.0.1:${closed}`,
    '--command-timeout=3s',
    'snapshot',
    'save',
    directory,
  ]);

  t.not(saved.exitCode, 0);
  t.is(saved.stderr, `Error: ${directory} is a directory: name a file, or add --keep N\n`);
});
