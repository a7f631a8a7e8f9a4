// ACLs on a real host: DNS, dashboard and waiting clients, the modes, and failures of cluster and disk.
// compat/consul-acls.test.ts compares the decisions of the routes with Consul's.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { anonymousToken } from '../../../access/acl/acl-records.ts';
import { aclVersionRecord } from '../../../registry/records/access/acl-records.ts';
import { digestOf } from '../../../registry/records/names/token-digest.ts';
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
  const [client, peer, http, dns, other] = (await freePorts(5)) as [number, number, number, number, number];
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
    ...holderRows(
      'root',
      'write acl',
      'write agent *',
      'write session *',
      'write query *',
      'write node *',
      'write service *',
    ),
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
    endpoint,
    other,
    /** Resolves with the body. */
    send: async (token: string, method: string, path: string, body: unknown) => {
      const response = await ask(token, `/v1/${path}`, { method, body: JSON.stringify(body) });
      t.is(response.status, 200, path);
      return response.text();
    },
    indexOf: async (token: string, path: string) => {
      const response = await ask(token, `/v1/${path}`);
      await response.text();
      return Number(response.headers.get('x-consul-index'));
    },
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
  t.deepEqual(await Promise.all(pages.map((path) => status('web', path))), [200, 403, 403]);
  t.deepEqual([await status('web', '/ui/data/service/db'), await status('none', '/ui/data/events')], [404, 403]);
  t.is(await status('all', '/ui/data/instance/drain?service=db&slot=a~1~x', { method: 'POST' }), 403);

  const waitFor = async (token: string, path: string) => {
    const index = (await ask(token, path)).headers.get('x-consul-index');
    return { answer: status(token, `${path}?index=${index}`) };
  };
  const waits = [await waitFor('web', '/v1/kv/web/a'), await waitFor('all', '/v1/health/service/db')];
  // The host reviews its readers in no particular order, so one stream would show only one order.
  const streams = await Promise.all(Array.from({ length: 16 }, () => ask('all', '/ui/data/stream')));
  await put(policyRow('web'));
  await run('del', '/rollcall/acl/tokens/all');
  t.deepEqual(await Promise.all(waits.map(({ answer }) => answer)), [403, 403]);
  await Promise.all(streams.map((stream) => t.throwsAsync(stream.text())));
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
  await eventually('both are saved', () => existsSync(saved) && existsSync(join(saved, '../registry.gz')));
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

test('a new host is not open when the cluster has lost its ACLs, and doctor names one that is', async (t) => {
  const { ask, count, file, register, run, saved, start } = await started(t, 'enforce');
  const startAfresh = (...flags: string[]) => {
    rmSync(saved, { force: true });
    return start(...flags);
  };
  await run('acl', 'enable');
  await run('del', '/rollcall/acl/mode');
  const first = await startAfresh();
  await comesTo(() => count('all', 'db'), 1);
  t.is(await register('', 'db'), 403);
  const deletion = await ask('root', '/v1/acl/token/all', { method: 'DELETE' });
  t.is(deletion.status, 409);
  t.regex(await deletion.text(), /^nothing was changed: the cluster has lost its ACLs.*snapshot restore/);
  await eventually('the report', async () => /keep the last ones that they knew: h$/m.test(await run('acl', 'status')));
  await first.end('SIGINT');

  await run('del', '--prefix', '/rollcall/acl/');
  const second = await startAfresh(`--acl-default-token-file=${file('default', 'web\n')}`);
  await comesTo(() => register('invented', 'db'), 403);
  await eventually('doctor', async () => /^PROBLEM +acls: the cluster has lost its ACLs/m.test(await run('doctor')));
  await run('acl', 'disable');
  await comesTo(() => register('invented', 'db'), 200);
  await eventually('the report', async () => !(await run('acl', 'status')).includes('problem'));
  await second.end('SIGINT');
});

test('tokens that were prepared, and never enabled, close no host', async (t) => {
  const { file, register, run, start } = await started(t, 'off');
  await run('del', '--prefix', '/rollcall/acl/');
  await start(`--acl-default-token-file=${file('default', await run('acl', 'bootstrap'))}`);
  await comesTo(() => register('', 'db'), 200);
  t.notRegex(await run('acl', 'status'), /problem/);
});

