// Core nodes that join: replacing a dead one, and what must never replace or found anything.

import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { runToEnd } from '../../cli/verb-run.ts';
import { eventually } from '../../harness/eventually.ts';
import { coreNode, foundCluster, hostNode, type Machine, steadyLoad } from '../../harness/joined-cluster.ts';
import { execute, memoryDirectory, rollcallBin } from '../../harness/rollcall.ts';

async function voters(core: Machine): Promise<string[]> {
  return [...(await core.run('member', 'list')).matchAll(/started, ([\w-]+), .*, https:..(\S+), false/g)]
    .map(([, name, at]) => `${name} ${at}`)
    .sort();
}

test.serial('a successor replaces a dead core node, but not one that answers', async (t) => {
  t.timeout(180_000);
  const [first, second, third] = (await foundCluster(t, 3)) as [Machine, Machine, Machine];
  const token = await first.token('--core');
  const before = await voters(first);
  t.is(before.length, 3);
  const host = await (await hostNode(t, 'host-4')).start(token);
  await eventually('the host knows all members', () => host.file('client.env').includes(third.endpoint));
  const successor = await coreNode(t, 'core-3');
  t.regex(await successor.refusal(token), /the name "core-3" is taken by a member that still answers/);
  t.deepEqual(await voters(first), before);

  await third.process.end('SIGKILL');
  // This join is killed as soon as the cluster has changed.
  successor.spawn(token);
  await eventually('the learner', () => /replaces=core-3/.test(first.process.output() + second.process.output()));
  await successor.process.end('SIGKILL');
  // The next is killed when it has a log, but no state yet: the others are stopped.
  successor.spawn(token);
  await successor.logs(/joined as a learner/);
  for (const core of [first, second]) core.process.kill('SIGSTOP');
  await successor.logs(/peer/).finally(async () => {
    await successor.process.end('SIGKILL');
    for (const core of [first, second]) core.process.kill('SIGCONT');
  });
  await eventually('a leader', () => first.run('put', 'a', 'b'));
  const load = steadyLoad(t, first);
  await successor.start(token);
  t.deepEqual(await voters(first), [
    `core-1 ${first.endpoint}`,
    `core-2 ${second.endpoint}`,
    `core-3 ${successor.endpoint}`,
  ]);
  t.deepEqual((await load.stop()).failures, []);
  await eventually('the host knows the successor', () => host.file('client.env').includes(successor.endpoint));
  t.false(host.file('client.env').includes(third.endpoint));
  t.deepEqual(await third.spawn(token).ended, { code: 0, signal: null });
  t.regex(third.process.output(), /permanently removed/);

  // The founder loses its keys.
  await first.process.end('SIGKILL');
  t.regex(await first.refusal('--init', '--name=core-2'), /has joined as "core-1"/);
  rmSync(join(first.directory, 'tls'), { recursive: true });
  t.regex(await first.refusal('--init', '--replace-ca'), /lacks its key. Replace --init by --join/);
  t.regex(await first.refusal(token, '--name=core-2'), /"core-2" is taken by a member that still answers/);
  await first.start(token);

  // The founder loses its disk, and its settings still say --init.
  await first.process.end('SIGKILL');
  for (const name of readdirSync(first.directory)) rmSync(join(first.directory, name), { recursive: true });
  t.regex(await first.refusal('--init'), /no second cluster is founded/);
  t.deepEqual(readdirSync(first.directory), []);
  await first.start(await eventually('a leader', () => second.token('--core')));
  t.is((await voters(first)).length, 3);
});

test.serial('the core node and the host of one machine take one use of a token', async (t) => {
  t.timeout(120_000);
  const [first] = await foundCluster(t, 1);
  const token = await first.token('--core', '--uses=1');
  await Promise.all([(await coreNode(t, 'core-2')).start(token), (await hostNode(t, 'core-2')).start(token)]);
  for (const third of [await coreNode(t, 'core-3'), await hostNode(t, 'core-3')])
    t.regex(await third.refusal(token), /is used up/);
  const { stderr } = await execute(process.execPath, [rollcallBin, 'host', token, `--data-dir=${first.directory}`]);
  t.regex(stderr, /belongs to a core node; choose another directory/);
});

test.serial('secrets that were prepared let machines start in any order, and commands find the node', async (t) => {
  t.timeout(120_000);
  const [first, second, host] = [await coreNode(t, 'core-1'), await coreNode(t, 'core-2'), await hostNode(t, 'host-4')];
  const secrets = memoryDirectory(t);
  t.is((await runToEnd(['join-token', 'prepare', `--dir=${secrets}`, first.endpoint, second.endpoint])).exitCode, 0);
  await Promise.all([
    second.start(`--join-file=${secrets}/core.token`),
    host.start(`--join-file=${secrets}/host.token`),
    first.start('--init', `--init-dir=${secrets}`),
  ]);
  await host.register('web');
  await second.hasInstances('web/host-4');
  const env = Object.fromEntries(
    first
      .file('admin.env')
      .trim()
      .split('\n')
      .map((line) => line.split('=')),
  );
  t.regex((await execute(process.execPath, [rollcallBin, 'auth', 'status'], { env })).stdout, /Status: true/);
});

test.serial(
  'a cluster is rebuilt from a backup; its hosts need nothing with the old CA, and a token without it',
  async (t) => {
    t.timeout(180_000);
    const [core] = await foundCluster(t, 1);
    const host = await (await hostNode(t, 'host-4')).start(await core.token());
    const saved = memoryDirectory(t);
    await core.run('put', 'kept', 'yes');
    await core.run('snapshot', 'save', `${saved}/backup.db`);
    await execute('cp', [`${core.directory}/tls/ca.pem`, `${core.directory}/tls/ca-key.pem`, saved]);
    const restoreBackup = async (): Promise<void> => {
      await core.process.end('SIGKILL');
      rmSync(core.directory, { recursive: true });
      const peer = core.args.find((arg) => arg.startsWith('--initial-advertise-peer-urls='))!;
      const place = [
        `--data-dir=${core.directory}`,
        '--name=core-1',
        peer,
        `--initial-cluster=core-1=${peer.split('=')[1]}`,
      ];
      const restore = [
        'snapshot',
        'restore',
        `${saved}/backup.db`,
        ...place,
        '--bump-revision=1000000',
        '--mark-compacted',
      ];
      t.is((await execute(process.execPath, [rollcallBin, ...restore, '--endpoints=127.0.0.1:1'])).code, 0);
    };
    await restoreBackup();
    const other = memoryDirectory(t);
    await runToEnd(['join-token', 'prepare', `--dir=${other}`, core.endpoint]);
    t.regex(await core.refusal('--init'), /lacks its key.*--init-dir.*--replace-ca/);
    t.regex(await core.refusal('--init', `--init-dir=${other}`), /has another CA than this one/);
    await core.start('--init', `--init-dir=${saved}`);
    t.is(await core.run('get', 'kept'), 'kept\nyes\n');
    await host.register('web');
    await core.hasInstances('web/host-4');
    await restoreBackup();
    await core.start('--init', '--replace-ca');
    await core.logs(/need a new token/);
    t.is(await core.run('get', 'kept'), 'kept\nyes\n');
    await host.process.end('SIGTERM');
    await host.start(await core.token());
    await core.hasInstances('web/host-4');
  },
);
