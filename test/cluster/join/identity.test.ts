// A host is its key: another token, a copy, a theft, and the end of an ephemeral host, with real processes.

import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { PutRequest } from '../../../common/wire/api/generated/messages.ts';
import { runToEnd } from '../../cli/verb-run.ts';
import { eventually } from '../../harness/eventually.ts';
import { call, foundCluster, hostNode, Machine } from '../../harness/joined-cluster.ts';

test.serial('a host has the rights of its last valid token, and what an operator has granted', async (t) => {
  t.timeout(180_000);
  const [core] = await foundCluster(t, 1);
  const host = await (await hostNode(t, 'host-4')).start(await core.token('--kv'));
  await core.run('auth', 'setup', '--agent=host-4', '--services=db');
  for (const name of ['web', 'db', 'mail']) await host.register(name);
  await core.hasInstances('db/host-4', 'mail/host-4', 'web/host-4');

  await host.process.end('SIGTERM');
  await host.start(await core.token('--services=web'));
  await core.hasInstances('db/host-4', 'web/host-4');
  t.notRegex(await core.run('role', 'get', 'rollcall-agent-host-4'), /services\/mail|rollcall-kv/);

  await host.process.end('SIGTERM');
  await host.start(await core.token('--ttl=1ms'));
  await host.logs(/the join token has no effect, and this host keeps its rights: the token \w+ has expired/);
  await core.hasInstances('db/host-4', 'web/host-4');
});

test.serial(
  'a host drains only itself, also with an older role, and its drains follow a renaming but no copy',
  async (t) => {
    t.timeout(180_000);
    const [core] = await foundCluster(t, 1);
    const token = await core.token();
    const [host] = await Promise.all(['gold', 'other'].map(async (name) => (await hostNode(t, name)).start(token)));
    const asHost = (...argv: string[]) => runToEnd([...host!.flags('client.env'), ...argv]);
    const marks = async () =>
      (await core.run('get', '--prefix', '--keys-only', '/rollcall/registry/drained'))
        .match(/(?<=drained).*?(?=~|$)/gm)
        ?.join() ?? '';
    await core.run('role', 'revoke-permission', 'rollcall-agent-gold', '/rollcall/registry/drained-nodes/gold');
    t.is((await asHost('node', 'drain', 'gold')).exitCode, 1);
    await core.process.end('SIGTERM');
    await core.start();
    await eventually('the permission', async () =>
      /drained-nodes/.test(await core.run('role', 'get', 'rollcall-agent-gold')),
    );

    await host!.register('web');
    await core.hasInstances('web/gold');
    await core.run('service', 'drain', 'web', 'web');
    t.like(await asHost('node', 'drain', 'gold'), { exitCode: 0 });
    t.regex((await asHost('node', 'drain', 'other')).stderr, /permission denied/);
    await host!.process.end('SIGINT');

    const copy = await hostNode(t, 'silver');
    cpSync(host!.directory, copy.directory, { recursive: true });
    await copy.start(token);
    await core.hasInstances('web/silver');
    t.is(await marks(), '-nodes/gold,/web/gold');

    await host!.start(token, '--node=renamed');
    await core.hasInstances('web/renamed', 'web/silver');
    await eventually('the drains have moved', async () => (await marks()) === '-nodes/renamed,/web/renamed');
    t.regex((await asHost('node', 'drain', 'renamed', '--undo')).stderr, /web\/web was drained by itself/);
    t.is(await marks(), '/web/renamed');
  },
);

