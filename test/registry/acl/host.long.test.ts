// ACLs on a real host: DNS, dashboard and waiting clients, the modes, and failures of cluster and disk.
// compat/consul-acls.test.ts compares the decisions of the routes with Consul's.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { dnsClient } from '../../harness/dns-client.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { execute, memoryDirectory, rollcallBin, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { comesTo } from '../../sync/consul/bridged-site.ts';
import { holderRows, modeRow, policyRow, putRows, type Row, tokenRow } from './records.ts';

const instance = (service: string, node: string, address: string): Row => [
  `/rollcall/services/${service}/${node}~1~x`,
  JSON.stringify({ address, port: 80 }),
];

async function started(t: ExecutionContext, mode: string) {
  const [client, peer, http, dns] = (await freePorts(4)) as [number, number, number, number];
  const coreArgs = serverArgs(memoryDirectory(t), { client, peer });
  const core = await startRollcall(t, coreArgs);
  const endpoint = `http://127.0.0.1:${client}`;
  const put = (...rows: Row[]) => putRows(endpoint, rows);
  await put(
    modeRow(mode),
    ...[instance('web', 'a', '127.0.0.1'), instance('web', 'b', '127.0.0.2'), instance('db', 'a', '127.0.0.3')],
    ...holderRows('all', 'read service *', 'read node *', 'write key *'),
    ...holderRows('web', 'write service web', 'read node a', 'read key web/*'),
    ...holderRows('none'),
  );
  const directory = memoryDirectory(t);
  const file = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const dataDir = memoryDirectory(t);
  const ask = (token: string, path: string, init: RequestInit = {}) =>
    fetch(`http://127.0.0.1:${http}${path}`, { ...init, headers: { 'x-consul-token': token } });
  const resolver = dnsClient(dns);
  return {
    core,
    put,
    file,
    ask,
    saved: join(dataDir, 'acls.json'),
    startCore: () => startRollcall(t, coreArgs),
    run: async (...args: string[]) => (await execute(rollcallBin, [`--endpoints=${endpoint}`, ...args])).stdout,
    start: (...flags: string[]) =>
      startRollcall(t, [
        ...['host', `--endpoints=${endpoint}`, `--data-dir=${dataDir}`, '--node=h', '--advertise=127.0.0.1'],
        ...[`--http-addr=${http}`, `--dns-listen=${dns}`, '--proxy=false', ...flags],
      ]),
    status: async (token: string, path: string, init?: RequestInit) => (await ask(token, path, init)).status,
    count: async (token: string, name: string) => {
      const response = await ask(token, `/v1/health/service/${name}`);
      return response.ok ? ((await response.json()) as unknown[]).length : response.status;
    },
    register: async (token: string, Name: string) =>
      (await ask(token, '/v1/agent/service/register', { method: 'PUT', body: JSON.stringify({ Name }) })).status,
    lookUp: (name: string) =>
      resolver.resolve4(`${name}.rollcall.internal`).then(
        (addresses) => addresses.sort().join(),
        (error: NodeJS.ErrnoException) => error.code,
      ),
  };
}

test('DNS answers what the default token may read, and follows its rights', async (t) => {
  const { count, file, lookUp, put, run, start } = await started(t, 'enforce');
  await start(`--acl-default-token-file=${file('default', 'web\n')}`);
  await comesTo(() => lookUp('web.service'), '127.0.0.1');
  t.deepEqual(await Promise.all(['db.service', 'h.node'].map(lookUp)), ['ENOTFOUND', 'ENOTFOUND']);
  t.deepEqual([await count('', 'web'), await count('none', 'web')], [1, 0], 'tokens never add up');
  await put(policyRow('web', 'read service db', 'read node *'));
  await comesTo(() => lookUp('web.service'), 'ENOTFOUND');
  await comesTo(() => Promise.all(['db.service', 'h.node'].map(lookUp)), ['127.0.0.3', '127.0.0.1']);
  await put(tokenRow('web', { id: 'web', policies: ['web'], expiresMs: Date.now() + 500 }));
  await comesTo(() => lookUp('db.service'), 'ESERVFAIL');
  await comesTo(() => run('get', '--print-value-only', '/rollcall/acl-use/tokens/none').then((it) => it.length), 11);
});

