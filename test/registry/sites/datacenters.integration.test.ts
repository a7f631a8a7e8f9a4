// Two datacenters as their users run them: real processes on loopback.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Etcd } from '../../harness/etcd.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { startSecureMember } from '../../harness/secure-member.ts';
import { withEtcd, withOpenssl } from '../../harness/tools.ts';
import { commands, startCore, startHost, startWeb } from './real-sites.ts';

async function failOver(t: ExecutionContext, farCore: string): Promise<void> {
  const [core, near, far] = await Promise.all([startCore(t), startWeb(t, 'near'), startWeb(t, 'far')]);
  const [route] = await freePorts(1);
  const [here, there] = await Promise.all([
    startHost(t, core, '--node=a1', '--zone=a', '--node-meta=rack:r1', `--proxy-route=${route}=web?dc=dc2`),
    startHost(t, farCore, '--node=b1', '--datacenter=dc2', '--advertise-wan=127.0.0.2'),
  ]);
  const { ok, refused } = commands(t, core, '--zone=a');
  const check = { CheckID: 'ttl', TTL: '10m', Status: 'passing' };
  await here.api('/v1/agent/service/register', { Name: 'web', Port: near, Check: check });
  await here.api('/v1/agent/service/register', { Name: 'web', ID: 'b', Port: 1, Locality: { Zone: 'b' } });
  await there.api('/v1/agent/service/register', { Name: 'web', Address: '127.0.0.1', Port: far });
  await there.api('/v1/agent/service/register', { Name: 'db', Port: 5432 });
  t.like(await here.json('/v1/catalog/service/web?node-meta=rack:r1'), [
    { ServiceLocality: { Zone: 'b' } },
    { ServiceLocality: { Zone: 'a' } },
  ]);
  await there.api('/v1/health/service/db');

  await refused('service policy set web --failover dc2', /unknown datacenter "dc2"/);
  await refused(`datacenter add dc2 --urls ${here.gateway}`, /leads to this cluster/);
  await refused(`datacenter add dc3 --urls ${there.gateway}`, /call it dc2, not dc3/);
  await refused(`datacenter add dc1 --urls ${there.gateway}`, /name of this datacenter/);
  await ok(`datacenter add dc2 --urls ${there.gateway}`);
  await eventually('the datacenter', async () => (await here.json('/v1/catalog/datacenters')).join() === 'dc1,dc2');
  t.is(await here.ports('web.service.dc2'), String(far));
  t.deepEqual(await here.resolver.resolve4('db.service.dc2.rollcall.internal'), ['127.0.0.2']);
  t.like(await here.json('/v1/health/service/db?dc=dc2'), [
    {
      Node: { Datacenter: 'dc2', Address: '127.0.0.2', TaggedAddresses: { lan: '127.0.0.1' } },
      Service: { Address: '' },
    },
  ]);
  t.is(await here.through('web.service.dc2'), 'far');
  t.is(await (await fetch(`http://127.0.0.1:${route}/`)).text(), 'far');
  t.regex(await here.through('web.service.dc9'), /there is no datacenter dc9/);
  t.regex(await (await here.api('/v1/health/service/web?dc=dc9')).text(), /^No path to datacenter/);
  for (const path of ['/v1/kv/a?dc=dc2', '/v1/catalog/register?dc=dc2']) t.is((await here.api(path, {})).status, 400);
  const remote = await here.api('/v1/health/service/db?dc=dc2');
  const changed = here.json(`/v1/health/service/db?dc=dc2&index=${remote.headers.get('x-consul-index')}`);
  await there.api('/v1/agent/service/deregister/db', {});
  t.deepEqual(await changed, []);

  // The answer without a policy is cached.
  t.is((await here.ports())!.split(',').length, 2);
  await ok('service policy set web --prefer-zone --failover dc2 --failback-after 200ms');
  await eventually('the zone', async () => (await here.ports()) === String(near));
  t.is(await here.through('web.service'), 'near');
  t.is(await ok('service resolve web'), `127.0.0.1:${near}\n`);
  t.is((await here.json('/v1/health/service/web')).length, 2);
  await here.api('/v1/agent/service/deregister/b', {});
  await here.api('/v1/health/service/web');
  const watched = async (index = '0'): Promise<never[]> => {
    const response = await here.api(`/v1/health/service/web?policy&passing&index=${index}`);
    const rows = (await response.json()) as { Service: { Port: number } }[];
    t.is(rows.length, 1);
    return rows[0]!.Service.Port === near ? watched(response.headers.get('x-consul-index')!) : (rows as never[]);
  };
  const moved = watched();

  await here.api('/v1/agent/check/fail/ttl', {});
  t.like(await moved, [{ Node: { Datacenter: 'dc2' } }]);
  t.is(await here.through('web.service'), 'far');
  // An answer that took long to build may be sent for another 100 ms.
  await eventually('the remote answer', async () => (await here.ports()) === String(far));
  t.is(await ok('service resolve web'), `127.0.0.1:${far}\n`);
  t.regex(await ok('explain web'), /^served from dc2: dc1 has 0 of 1 passing since /);
  t.regex(
    await (await here.api('/metrics')).text(),
    /^rollcall_service_failed_over{datacenter="dc2",service="web"(,tag="")?} 1$/m,
  );

  await there.running.end('SIGTERM');
  await eventually(
    'stale',
    async () => (await here.api('/v1/health/service/web?dc=dc2')).headers.get('x-consul-knownleader') === 'false',
  );
  await refused('doctor', /PROBLEM +datacenters: dc2 cannot be read from this host/);
  await here.api('/v1/agent/check/pass/ttl', {});
  await eventually('back', async () => (await here.ports()) === String(near));
  t.regex(await ok('datacenter remove dc2'), /these policies now skip dc2: web/);
  await eventually('gone', async () => (await here.ports('web.service.dc2')) === 'ENOTFOUND');
}