test.serial('an image works for every copy with a token, and its original keeps its name', async (t) => {
  t.timeout(180_000);
  const [core] = await foundCluster(t, 1);
  const token = await core.token();
  const original = await (await hostNode(t, 'gold')).start(token);
  await original.register('web');
  await core.hasInstances('web/gold');
  await original.process.end('SIGINT');
  const copyAs = async (name: string, ...flags: string[]) => {
    const copy = await hostNode(t, name);
    cpSync(original.directory, copy.directory, { recursive: true });
    return copy.start(...flags);
  };
  const copies = await Promise.all([copyAs('a', token), copyAs('b', token)]);
  const tokenless = await copyAs('c');
  await core.hasInstances('web/a', 'web/b', 'web/c');
  await original.start();
  await core.hasInstances('web/a', 'web/b', 'web/gold');
  await tokenless.logs(/if it is a copy of that machine, it needs a valid token/);
  t.is(new Set([original, ...copies].map((host) => host.file('tls/key.pem'))).size, 3);
  t.regex(await (await hostNode(t, 'GOLD')).refusal(token), /is taken by a host that is registered as "gold"/);
});

test.serial('a stolen host is removed under any name, with all that it has written, and stops asking', async (t) => {
  t.timeout(180_000);
  const [core] = await foundCluster(t, 1);
  const host = await (await hostNode(t, 'host-4')).start(await core.token('--uses=1'));
  await host.register('web');
  await host.process.end('SIGINT');
  await host.start('--node=spare');
  await core.hasInstances('web/spare');
  await host
    .client([core.endpoint])
    .put(PutRequest.create({ key: Buffer.from('/rollcall/services/web/spare~false~1') }), call());
  await eventually('the history', async () => /it was renamed to spare/.test(await core.run('service', 'history')));

  await t.throwsAsync(core.run('node', 'forget', 'host-4'), { message: /spare, which was host-4, is running/ });
  t.is(await core.run('node', 'forget', 'host-4', '--force'), 'forgot spare, which was host-4\n');
  t.is(await core.run('get', '--prefix', '/rollcall/services/'), '');
  await host.logs(/does not ask again until it is restarted/);
  await eventually('the reason', async () => /was removed from the cluster/.test(await host.readiness()));
  t.notRegex((await core.run('user', 'list')) + (await core.run('role', 'list')), /spare|host-4/);

  const stolenKey = host.file('tls/key.pem');
  await host.process.end('SIGKILL');
  await host.start(await core.token());
  await core.hasInstances('web/host-4');
  t.not(host.file('tls/key.pem'), stolenKey);
});

test.serial('a full cluster still removes a host, and renews the others', async (t) => {
  t.timeout(180_000);
  const [core] = await foundCluster(t, 1, '--quota-backend-bytes=300000');
  const token = await core.token();
  const [stolen, kept] = await Promise.all(
    ['host-4', 'host-5'].map(async (name) => (await hostNode(t, name)).start(token)),
  );
  for (const host of [stolen!, kept!]) await host.register('web');
  await core.run('put', '/rollcall/services/db/host-4~false~1', '127.0.0.1:80');
  await core.hasInstances('db/host-4', 'web/host-4', 'web/host-5');
  // The alarm ends by itself if much room is left, so the last values are small.
  const sizes = [120_000, 120_000];
  let count = 0;
  await eventually('the alarm', () =>
    core.run('put', `filler/${count}`, 'x'.repeat(sizes[count++] ?? 10_000)).then(
      () => false,
      () => true,
    ),
  );
  t.regex(await core.run('alarm', 'list'), /NOSPACE/);

  t.is(await core.run('node', 'forget', 'host-4', '--force'), 'forgot host-4\n');
  await core.hasInstances('web/host-5');
  await stolen!.logs(/was removed from the cluster/);
  const [certificate, state] = [kept!.file('tls/cert.pem'), JSON.parse(kept!.file('tls/machine.json'))];
  await kept!.process.end('SIGTERM');
  writeFileSync(`${kept!.directory}/tls/machine.json`, JSON.stringify({ ...state, dueMs: 0 }));
  await kept!.start();
  await eventually('a new certificate', () => kept!.file('tls/cert.pem') !== certificate);
});