const filteredReads = [
  ...[
    'catalog/services',
    'catalog/nodes',
    'catalog/service/db',
    'catalog/node/a',
    'health/service/db',
    'health/state/any',
  ],
  ...['kv/db/?recurse', 'kv/?keys', 'session/list', 'query', 'query/q/execute', 'health/service/db?policy'],
].map((path) => `${path}${path.includes('?') ? '&' : '?'}`);

test('a change of rights ends the blocking queries of that token, and no others, with a greater index', async (t) => {
  const { count, indexOf, put, send, start } = await started(t, 'enforce');
  await start();
  await comesTo(() => count('all', 'db'), 1);
  await send('all', 'PUT', 'kv/db/a', 1);
  await send('root', 'POST', 'query', { Name: 'q', Service: { Service: 'db' } });
  await eventually('the node', async () => (await send('root', 'PUT', 'session/create', {})) !== '');
  const indexes = (token: string, known?: readonly number[]) =>
    Promise.all(filteredReads.map((path, at) => indexOf(token, `${path}${known ? `index=${known[at]}` : ''}`)));
  const isGreater = (now: readonly number[], before: readonly number[]) =>
    t.deepEqual(
      filteredReads.filter((_, at) => !(now[at]! > before[at]!)),
      [],
    );
  await indexes('all');
  const unrelated = await indexes('all');
  const wide = ['read service *', 'read node *', 'read key *', 'read session *', 'read query *'];
  const changes = [
    { token: 'none', change: () => put(policyRow('none', ...wide)) },
    { token: 'none', change: () => put(policyRow('none', 'read node *')) },
    { token: 'none', change: () => put(tokenRow('none', { id: 'none', policies: ['web'] })) },
    { token: '', change: () => send('root', 'PUT', 'agent/token/default', { Token: 'all' }) },
    { token: '', change: () => send('root', 'PUT', 'agent/token/default', { Token: 'web' }) },
  ];
  for (const { change, token } of changes) {
    const before = await indexes(token);
    const waiting = indexes(token, before);
    await change();
    isGreater(await waiting, before);
    isGreater(await indexes(token, before), before);
    isGreater(await indexes(token), before);
  }
  t.deepEqual(await indexes('all'), unrelated);

  const before = await indexes('web');
  const waiting = indexes('web', before);
  await put(modeRow('off'));
  isGreater(await waiting, before);
  const last = await indexOf('web', 'health/service/db');
  await put(instance('db', 'b', '127.0.0.4'));
  t.true((await indexOf('web', `health/service/db?index=${last}`)) > last);
});

test('a default token that changes over a restart gives a greater index, and a key keeps its own', async (t) => {
  const { ask, count, file, indexOf, saved, send, start } = await started(t, 'enforce');
  const first = await start(`--acl-default-token-file=${file('default', 'all\n')}`);
  await comesTo(() => count('', 'db'), 1);
  await send('all', 'PUT', 'kv/web/a', 1);
  const [entry] = (await (await ask('', '/v1/kv/web/a')).json()) as { ModifyIndex: number }[];
  const before = await indexOf('', 'kv/web/?recurse');
  await eventually('the ACLs are saved', () => existsSync(saved));
  await first.end('SIGKILL');
  await start(`--acl-default-token-file=${file('default', 'web\n')}`);
  t.true((await indexOf('', `kv/web/?recurse&index=${before}`)) > before);
  t.is(await indexOf('', 'kv/web/a'), entry!.ModifyIndex);
});

