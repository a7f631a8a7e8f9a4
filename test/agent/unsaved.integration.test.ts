// Changes that the disk of an agent refuses, or loses later: a restart must neither lose nor invent
// a service.

import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { progressRecord } from '../../registry/records/keeper/keeper-keys.ts';
import { eventually } from '../harness/eventually.ts';
import { withTools } from '../harness/tools.ts';
import { type Agent, ended, host, put, settled, temporaryDirectory } from './agent-host.ts';

const test = withTools('etcd').serial;

/** A file of the data directory that refuses changes, as on a read-only disk. */
async function refusing(path: string): Promise<{ readonly repair: () => Promise<void> }> {
  const sound = await readFile(path);
  await rm(path);
  await mkdir(path);
  return {
    repair: async () => {
      await rm(path, { recursive: true });
      await writeFile(path, sound);
    },
  };
}

async function refuses(t: ExecutionContext, request: Promise<void>): Promise<void> {
  await t.throwsAsync(request, { message: /: 500 this is in effect/ });
}

async function servicesOf({ http }: Agent): Promise<readonly string[]> {
  return Object.keys((await (await fetch(`${http}/v1/agent/services`)).json()) as object).sort();
}

for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
  test(`what was deregistered while the disk refused changes stays away after ${signal}`, async (t) => {
    const { dataDir, etcd, start, holds } = await host(t);
    const first = await start('--lease-ttl', '3s');
    for (const name of ['web', 'api']) await put(`${first.http}/v1/agent/service/register`, { Name: name, Port: 1 });
    await put(`${first.http}/v1/agent/service/maintenance/api?enable=true&reason=upgrade`);
    await holds(['api/api critical', 'web/web passing']);
    const disk = await refusing(join(dataDir, 'registrations.log'));
    for (let call = 0; call < 2; call++) {
      await refuses(t, put(`${first.http}/v1/agent/service/deregister/web`));
      await refuses(t, put(`${first.http}/v1/agent/service/maintenance/api?enable=false`));
    }
    await holds(['api/api passing']);
    await ended(first, signal);
    // Longer than the lease, so that nothing else is left.
    await holds([]);
    await disk.repair();
    const second = await start();
    await settled(second);
    t.deepEqual(await servicesOf(second), ['api']);
    await holds(['api/api passing']);
    await put(`${second.http}/v1/agent/service/register`, { Name: 'web', Port: 1 });
    await ended(second, 'SIGKILL');
    await settled(await start());
    await holds(['api/api passing', 'web/web passing']);
    t.deepEqual(Object.keys(await etcd.keys('/rollcall/registry/agents/')), []);
  });
}

test('a status that a process has reported survives an agent that is killed at once', async (t) => {
  const { holds, start } = await host(t);
  let agent = await start();
  await put(`${agent.http}/v1/agent/service/register`, { Name: 'jobs', Check: { CheckID: 'alive', TTL: '1h' } });
  for (const [verb, status] of Object.entries({ pass: 'passing', fail: 'critical', warn: 'warning' })) {
    await put(`${agent.http}/v1/agent/check/${verb}/alive`);
    await ended(agent, 'SIGKILL');
    agent = await start();
    await settled(agent);
    t.true(await holds([`jobs/jobs ${status}`]));
  }
});

withTools('etcd', 'prlimit').serial('changes on a disk that suddenly refuses every write survive a kill', async (t) => {
  const { holds, start } = await host(t);
  const first = await start();
  const agent = `${first.http}/v1/agent`;
  for (const name of ['api', 'web']) await put(`${agent}/service/register`, { Name: name, Port: 1 });
  await holds(['api/api passing', 'web/web passing']);
  await new Promise((resolve) =>
    spawn('prlimit', ['--pid', String(first.process.pid), '--fsize=0'], { stdio: 'ignore' }).once('exit', resolve),
  );
  await refuses(t, put(`${agent}/service/deregister/web`));
  await refuses(t, put(`${agent}/service/register`, { Name: 'db' }));
  await refuses(t, put(`${agent}/service/register`, { Name: 'api', Port: 1, Tags: ['new'] }));
  await refuses(t, put(`${agent}/maintenance?enable=true`));
  const after = ['api/api critical', 'db/db critical'];
  await holds(after);
  await ended(first, 'SIGKILL');
  const second = await start();
  await settled(second);
  await holds(after);
  const { api } = (await (await fetch(`${second.http}/v1/agent/services`)).json()) as { api: { Tags: unknown } };
  t.deepEqual(api.Tags, ['new']);
});