test('a service fails over through a gateway, and every interface shows it', async (t) => {
  await failOver(t, await startCore(t));
});

withEtcd('the other datacenter may run etcd', async (t) => {
  await failOver(t, (await Etcd.start(t)).endpoint);
});

withOpenssl(
  'another datacenter is read over TLS as a reader, and only if it is the cluster that was added',
  async (t) => {
    const [core, member] = await Promise.all([startCore(t), startSecureMember(t, { asksForCertificates: false })]);
    const far = commands(t, member.plainAddress);
    await far.ok('put /rollcall/services/web/web-1 127.0.0.1:8080');
    for (const line of ['user add root:root', 'user grant-role root root', 'user add reader:secret', 'role add reader'])
      await far.ok(line);
    for (const line of [
      'role grant-permission reader read /rollcall/ --prefix',
      'user grant-role reader reader',
      'auth enable',
    ])
      await far.ok(line);
    const directory = memoryDirectory(t);
    const near = commands(t, core, `--datacenter-dir=${directory}`);
    const host = await startHost(t, core, '--node=a1', `--datacenter-dir=${directory}`);
    const reason = async () => (await host.api('/v1/health/service/web?dc=dc2')).text();
    writeFileSync(join(directory, 'dc2.env'), `ROLLCALL_CACERT=${member.ca}\nROLLCALL_USER=reader:secret\n`);

    t.regex(await near.ok(`datacenter add dc2 --urls http://${member.plainAddress}`), /the password is not sent to/);
    await eventually('the refusal', async () => /^Remote DC has no server.*password is not sent/.test(await reason()));
    await near.ok(`datacenter add dc2 --urls ${member.url}`);
    await eventually('the service', async () => (await host.ports('web.service.dc2')) === '8080');

    await near.ok(`put /rollcall/routing/datacenters/dc3 ${JSON.stringify({ urls: [core], clusterId: 'abc' })}`);
    await eventually('the impostor', async () =>
      /not to cluster abc/.test(await (await host.api('/v1/catalog/nodes?dc=dc3')).text()),
    );
    t.is(await host.ports('web.service.dc3'), 'ESERVFAIL');
  },
);

test('a host that starts while its own cluster is away still knows its policies', async (t) => {
  const [client, peer] = (await freePorts(2)) as [number, number];
  const core = await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  const { ok } = commands(t, `http://127.0.0.1:${client}`);
  for (const [port, zone] of [
    [1, 'a'],
    [2, 'b'],
  ])
    await ok(`put /rollcall/services/web/${port} ${JSON.stringify({ address: '10.0.0.1', port, zone })}`);
  await ok('service policy set * --prefer-zone');
  const host = await startHost(
    t,
    `http://127.0.0.1:${client}`,
    '--agent=false',
    '--zone=b',
    `--data-dir=${memoryDirectory(t)}`,
  );
  await eventually('the zone', async () => (await host.ports()) === '2');

  await host.running.end('SIGTERM');
  await core.end('SIGTERM');
  await startRollcall(t, host.args);

  await eventually('an answer', async () => /^\d/.test((await host.ports())!));
  t.is(await host.ports(), '2');
});