test('rules are about the name that was registered, in every read', async (t) => {
  const { ask, count, file, lookUp, put, register, send, start } = await started(t, 'enforce');
  await put(
    ...holderRows('most', 'write service *', 'read node *', 'deny service secret/*', 'deny service db'),
    ...holderRows('team', 'write service team/*', 'read node *'),
  );
  await start(`--acl-default-token-file=${file('default', 'team\n')}`);
  await comesTo(() => register('team', 'team/x'), 200);
  const Check = { Name: 'c', TTL: '1h', Status: 'passing' };
  await send('root', 'PUT', 'agent/service/register', { Name: 'secret/db', ID: 'one', Check });
  for (const Service of ['secret/far', 'team/far'])
    await send('root', 'PUT', 'catalog/register', { Node: 'far', Address: '127.0.0.9', Service: { Service } });
  await send('root', 'POST', 'query', { Name: 'q', Service: { Service: 'team/far' } });
  await comesTo(
    () => Promise.all([count('team', 'team/x'), count('team', 'team/far'), count('all', 'secret/db')]),
    [1, 1, 1],
  );
  await comesTo(() => Promise.all(['team-far.service', 'q.query'].map(lookUp)), ['127.0.0.9', '127.0.0.9']);
  const get = [{ Service: { Verb: 'get', Node: 'far', Service: { ID: 'team/far' } } }];
  t.regex(await send('team', 'PUT', 'txn', get), /team-far/);

  const paths = [
    'catalog/services',
    'catalog/node/far',
    'health/node/h',
    'health/state/any',
    'health/service/secret-db',
  ];
  for (const path of paths) {
    t.regex(await (await ask('all', `/v1/${path}`)).text(), /secret/, path);
    t.notRegex(await (await ask('most', `/v1/${path}`)).text(), /secret/, path);
  }
  const callers = (token: string, name: string) => ask(token, `/v1/rollcall/callers/${name}`);
  t.is((await callers('team', 'team-x')).status, 200);
  t.notRegex(await (await callers('team', 'secret-db')).text(), /secret\/db/);
  t.is((await callers('most', 'secret-db')).status, 403);
  const isFiltered = async (tag: string) =>
    (await ask('team', `/v1/health/service/secret-db?tag=${tag}`)).headers.has('X-Consul-Results-Filtered-By-ACLs');
  t.true(await isFiltered('guessed'), 'the header does not tell whether a hidden service has a tag');
  t.deepEqual(
    await Promise.all([register('most', 'DB'), register('most', 'secret.db'), register('team', 'team-y')]),
    [403, 403, 403],
  );
});

test('an address that names a prepared query has its records, and follows its result', async (t) => {
  const { count, file, lookUp, put, send, start } = await started(t, 'enforce');
  await start(`--acl-default-token-file=${file('default', 'all\n')}`);
  await comesTo(() => count('', 'db'), 1);
  await send('root', 'POST', 'query', { Name: 'geo.db', Token: 'web', Service: { Service: 'web' } });
  await put(instance('alias', 'a', 'geo.db.query.rollcall.internal'));
  await comesTo(() => lookUp('alias.service'), '127.0.0.1');
  await put(policyRow('web', 'read service web', 'read node b'));
  await comesTo(() => lookUp('alias.service'), '127.0.0.2');
});

