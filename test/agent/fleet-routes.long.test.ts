// What runs beside real hosts: events, monitoring, and the scripts that remove a machine.

import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import test from 'ava';
import { missingRoutes } from '../../agent/requests/not-offered.ts';
import { certificates } from '../harness/certificates.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { foundCluster, hostNode, type Machine } from '../harness/joined-cluster.ts';
import { nextEvent } from '../harness/next-event.ts';
import { send } from '../harness/real-consul.ts';
import { execute, memoryDirectory, spawnProgram, startRollcall } from '../harness/rollcall.ts';
import { withOpenssl, withTools } from '../harness/tools.ts';
import { comesTo, startBridgedSite } from '../sync/consul/bridged-site.ts';

const ask = (host: Machine, request: string, body?: unknown, token = '') => {
  const [method = '', path] = request.split(' ');
  return send(`http://${host.endpoint}/v1/${path}`, { method, body, token });
};
const membersOf = async (host: Machine) =>
  (await ask(host, 'GET agent/members')).json.map((it) => `${it.Name} ${it.Status}`).sort();

withTools('consul')('events reach every host that they mean, and only hosts with the right fire them', async (t) => {
  const [core] = await foundCluster(t, 1);
  const [a, b] = await Promise.all([
    (await hostNode(t, 'a')).start(await core.token('--kv')),
    (await hostNode(t, 'b')).start(await core.token()),
  ]);
  await b.register('web');
  await core.hasInstances('web/b');
  const watch = spawnProgram(t, ['consul', 'watch', `-http-addr=${b.endpoint}`, '-type=event', '-name=deploy', 'cat']);
  await watch.waitFor('[]');
  const fire = (...args: string[]) => execute('consul', ['event', `-http-addr=${a.endpoint}`, '-name=deploy', ...args]);
  t.like(await fire('-node=^a$', 'not for b'), { code: 0 });
  t.like(await fire('-service=web', 'v2'), { code: 0 });
  await watch.waitFor(btoa('v2'));
  t.false(watch.stdout.includes(btoa('not for b')));
  t.like((await ask(a, 'GET event/list')).json, [{ NodeFilter: '^a$' }]);

  const refused = [
    'event/fire/',
    'event/fire/x?tag=a',
    'event/fire/x?node=(',
    'event/fire/_rexec',
    'event/fire/x?dc=dc9',
  ];
  t.deepEqual(
    await Promise.all(refused.map(async (path) => (await ask(a, `PUT ${path}`)).status)),
    [400, 400, 400, 400, 500],
  );
  t.is((await ask(a, 'PUT event/fire/x', 'x'.repeat(8193))).status, 413);
  t.regex((await ask(b, 'PUT event/fire/x')).text, /^Permission denied.*auth setup --agent b --kv/);
  await b.process.end('SIGTERM');
  await b.start();
  t.is((await ask(b, 'GET event/list')).text, '[]', 'a watch that reconnects repeats none');
});

test('ACLs decide about events and monitoring, and the built-in policy reads all of it', async (t) => {
  const [core] = await foundCluster(t, 1);
  const root = (await core.run('acl', 'bootstrap')).trim();
  await core.run('acl', 'enable', '--force');
  const host = await (await hostNode(t, 'a')).start(await core.token('--kv', '--acl'));
  await comesTo(() => host.readiness(), '{"health":"true","reason":""}');
  await ask(host, 'PUT acl/policy', { Name: 'team/deploy', Rules: 'event "deploy" { policy = "write" }' }, root);
  const tokenWith = async (Name: string) => (await ask(host, 'PUT acl/token', { Policies: [{ Name }] }, root)).json;
  const [{ SecretID: deployer }, reader] = [
    await tokenWith('team/deploy'),
    await tokenWith('builtin/global-read-only'),
  ];
  const statuses = (token: string, ...requests: string[]) =>
    Promise.all(requests.map(async (request) => (await ask(host, request, undefined, token)).status));
  const reads = ['agent/metrics', 'operator/raft/configuration', 'acl/policy/name/builtin%252Fglobal-read-only'].map(
    (it) => `GET ${it}`,
  );

  t.deepEqual(
    await statuses(deployer, 'PUT event/fire/deploy', 'PUT event/fire/other', ...reads),
    [200, 403, 403, 403, 403],
  );
  t.deepEqual(
    await statuses(reader.SecretID, ...reads, 'PUT agent/leave', 'PUT agent/force-leave/b'),
    [200, 200, 200, 403, 403],
  );
  await ask(host, 'PUT event/fire/other', '', root);
  const counts = [deployer, reader.SecretID, ''].map(
    async (it) => (await ask(host, 'GET event/list', undefined, it)).json.length,
  );
  t.deepEqual(await Promise.all(counts), [1, 2, 0]);
  const log = await fetch(`http://${host.endpoint}/v1/agent/monitor`, {
    headers: { 'x-consul-token': reader.SecretID },
  });
  await ask(host, `DELETE acl/token/${reader.AccessorID}`, undefined, root);
  await t.throwsAsync(log.text(), undefined, 'the stream ends with its token');
});

