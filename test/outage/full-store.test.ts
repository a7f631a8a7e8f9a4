// An application fills the store of a core node, and that of an etcd, while hosts come and go.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import test from 'ava';
import { samplesOf } from '../../cli/doctor/metric-samples.ts';
import { limitMetric } from '../../common/metrics/limit-metrics.ts';
import { runToEnd } from '../cli/verb-run.ts';
import { Etcd } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { freePort, freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { withEtcd } from '../harness/tools.ts';

const quota = `--quota-backend-bytes=${4 * 1024 * 1024}`;

async function startAgent(t, endpoint, node, ...flags) {
  const address = `127.0.0.1:${await freePort()}`;
  const own = ['--node', node, '--http-addr', address, '--advertise', '127.0.0.1', '--data-dir', memoryDirectory(t)];
  const process = await startRollcall(t, ['agent', '--endpoints', endpoint, '--lease-ttl=3s', ...own, ...flags]);
  const call = async (method, path, body = undefined) => {
    const response = await fetch(`http://${address}/v1/${path}`, { method, body });
    return { status: response.status, text: await response.text() };
  };
  // The keeper holds no instance whose address and port another one has.
  const register = async (Name, ID, port = undefined) => {
    const Check = { TTL: '10m', Status: 'passing' };
    return call('PUT', 'agent/service/register', JSON.stringify({ Name, ID, Port: port ?? (await freePort()), Check }));
  };
  const passing = async (name) =>
    JSON.parse((await call('GET', `health/service/${name}?passing`)).text).map(({ Service }) => Service.ID);
  const shows = (name, ids) =>
    eventually(`${name} is ${ids} on ${node}`, async () => String((await passing(name)).sort()) === ids);
  return { call, passing, process, register, shows, url: `http://${address}` };
}

async function fill({ call }) {
  for (let at = 0; (await call('PUT', `kv/uploads/${at}`, Buffer.alloc(200_000))).status === 200;) at++;
}

/** Leaves the store full. `a` follows everything, and `c` only what it uses. */
async function loseHostAndLock(t, endpoint) {
  const [a, b, c] = await Promise.all([
    startAgent(t, endpoint, 'a'),
    startAgent(t, endpoint, 'b'),
    startAgent(t, endpoint, 'c', '--follow=used'),
  ]);
  const living = createServer((socket) => socket.destroy());
  const port = await freePort();
  await new Promise((resolve) => living.listen(port, '127.0.0.1', resolve));
  t.teardown(() => living.close());
  await Promise.all([a.register('web', '1'), a.register('web', '2'), b.register('web', '3')]);
  await Promise.all([b.register('db', '4', port), b.register('mail', '6')]);
  for (const reader of [a, c])
    await Promise.all([reader.shows('web', '1,2,3'), reader.shows('db', '4'), reader.shows('mail', '6')]);
  const lock = async (key, Behavior) => {
    const { ID } = JSON.parse((await a.call('PUT', 'session/create', JSON.stringify({ Behavior }))).text);
    t.is((await a.call('PUT', `kv/${key}?acquire=${ID}`, 'x')).text.trim(), 'true');
    return ID;
  };
  const sessions = [await lock('shop/leader', 'release'), await lock('shop/worker', 'delete')];
  await fill(a);

  for (const id of sessions) t.is((await a.call('PUT', `session/destroy/${id}`)).status, 200);
  const entries = JSON.parse((await c.call('GET', 'kv/shop/?recurse')).text);
  t.deepEqual(
    entries.map(({ Key, Session }) => [Key, Session]),
    [['shop/leader', undefined]],
  );
  for (const key of ['leader', 'worker']) t.is((await a.call('DELETE', `kv/shop/${key}`)).status, 200);
  t.is((await a.call('GET', 'kv/shop/?keys')).status, 404);

  await b.process.end('SIGKILL');
  // The last instance of a service stays only while it accepts connections.
  for (const reader of [a, c]) await Promise.all([reader.shows('web', '1,2'), reader.shows('mail', '')]);
  for (const reader of [a, c]) t.deepEqual(await reader.passing('db'), ['4']);
  return { a, c };
}

test('discovery goes on in a full store, doctor names the cause, and deleting keys heals it', async (t) => {
  t.timeout(180_000);
  const [client, peer] = await freePorts(2);
  const endpoint = `http://127.0.0.1:${client}`;
  await startRollcall(t, [...serverArgs(memoryDirectory(t), { client, peer }), quota]);
  const { a, c } = await loseHostAndLock(t, endpoint);

  const d = await startAgent(t, endpoint, 'd');
  await d.register('web', '5');
  await a.call('PUT', 'agent/check/fail/service:1');
  await c.shows('web', '2,5');
  t.is((await runToEnd(['--endpoints', endpoint, 'node', 'drain', 'd'])).exitCode, 0);
  await c.shows('web', '2');
  const { stdout } = await runToEnd(['--endpoints', endpoint, 'doctor']);
  t.regex(stdout, /space: the store uses 9\d% of its quota.* taken by \/rollcall-kv\/data\/uploads\/ \(4 MiB\)/);
  t.regex((await a.call('PUT', 'kv/small', 'x')).text, /space exceeded/);
  const metrics = await Promise.all([endpoint, a.url].map(async (url) => (await fetch(`${url}/metrics`)).text()));
  const limits = samplesOf(metrics.join(''), limitMetric);
  t.true(limits.find(({ labels }) => labels.limit === 'stored bytes').value > 0.9);
  const manual = readFileSync(`${import.meta.dirname}/../../docs/reference/capacity.md`, 'utf8');
  t.deepEqual(
    limits.filter(({ labels }) => !manual.includes(`\`${labels.limit}\``)),
    [],
  );

  await a.call('DELETE', 'kv/uploads/?recurse');
  await eventually('the alarm has ended', async () => (await a.call('PUT', 'kv/small', 'x')).status === 200);
});

withEtcd('on a full etcd, dead and deregistered instances leave the answers', async (t) => {
  t.timeout(180_000);
  const { a, c } = await loseHostAndLock(t, (await Etcd.start(t, { flags: [quota] })).endpoint);
  await a.call('PUT', 'agent/service/deregister/1');
  for (const reader of [a, c]) await reader.shows('web', '2');
});