test('a public value is no credential, and metrics name only what their client may read', async (t) => {
  const { ask, count, endpoint, file, other, put, register, start, status } = await started(t, 'enforce');
  const accessor = '5a8b2f0e-1111-4222-8333-444455556666';
  await put(
    tokenRow('anonymous', { id: anonymousToken.id, policies: ['all'] }),
    tokenRow(accessor, { id: accessor, policies: ['all'] }),
    tokenRow('<hidden>', { policies: ['all'] }),
  );
  const host = await start(
    `--http-token-file=${file('tokens', 'read a-token-that-reads\n')}`,
    `--dns-listen-metrics-urls=http://127.0.0.1:${other}`,
  );
  await comesTo(() => count('all', 'db'), 1);
  for (const token of ['anonymous', anonymousToken.id, accessor, '<hidden>', digestOf('all')]) {
    t.deepEqual([await count(token, 'db'), await status('', `/v1/catalog/services?token=${token}`)], [403, 403], token);
  }
  for (const path of ['/v1/kv/a', '/v1/acl/token/self']) {
    t.regex(await (await ask('<hidden>', path)).text(), /^ACL not found: <hidden> is a placeholder/);
  }
  for (const path of ['/v1/acl/token', '/v1/agent/token/default']) {
    const body = JSON.stringify({ [path.includes('acl') ? 'SecretID' : 'Token']: '<hidden>' });
    t.regex(await (await ask('root', path, { method: 'PUT', body })).text(), /<hidden> is a placeholder/);
  }
  for (const name of ['web', 'payroll', 'mail']) await register('root', name);
  const passing = (text: string) =>
    Array.from(
      text.matchAll(/^rollcall_agent_instances\{service="(.*)",status="passing"\} (\d+)/gm),
      ([, name, n]) => `${name} ${n}`,
    )
      .sort()
      .join();
  const scrape = async (token: string, path = '/metrics') =>
    (await fetch(`http://127.0.0.1:${other}${path}`, { headers: { authorization: `Bearer ${token}` } })).text();
  const all = 'mail 1,payroll 1,web 1';
  const seen = { '': '(hidden) 3', anonymous: '(hidden) 3', web: '(hidden) 2,web 1', all, 'a-token-that-reads': all };
  for (const [token, expected] of Object.entries(seen)) {
    t.deepEqual(
      [passing(await (await ask(token, '/metrics')).text()), passing(await scrape(token))],
      [expected, expected],
      token,
    );
  }
  await host.end('SIGINT');

  const [route] = await freePorts(1);
  await startRollcall(t, [
    'proxy',
    `--endpoints=${endpoint}`,
    `--listen-addr=127.0.0.1:${other}`,
    `--route=${route}=db`,
  ]);
  await eventually('the ACLs', async () => (await scrape('none', '/proxy/status')).includes('hiddenByAcls'));
  t.notRegex((await scrape('none')) + (await scrape('none', '/proxy/status')), /"db"/);
  t.regex(await scrape('all', '/proxy/status'), /"db"/);
});

test('a parameter that narrows has its effect, or is refused', async (t) => {
  const { ask, count, send, start, status } = await started(t, 'enforce');
  await start();
  await comesTo(() => count('all', 'db'), 1);
  for (const ServiceName of ['web', 'db'])
    await send('root', 'PUT', 'acl/token', { ServiceIdentities: [{ ServiceName }] });
  const rows = async (path: string) => ((await (await ask('root', `/v1/${path}`)).json()) as unknown[]).length;
  await comesTo(() => rows('agent/members?segment=_all&filter=Name=="h"'), 1);
  const lists = [
    'acl/tokens?servicename=web',
    'agent/members?filter=Status==4',
    'agent/members?wan=1',
    'health/service/db?peer=x',
  ];
  t.deepEqual(await Promise.all(lists.map(rows)), [1, 0, 0, 0]);
  const refused = [
    ...['GET agent/members?filter=Nome==a', 'GET agent/members?segment=a', 'GET catalog/services?peer=a'],
    ...['GET health/service/db?sameness-group=a', 'GET acl/policies?filter=a==b', 'GET acl/roles?servicename=web'],
    ...['GET session/list?filter=a==b', 'DELETE kv/?recurse&filter=a==b', 'PUT agent/force-leave/a?wan'],
  ];
  for (const [method, path] of refused.map((it) => it.split(' ')))
    t.is(await status('root', `/v1/${path}`, { method: method! }), 400, path);
  await send('root', 'PUT', 'catalog/register', { Node: 'far', Address: '127.0.0.9', NodeMeta: { rack: 'b' } });
  for (const scope of ['PeerName', 'Partition', 'Namespace']) {
    const [node, method] = [{ Node: 'far', [scope]: 'other' }, 'PUT'];
    t.is(await status('root', '/v1/catalog/deregister', { method, body: JSON.stringify(node) }), 400);
    const body = JSON.stringify([{ Node: { Verb: 'delete', Node: node } }]);
    t.is(await status('root', '/v1/txn', { method, body }), 409);
  }
  await comesTo(() => rows('catalog/nodes?node-meta=rack:a&node-meta=rack:b'), 1);
  const harmless = [
    'catalog/service/db?passing&peer=&merge-central-config',
    'catalog/services?tag=a&unknown',
    'agent/self?filter=a==b',
  ];
  for (const path of harmless) t.is(await status('root', `/v1/${path}`), 200, path);
});

