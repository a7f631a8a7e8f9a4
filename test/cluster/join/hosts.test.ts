// Hosts that join with a token: their rights, their names, and their removal.

import { cpSync } from 'node:fs';
import test from 'ava';
import { PutRequest, RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { coreRecords } from '../../../registry/records/access/join-records.ts';
import { runToEnd } from '../../cli/verb-run.ts';
import { eventually } from '../../harness/eventually.ts';
import { call, foundCluster, hostNode } from '../../harness/joined-cluster.ts';
import { execute, rollcallBin } from '../../harness/rollcall.ts';

test.serial('a host registers the services of its token, and touches nothing else', async (t) => {
  t.timeout(120_000);
  const [core] = await foundCluster(t, 1);
  const token = await core.token('--services=web,billing-*');
  const host = await (await hostNode(t, 'host-4')).start(token);
  for (const name of ['web', 'billing-api']) await host.register(name);
  // The host accepts it while the cluster is slow to answer.
  const refusal = await eventually('the refusal', () => host.register('db').catch((error: Error) => error.message));
  t.regex(String(refusal), /does not allow this service.*--agent host-4 --services db/);
  await host.logs(/does not allow this service.*db/);
  await core.hasInstances('billing-api/host-4', 'web/host-4');
  const stolen = host.client([core.endpoint]);
  for (const key of ['/rollcall/services/web/host-5~web~1', '/rollcall/registry/keeper', '/rollcall-join/authority']) {
    await t.throwsAsync(async () => stolen.put(PutRequest.create({ key: Buffer.from(key) }), call()), {
      message: /permission denied/,
    });
  }
  const own = await runToEnd([...host.flags('client.env'), 'service', 'list']);
  t.regex(own.stdout, /^web +1/m, own.stderr);
  await eventually('a core node is the keeper', async () =>
    /server on core-1/.test(await core.run('get', '/rollcall/registry/keeper')),
  );

  const secret = token.split('.')[4]!;
  const commandLine = (await execute('ps', ['-o', 'args=', '-p', String(host.process.pid)])).stdout;
  const everything = await core.run('get', '--prefix', '');
  for (const text of [
    commandLine,
    host.process.output(),
    core.process.output(),
    everything,
    host.file('tls/machine.json'),
  ]) {
    t.false(text.includes(secret));
  }
  t.notRegex(everything, /PRIVATE KEY/);

  // A restart needs neither the token nor the cluster.
  const certificate = host.file('tls/cert.pem');
  await Promise.all([core.process.end('SIGKILL'), host.process.end('SIGTERM')]);
  await host.start();
  // Only the cluster knows what an operator has granted, so a registration waits for it.
  await host.register('cache');
  await core.start('--init');
  await host.register('billing-cron');
  await core.hasInstances('billing-api/host-4', 'billing-cron/host-4', 'web/host-4');
  t.is(host.file('tls/cert.pem'), certificate);
  await eventually('the reason', async () => /--agent host-4 --services (cache|db)/.test(await host.readiness()));
  await core.run('auth', 'setup', '--agent=host-4', '--services=cache,db');
  await host.register('db');
  await core.hasInstances(...['billing-api', 'billing-cron', 'cache', 'db', 'web'].map((name) => `${name}/host-4`));
});

test.serial('a forgotten host stays out, also when another machine has its name', async (t) => {
  t.timeout(120_000);
  const [core] = await foundCluster(t, 1);
  const token = await core.token();
  const old = await (await hostNode(t, 'host-4')).start(token);
  await old.register('web');
  await core.hasInstances('web/host-4');
  const successor = await hostNode(t, 'host-4');
  t.regex(await successor.refusal(token), /the name "host-4" is taken by a host that is registered/);
  const stolen = old.client([core.endpoint]);
  const read = async () => stolen.range(RangeRequest.create({ key: Buffer.from('/rollcall/nodes/host-4') }), call());
  await read();

  t.is(await core.run('node', 'forget', 'host-4', '--force'), 'forgot host-4\n');
  await core.hasInstances();
  await old.logs(/host-4.{1,2} was removed from the cluster/);
  t.regex(await old.readiness(), /was removed from the cluster/);
  await old.process.end('SIGKILL');
  await old.start(token);
  await old.logs(/was removed from the cluster/);
  await eventually('the reason', async () => /was removed from the cluster/.test(await old.readiness()));
  const findMachine = () => ({ path: `${old.directory}/client.env`, text: old.file('client.env') });
  await eventually('the advice', async () =>
    /if it was removed/.test((await runToEnd(['doctor'], { findMachine })).stdout),
  );
  await (await successor.start(token)).register('db');
  await core.hasInstances('db/host-4');
  await t.throwsAsync(read, { message: /does not accept the client certificate/ });

  await old.process.end('SIGKILL');
  await old.start(await core.token(), '--node=host-5');
  await core.hasInstances('db/host-4', 'web/host-5');
});

test.serial(
  'after all keys were deleted, an online restore lets the hosts in again, but only on request',
  async (t) => {
    t.timeout(120_000);
    const [core] = await foundCluster(t, 1);
    const host = await (await hostNode(t, 'host-4')).start(await core.token('--services=web'));
    await host.register('web');
    await core.hasInstances('web/host-4');
    const file = `${host.directory}/backup.db`;
    const restore = (...flags: string[]) =>
      runToEnd([...core.flags(), 'snapshot', 'restore', file, '--online', ...flags]);
    await core.run('snapshot', 'save', file);
    t.notRegex((await restore()).stderr, /refuses/);

    await core.run('del', '--prefix', '/');
    await host.logs(/was removed from the cluster/);
    t.regex((await restore()).stderr, /refuses 1 of the hosts .* --prefix \/rollcall-join\/hosts\/$/m);
    await core.hasInstances();

    await eventually(
      'the core node has its record again',
      async () => (await core.run('get', '--prefix', coreRecords.prefix)) !== '',
    );
    const newer = await (await hostNode(t, 'host-5')).start(await core.token());
    await newer.register('db');
    t.regex((await restore('--prefix=/rollcall-join/hosts/')).stdout, /^Keys created: 1, replaced: 0, deleted: 0$/m);
    await core.hasInstances('db/host-5', 'web/host-4');
  },
);

test.serial('a host that was installed again gets its name, but not the rights of the old one', async (t) => {
  t.timeout(120_000);
  const [core] = await foundCluster(t, 1);
  const old = await (await hostNode(t, 'host-4')).start(await core.token('--kv'), '--lease-ttl=2s');
  await old.register('db');
  await core.hasInstances('db/host-4');
  await old.process.end('SIGKILL');
  await core.hasInstances();
  await (await (await hostNode(t, 'host-4')).start(await core.token('--services=web'))).register('web');
  await core.hasInstances('web/host-4');
  t.notRegex(await core.run('role', 'get', 'rollcall-agent-host-4'), /services\/db|rollcall-kv/);
});

test.serial('a renamed host follows by itself, but a copy of it does not take its place', async (t) => {
  t.timeout(120_000);
  const [core] = await foundCluster(t, 1);
  // The lease must outlast the restarts, or the old name expires before it is deleted.
  const host = await (await hostNode(t, 'web-a')).start(await core.token('--uses=1'), '--lease-ttl=120s');
  await host.register('web');
  await core.hasInstances('web/web-a');
  const copy = await hostNode(t, 'web-c');
  cpSync(`${host.directory}/tls`, `${copy.directory}/tls`, { recursive: true });
  await (await copy.start()).logs(/is still registered; if it is a copy/);
  await copy.process.end('SIGKILL');

  await host.process.end('SIGTERM');
  await core.run('user', 'add', 'rollcall-agent-web-d', '--no-password');
  t.regex(await host.refusal('--node=web-d'), /cannot rename the host "web-a": the name "web-d" belongs to another/);
  await host.start('--node=web-b');
  await core.hasInstances('web/web-b');
  t.notRegex(await core.run('user', 'list'), /web-a/);
  await eventually('the history has the end of the old name', async () =>
    /deregistered +node web-a .*was deleted/.test(await core.run('service', 'history')),
  );
  t.notRegex(await core.run('node', 'list'), /web-a/);
});

test.serial('each bad token gets a message that names the cause, and changes nothing', async (t) => {
  t.timeout(120_000);
  const [[core], [other]] = await Promise.all([foundCluster(t, 1), foundCluster(t, 1)]);
  const [good, expired, revoked, once] = [
    await core.token(),
    await core.token('--ttl=1ms'),
    await core.token(),
    await core.token('--uses=1'),
  ];
  await core.run('join-token', 'revoke', revoked.slice('--join='.length));
  const joined = await (await hostNode(t, 'host-1')).start(once);
  await joined.process.end('SIGINT');
  const state = async () => (await core.run('get', '--prefix', '/rollcall-join/')) + (await core.run('auth', 'status'));
  const before = await state();
  const host = await hostNode(t, 'host-2');
  const refusals = [
    [expired, /the token \w+ has expired at/],
    [revoked, /the token \w+ was revoked at/],
    [once, /is used up: one machine has joined/],
    [good.slice(0, -20), /the token is cut off or damaged/],
    ['--join=secret', /is not a join token/],
    [good.slice('--join='.length), /unexpected argument/],
  ] as const;
  for (const [token, cause] of refusals) {
    const output = await host.refusal(token);
    t.regex(output, cause);
    t.false(output.includes(token.slice('--join='.length)));
  }
  t.regex(await host.refusal('--join='), /the token is empty/);
  t.regex(await joined.refusal(await other.token()), /the token is of another cluster/);
  const server = await execute(process.execPath, [rollcallBin, 'server', good, `--data-dir=${host.directory}/server`]);
  t.regex(server.stderr, /this token is for hosts/);
  t.is(await state(), before);
  t.regex(await core.run('join-token', 'list'), /valid[\s\S]*expired[\s\S]*revoked[\s\S]*used up/);
  await host.start(good);

  const leaked = good.slice('--join='.length);
  t.regex(await core.run('join-token', 'hosts', leaked), /^NODE +JOINED\nhost-2 .*\n$/);
  t.regex((await runToEnd([...core.flags(), 'join-token', 'revoke', leaked])).stderr, /keep their access: host-2\n$/);
  await core.run('node', 'forget', 'host-2', '--force');
  t.is(await core.run('join-token', 'hosts', leaked, '-w', 'json'), '[]\n');
  await t.throwsAsync(core.run('join-token', 'hosts', '0123456789ab'), { message: /has no token/ });
});