test.serial('ephemeral hosts leave only their reports of use, and one that was cut off comes back', async (t) => {
  t.timeout(180_000);
  const [core] = await foundCluster(t, 1);
  const token = await core.token('--ephemeral', '--forget-after=10s');
  const [leaving, failing, frozen] = await Promise.all(
    ['auto-1', 'auto-2', 'auto-3'].map(async (name) => (await hostNode(t, name)).start(token, '--lease-ttl=3s')),
  );
  const traces = async () =>
    [
      (await core.run('get', '--prefix', '--keys-only', '/')).replace(/^\/rollcall\/usage\/callers\/.*/gm, ''),
      await core.run('user', 'list'),
      await core.run('role', 'list'),
      await core.run('node', 'list'),
    ].join();
  for (const host of [leaving!, failing!, frozen!]) await host.register('web');
  await core.hasInstances('web/auto-1', 'web/auto-2', 'web/auto-3');

  const reader = await (await hostNode(t, 'reader')).start(token, '--agent=false');

  await leaving!.process.end('SIGINT');
  t.notRegex(await core.run('user', 'list'), /auto-1/);
  await failing!.process.end('SIGKILL');
  frozen!.process.kill('SIGSTOP');
  await eventually('no trace', async () => !/auto-/.test(await traces())).finally(() =>
    frozen!.process.kill('SIGCONT'),
  );
  await core.hasInstances('web/auto-3');
  t.notRegex(reader.process.output() + core.process.output(), /permission denied|removed.* node=reader/);

  await core.run('node', 'forget', 'auto-3', '--force');
  await frozen!.logs(/does not ask again/);
  t.regex(await core.run('join-token', 'list'), /FORGET-AFTER\n.* 10s\n/);
});

test.serial('a copy that has booted under the name of its original takes nothing from it', async (t) => {
  t.timeout(180_000);
  const [core] = await foundCluster(t, 1);
  const original = await (await hostNode(t, 'gold')).start(await core.token('--uses=1'));
  await original.register('web');
  await core.hasInstances('web/gold');
  const { pid } = original.process.child;
  const second = new Machine(t, original.directory, '', ['host', '--node=other']);
  t.regex(await second.refusal(), /is in use by the process \d+/);
  const copy = await hostNode(t, 'gold');
  cpSync(original.directory, copy.directory, { recursive: true });
  const doctor = async () => (await runToEnd([...core.flags(), 'doctor'])).stdout;
  const reset = () => runToEnd(['node', 'reset', `--data-dir=${copy.directory}`]);

  await copy.start('--advertise=127.0.0.2');
  await eventually('the advice', async () =>
    /2 agents use the node name gold.*\n.*rollcall node reset/.test(await doctor()),
  );
  t.regex((await reset()).stderr, /the process \d+ uses .*; stop it first/);
  await copy.process.end('SIGTERM');
  await (await copy.start('--advertise=127.0.0.2', await core.token('--services=mail'))).logs(
    /keeps its rights for now/,
  );
  await copy.process.end('SIGTERM');
  await (await copy.start('--advertise=127.0.0.2', '--node=silver')).logs(/which is still registered/);
  await copy.process.end('SIGINT');
  await core.hasInstances('web/gold');
  t.regex(await core.run('node', 'list'), /^gold +127.0.0.1 +up /m);
  t.regex(await core.run('role', 'get', 'rollcall-agent-gold'), /services\/web/);

  writeFileSync(`${copy.directory}/registry.dc2.gz`, '');
  t.like(await reset(), { exitCode: 0, stderr: '' });
  t.notRegex(readdirSync(copy.directory).join(), /registry\.|tls/);
  await copy.start('--advertise=127.0.0.2', '--node=silver', await core.token());
  await core.hasInstances('web/gold', 'web/silver');
  t.not(copy.file('tls/key.pem'), original.file('tls/key.pem'));
  t.is(original.process.child.pid, pid);
  t.notRegex(original.process.output(), /removed|renamed|joined the cluster.*joined the cluster/s);
  t.regex((await runToEnd(['node', 'reset', `--data-dir=${core.directory}`])).stderr, /belongs to a core node/);
});