test('a folder is listed if any of its keys may be read, and a shortened list is no denial', async (t) => {
  const { ask, put, send, start } = await started(t, 'enforce');
  const host = await start();
  await put(...holderRows('middle', 'read key app/d/b'));
  for (const key of ['d/a', 'd/b', 'd/c', 'e/a']) await send('all', 'PUT', `kv/app/${key}`, 1);
  const listed = async (token) => (await ask(token, '/v1/kv/app/?keys&separator=/&consistent')).json();
  t.deepEqual([await listed('all'), await listed('middle')], [['app/d/', 'app/e/'], ['app/d/']]);
  t.notRegex(host.output(), /ACLs deny/);
});

test('?consistent judges a token by every change that was acknowledged before', async (t) => {
  const { ask, endpoint, other, put, start, status } = await started(t, 'enforce');
  // The host hears of everything late.
  const relay = createServer((near) => {
    const far = connect(Number(new URL(endpoint).port), '127.0.0.1');
    near.on('error', () => far.destroy()).pipe(far);
    far.on('error', () => near.destroy()).on('data', (chunk) => setTimeout(() => near.write(chunk), 150));
    t.teardown(() => void near.destroy());
  }).listen(other, '127.0.0.1');
  t.teardown(() => void relay.close());
  await start(`--endpoints=http://127.0.0.1:${other}`);
  await comesTo(() => status('all', '/v1/kv/shop', { method: 'PUT' }), 200);
  await put(...holderRows('new', 'read key shop'));
  t.is(await status('new', '/v1/kv/shop?consistent'), 200);
  await put(policyRow('new', 'read key other'));
  t.is((await ask('new', '/v1/kv/?keys&consistent').then((answer) => answer.text())).trim(), '[]');
});

test('a request that waits for the cluster is judged by the changes that its host has missed', async (t) => {
  const { endpoint, other, put, saved, start, status } = await started(t, 'enforce');
  const write = () => status('all', '/v1/kv/shop', { method: 'PUT' });
  const first = await start();
  await comesTo(write, 200);
  await eventually('the ACLs are saved', () => existsSync(saved));
  await first.end('SIGKILL');
  await put(policyRow('all', 'read key shop'));
  let mayPass = false;
  const relay = createServer((near) => {
    const far = connect(Number(new URL(endpoint).port), '127.0.0.1');
    far.on('error', () => near.destroy()).pipe(near.on('error', () => far.destroy()));
    void eventually('the request', () => mayPass).then(() => near.pipe(far));
    t.teardown(() => void near.destroy());
  }).listen(other, '127.0.0.1');
  t.teardown(() => void relay.close());
  await start(`--endpoints=http://127.0.0.1:${other}`);

  const body = JSON.stringify([{ KV: { Verb: 'set', Key: 'shop' } }]);
  const waiting = [
    write(),
    status('all', '/V1/KV/shop', { method: 'PUT' }),
    status('all', '/v1/txn?stale', { method: 'PUT', body }),
  ];
  t.is(await status('all', '/v1/agent/services'), 200);
  mayPass = true;

  t.false((await Promise.all(waiting)).includes(200));
  await comesTo(write, 403);
});

test('a write is judged by a change that was made during a silence which its host has not noticed', async (t) => {
  const { endpoint, other, put, start, status } = await started(t, 'log-only');
  const fromCluster: Socket[] = [];
  const relay = createServer((near) => {
    const far = connect(Number(new URL(endpoint).port), '127.0.0.1');
    fromCluster.push(far);
    near
      .on('error', () => far.destroy())
      .pipe(far.on('error', () => near.destroy()).on('data', (it) => near.write(it)));
    t.teardown(() => void near.destroy());
  }).listen(other, '127.0.0.1');
  t.teardown(() => void relay.close());
  await start(`--endpoints=http://127.0.0.1:${other}`);
  const write = () => status('none', '/v1/kv/shop', { method: 'PUT' });
  await comesTo(write, 200);

  for (const socket of fromCluster) socket.pause();
  await put(modeRow('enforce'), [aclVersionRecord.key(), 'enforce']);
  const waiting = write();
  t.is(await status('all', '/v1/agent/services'), 200);
  for (const socket of fromCluster) socket.resume();

  t.is(await waiting, 403);
});