test('monitoring gets figures, the health of the core nodes, and the log', async (t) => {
  const [core, second, third] = await foundCluster(t, 3);
  const host = await (await hostNode(t, 'a')).start(await core.token(), '--log-level=error');
  const health = async () => {
    const { json, status } = await ask(host, 'GET operator/autopilot/health');
    return [status, json?.FailureTolerance, json?.Servers.filter((it) => it.Leader).length];
  };
  await comesTo(health, [200, 1, 1]);
  const { Servers } = (await ask(host, 'GET operator/raft/configuration')).json;
  t.deepEqual(Servers.map((it) => it.Address).sort(), (await ask(host, 'GET status/peers')).json);
  const gauges = (await ask(host, 'GET agent/metrics')).json.Gauges.map((it) => it.Name);
  t.deepEqual(gauges, ['consul.runtime.alloc_bytes', 'consul.runtime.sys_bytes', 'consul.agent.tls.cert.expiry']);
  t.regex(
    (await ask(host, 'GET agent/metrics?format=prometheus')).text,
    /^consul_client_rpc [1-9].*^rollcall_agent_has_lease 1/ms,
  );

  const readers = await Promise.all(
    Array.from({ length: 17 }, () => fetch(`http://${host.endpoint}/v1/agent/monitor`)),
  );
  t.is(readers.filter(({ status }) => status === 429).length, 1);
  await host.register('web');
  await core.hasInstances('web/a');
  await third!.process.end('SIGKILL');
  await comesTo(health, [429, 0, 1]);
  await second!.process.end('SIGKILL');
  await comesTo(health, [429, 0, 0]);
  await comesTo(async () => (await ask(host, 'GET operator/raft/configuration?stale')).json?.Servers.length, 3);
  t.is((await ask(host, 'GET operator/raft/configuration')).status, 500);
  await host.process.end('SIGTERM');
  t.regex(
    await readers.find(({ ok }) => ok)!.text(),
    /^\S+Z \[INFO\] {2}agent: registered: key=\/rollcall\/services\/web\//m,
  );
});

test('leave removes a host before it answers, and force-leave one that is gone, but none that runs', async (t) => {
  const [core] = await foundCluster(t, 1);
  const token = await core.token();
  const start = async (name: string, ...flags: string[]) => (await hostNode(t, name)).start(token, ...flags);
  const [a, b, c] = await Promise.all([start('a'), start('b', '--lease-ttl=6s'), start('c', '--leave-exit-code=79')]);
  await Promise.all([b.register('db'), c.register('web')]);
  await core.hasInstances('db/b', 'web/c');
  await comesTo(() => membersOf(a), ['a 1', 'b 1', 'c 1']);
  t.regex((await ask(a, 'PUT agent/force-leave/b')).text, /^Permission denied.*--keeper a/);
  await core.run('auth', 'setup', '--keeper=a');
  const forceLeave = async (node: string) => (await ask(a, `PUT agent/force-leave/${node}?prune`)).status;
  await comesTo(() => Promise.all(['a', 'c'].map(forceLeave)), [200, 200]);
  await core.hasInstances('db/b', 'web/c');

  t.is((await ask(c, 'PUT agent/leave')).status, 200);
  t.notRegex(await core.run('get', '--prefix', '--keys-only', '/rollcall/services/'), /web/);
  t.is((await c.process.ended).code, 79);
  await b.process.end('SIGKILL');
  t.deepEqual(await Promise.all(['b', 'c', 'typo'].map(forceLeave)), [200, 200, 404]);
  await comesTo(() => membersOf(a), ['a 1']);
  await eventually('the expiry in the history', async () => /expired/.test(await core.run('service', 'history', 'db')));
  t.deepEqual([await membersOf(a), (await ask(a, 'GET health/service/db')).json], [['a 1'], []]);
});