test('an agent that cannot read its registrations removes what its clients deregister', async (t) => {
  const { dataDir, start, holds } = await host(t);
  const first = await start();
  for (const name of ['api', 'web']) await put(`${first.http}/v1/agent/service/register`, { Name: name, Port: 1 });
  await holds(['api/api passing', 'web/web passing']);
  await ended(first, 'SIGTERM');
  const disk = await refusing(join(dataDir, 'registrations.log'));
  const second = await start();
  await settled(second);
  await refuses(t, put(`${second.http}/v1/agent/service/register`, { Name: 'db', Port: 1 }));
  await refuses(t, put(`${second.http}/v1/agent/service/deregister/web`));
  await holds(['api/api passing', 'db/db passing']);
  await ended(second, 'SIGTERM');
  const third = await start();
  await settled(third);
  t.deepEqual(await servicesOf(third), ['api', 'db']);
  await ended(third, 'SIGTERM');
  await disk.repair();
  const fourth = await start();
  await settled(fourth);
  t.deepEqual(await servicesOf(fourth), ['api', 'db']);
  await holds(['api/api passing', 'db/db passing']);
});

test('recovered registrations survive further restarts, and dead ones do not stay in the answers', async (t) => {
  const { dataDir, start, holds } = await host(t, '15s');
  const web = createServer((_, response) => response.end('ok')).listen(0, '127.0.0.1');
  const dns = createSocket('udp4').bind(0, '127.0.0.1');
  t.teardown(() => {
    web.close();
    dns.close();
  });
  await eventually('the services to listen', () => web.listening);
  const portOf = (it: { address(): unknown }): number => (it.address() as AddressInfo).port;
  const first = await start();
  const services = `${first.http}/v1/agent/service`;
  await put(`${services}/register`, { Name: 'dns', Port: portOf(dns) });
  await put(`${services}/register`, { Name: 'gone', Port: 1 });
  await put(`${services}/register`, { Name: 'idle' });
  await put(`${services}/register`, { Name: 'jobs', Check: { TTL: '90s', Status: 'passing' } });
  await put(`${services}/register`, { Name: 'web', Port: portOf(web) });
  await holds(['dns/dns passing', 'gone/gone passing', 'idle/idle passing', 'jobs/jobs passing', 'web/web passing']);
  await ended(first, 'SIGKILL');
  await writeFile(join(dataDir, 'registrations.log'), '');
  const expected = [
    'dns/dns passing',
    'gone/gone critical',
    'idle/idle critical',
    'jobs/jobs passing',
    'web/web passing',
  ];
  await ended(await settledAt(start()), 'SIGKILL');
  const third = await settledAt(start());
  await holds(expected);
  for (const body of [{ Name: 'idle' }, { Name: 'gone', Port: 1 }])
    await put(`${third.http}/v1/agent/service/register`, body);
  t.true(await holds(expected.map((each) => each.replace('critical', 'passing'))));
});

test('a service whose definition file was removed does not return with those that the disk has lost', async (t) => {
  const { dataDir, start, holds } = await host(t);
  const configDir = await temporaryDirectory(t);
  const definition = join(configDir, 'old.yaml');
  await writeFile(definition, 'service: old\nid: old\nport: 1\nchecks: []\n');
  const first = await start('--config-dir', configDir);
  await put(`${first.http}/v1/agent/service/register`, { Name: 'web', Port: 1 });
  await holds(['old/old passing', 'web/web passing']);
  await ended(first, 'SIGKILL');
  await rm(definition);
  await writeFile(join(dataDir, 'registrations.log'), '');
  t.deepEqual(await servicesOf(await settledAt(start('--config-dir', configDir))), ['web']);
});

test('services that the disk has lost return after their lease has expired, if they accept connections', async (t) => {
  const { dataDir, etcd, start, holds } = await host(t);
  const web = createServer((_, response) => response.end('ok')).listen(0, '127.0.0.1');
  t.teardown(() => web.close());
  await eventually('the service to listen', () => web.listening);
  const first = await start('--lease-ttl', '2s');
  const { port } = web.address() as AddressInfo;
  for (const [name, at] of [
    ['gone', 1],
    ['web', port],
  ] as const)
    await put(`${first.http}/v1/agent/service/register`, { Name: name, Port: at });
  await holds(['gone/gone passing', 'web/web passing']);
  const hasProgress = async () => Object.keys(await etcd.keys(progressRecord.key())).length > 0;
  await eventually('a keeper of the registry', hasProgress);
  await ended(first, 'SIGKILL');
  await holds([]);
  await writeFile(join(dataDir, 'registrations.log'), '');
  const second = await start();
  await holds(['web/web passing']);
  t.deepEqual(await servicesOf(second), ['web']);
});

async function settledAt(starting: Promise<Agent>): Promise<Agent> {
  const agent = await starting;
  await settled(agent);
  return agent;
}