test('a repeated answer, a waiting client and the dashboard get no more than their tokens allow', async (t) => {
  const { ask, count, put, run, start, status } = await started(t, 'enforce');
  await start();
  await comesTo(() => count('all', 'web'), 2);
  const counts = [];
  for (const token of ['all', 'web', 'all', 'none', '', 'unknown', 'web']) counts.push(await count(token, 'web'));
  t.deepEqual(counts, [2, 1, 2, 0, 0, 403, 1]);

  const key = (name: string) => `/ui/data/key?key=${Buffer.from(name).toString('base64url')}`;
  await ask('all', '/v1/kv/web/a', { method: 'PUT', body: '1' });
  await ask('all', '/v1/kv/db/a', { method: 'PUT', body: '1' });
  const pages = ['/ui/data/service/web', key('/rollcall-kv/data/db/a'), key('/rollcall/acl/tokens/all')];
  t.deepEqual(await Promise.all(pages.map((path) => status('all', path))), [200, 200, 403]);
  t.deepEqual(await Promise.all(pages.map((path) => status('web', path))), [403, 403, 403]);
  t.is(await status('all', '/ui/data/instance/drain?service=db&slot=a~1~x', { method: 'POST' }), 403);

  const waitFor = async (token: string, path: string) => {
    const index = (await ask(token, path)).headers.get('x-consul-index');
    return { answer: status(token, `${path}?index=${index}`) };
  };
  const waits = [await waitFor('web', '/v1/kv/web/a'), await waitFor('all', '/v1/health/service/db')];
  const stream = await ask('all', '/ui/data/stream');
  await put(policyRow('web'));
  await run('del', '/rollcall/acl/tokens/all');
  t.deepEqual(await Promise.all(waits.map(({ answer }) => answer)), [403, 403]);
  await t.throwsAsync(stream.text());
});

test('in log-only nothing is denied but it is reported, and token files work in every mode', async (t) => {
  const { count, file, lookUp, put, register, run, start, status } = await started(t, 'log-only');
  const first = await start();
  await comesTo(() => lookUp('web.service'), '127.0.0.1,127.0.0.2');
  t.deepEqual([await register('web', 'db'), await count('none', 'web'), await count('unknown', 'web')], [200, 2, 2]);
  const reported = () => run('get', '--prefix', '/rollcall/acl-use/denied/');
  await eventually('the report', async () => (await reported()).includes('a known token'));
  t.regex(await reported(), /"token":"web","need":"'service:write' on \\"db\\"","via":"PUT \/v1\/agent\/service\/reg/);
  t.regex(first.output(), /ACLs would deny a request .*via=DNS/);
  await first.end('SIGTERM');

  const reader = 'a-token-that-reads';
  await start(`--http-token-file=${file('tokens', `read ${reader}\n`)}`);
  t.deepEqual([await count(reader, 'web'), await count('all', 'web')], [2, 403]);
  await put(modeRow('enforce'));
  await comesTo(() => count('all', 'web'), 2);
  t.deepEqual([await count(reader, 'web'), await register(reader, 'x'), await count('', 'web')], [2, 403, 403]);
  t.is(await status(reader, '/v1/kv/a'), 404);
});

test('a host never falls open: not without its cluster, its saved ACLs, or those of the cluster', async (t) => {
  const { core, count, lookUp, put, register, run, saved, start, startCore } = await started(t, 'enforce');
  const first = await start();
  await comesTo(() => count('all', 'db'), 1);
  await eventually('the ACLs are saved', () => existsSync(saved));
  await first.end('SIGTERM');
  await core.end('SIGKILL');

  const second = await start();
  await comesTo(() => count('all', 'db'), 1);
  t.deepEqual([await count('web', 'db'), await register('web', 'db'), await register('web', 'web')], [0, 403, 200]);
  t.is(await lookUp('db.service'), 'ENOTFOUND');
  await second.end('SIGKILL');

  writeFileSync(saved, readFileSync(saved).subarray(0, 100));
  const third = await start();
  t.deepEqual([await count('', 'db'), await register('', 'db'), await lookUp('db.service')], [500, 500, 'ESERVFAIL']);
  await startCore();
  await comesTo(() => count('all', 'db'), 1);

  await run('del', '--prefix', '/rollcall/acl/');
  await eventually('the log', () => third.output().includes('the cluster has lost its ACLs'));
  t.deepEqual([await count('all', 'db'), await count('', 'db')], [1, 0]);
  await put(modeRow('off'));
  await comesTo(() => lookUp('db.service'), '127.0.0.3');
  await eventually('the saved ACLs are gone', () => !existsSync(saved));
});