withTools('consul')('no session is made and no key is changed while a host keeps them in Consul', async (t) => {
  const site = await startBridgedSite(t);
  await site.bridge();
  const [moved, other] = await Promise.all([site.host('a', `--consul-forward=${site.consul.url}`), site.host('b')]);
  const create = () =>
    other.put('session/create').then(
      () => 'made',
      ({ message }) => message,
    );

  const refusal = await eventually('a refusal', () => create().then((it) => it !== 'made' && it));

  t.regex(refusal, /a keeps its locks in Consul/);

  t.like(await site.rollcall('kv', 'import', '[{"key":"port","value":"MQ=="}]'), { stdout: 'Imported: port\n' });
  for (const verb of ['put', 'delete', 'rollback'])
    t.regex((await site.rollcall('kv', verb, 'port')).stderr, /nothing was changed: a reads its keys from Consul/);
  t.is((await site.rollcall('kv', 'get', 'port')).stdout, '1\n');

  await moved.running.end('SIGINT');
  await comesTo(create, 'made');
  t.regex((await site.rollcall('kv', 'delete', 'port')).stdout, /^Success/);
});

withTools('consul')('a node keeps its id from Consul, and has its region', async (t) => {
  const site = await startBridgedSite(t);
  await Promise.all([site.consul.joinAgent('a'), site.bridge()]);
  const { ID } = (await site.consul.call('GET', 'catalog/node/a')).json.Node;
  const flags = [`--data-dir=${memoryDirectory(t)}`, '--region=north'];
  const moving = await site.host('a', ...flags, `--consul-forward=${site.consul.url}`);
  await comesTo(async () => (await moving.get('agent/self')).Config.NodeID, ID);
  await moving.running.end('SIGINT');

  const [host, other] = await Promise.all([site.host('a', ...flags), site.host('b')]);
  await host.put('agent/service/register', { Name: 'web', Port: 80, Locality: { Zone: 'north-a' } });
  await other.has('web', 'a web');
  t.like(await other.get('health/service/web'), [
    { Node: { ID }, Service: { Locality: { Region: 'north', Zone: 'north-a' } } },
  ]);
  const filter = encodeURIComponent(`Tags.id == "${ID}" and Tags["other"] != x`);
  t.like(await other.get(`agent/members?filter=${filter}`), [{ Name: 'a' }]);
});

withOpenssl('one agent serves HTTP and HTTPS, and a write to a missing feature is an error', async (t) => {
  const authority = await certificates(t);
  const [{ cert, key }, [http, https]] = await Promise.all([authority.issue('agent'), freePorts(2)]);
  const ports = [`--http-addr=${http}`, `--https-addr=${https}`, `--cert-file=${cert}`, `--key-file=${key}`];
  await startRollcall(t, ['agent', '--endpoints=127.0.0.1:1', '--advertise=127.0.0.1', ...ports]);
  const [secure] = await nextEvent(
    get(`https://127.0.0.1:${https}/v1/agent/self`, { ca: readFileSync(authority.cert) }),
    'response',
  );
  t.is(secure.resume().statusCode, 200);

  t.is((await fetch(`http://127.0.0.1:${http}/v1/acl/login`, { method: 'POST' })).status, 500, 'ACLs may be on');

  const manual = readFileSync(new URL('../../docs/reference/consul-differences.md', import.meta.url), 'utf8');
  for (const path of missingRoutes.keys()) {
    const { status } = await fetch(`http://127.0.0.1:${http}/v1/${path}`, { method: 'PUT' });
    t.is(status, path.startsWith('acl/') ? 401 : 400, path);
    t.true(manual.includes(`\`${path}\``), `the manual names ${path}`);
  }
});
