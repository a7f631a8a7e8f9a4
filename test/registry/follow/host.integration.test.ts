// `--follow used` as clients see it: DNS, the agent's API and the proxy of one host.

import { existsSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { dnsClient } from '../../harness/dns-client.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';

const domain = 'rollcall.internal';

async function started(t: ExecutionContext) {
  const [client, peer, api, dns, http] = await freePorts(5);
  const backend = createServer((_, response) => response.end('hello'));
  await new Promise<void>((resolve) => backend.listen(0, '127.0.0.1', resolve));
  t.teardown(() => void backend.close().closeAllConnections());
  const { port } = backend.address() as AddressInfo;
  const server = await startRollcall(t, serverArgs(memoryDirectory(t), { client: client!, peer: peer! }));
  for (const name of ['a', 'b', 'c', 'd', 'unused']) {
    const [key, value] = [`/rollcall/services/${name}/1`, `127.0.0.1:${port}`].map((text) => btoa(text));
    await fetch(`http://127.0.0.1:${client}/v3/kv/put`, { method: 'POST', body: JSON.stringify({ key, value }) });
  }
  const dataDir = memoryDirectory(t);
  const startHost = (follow: string) =>
    startRollcall(t, [
      ...['host', `--endpoints=127.0.0.1:${client}`, `--follow=${follow}`, `--data-dir=${dataDir}`, '--node=h'],
      '--follow-services=idle',
      ...[`--http-addr=${api}`, `--dns-listen=${dns}`, '--proxy-listen-addr=0', `--proxy-http-listen=${http}`],
    ]);
  const resolver = dnsClient(dns);
  const code = (error: NodeJS.ErrnoException) => error.code;
  const ask = (path: string, init?: RequestInit) => fetch(`http://127.0.0.1:${api}/v1/${path}`, init);
  const overDns = (name: string) => resolver.resolve4(`${name}.service.${domain}`).then(({ length }) => length, code);
  const overApi = (name: string) =>
    ask(`health/service/${name}`).then(async (it) => (it.ok ? ((await it.json()) as unknown[]).length : it.status));
  const overProxy = (name: string) =>
    new Promise<string>((resolve, reject) => {
      const headers = { host: `${name}.service.${domain}` };
      get({ host: '127.0.0.1', port: http, headers, agent: false }, async (response) =>
        resolve(`${response.statusCode} ${(await response.toArray()).join('')}`),
      ).on('error', reject);
    });
  return { client, server, dataDir, startHost, resolver, ask, overDns, overApi, overProxy };
}

test('first uses are answered; after a restart in an outage, used services are, and others are errors', async (t) => {
  const { server, dataDir, startHost, overDns, overApi, overProxy } = await started(t);
  const first = await startHost('used');
  await eventually('the host answers', async () => (await overDns('d')) === 1);
  t.deepEqual([await overDns('a'), await overApi('b'), await overProxy('c')], [1, 1, '200 hello']);
  t.deepEqual([await overDns('nope'), await overApi('nope')], ['ENOTFOUND', 0]);
  await eventually('a copy is saved', () => existsSync(join(dataDir, 'registry.gz')));
  await first.end('SIGTERM');
  await server.end('SIGKILL');
  const second = await startHost('used');
  await eventually('the copy is used', async () => (await overDns('d')) === 1);
  t.deepEqual([await overApi('a'), await overProxy('b'), await overDns('c')], [1, '200 hello', 1]);
  t.deepEqual([await overDns('unused'), await overApi('unused')], ['ESERVFAIL', 500]);
  t.deepEqual([await overDns('idle'), await overApi('idle')], ['ENOTFOUND', 0]);
  t.regex(await overProxy('unused'), /^503 /);
  await second.end('SIGKILL');
  const whole = await startHost('all');
  await eventually('a part is not taken for the whole', () => whole.output().includes('only the services that were'));
  t.is(await overDns('unused'), 'ESERVFAIL');
});

test('clients read their own writes, blocking queries wake, and questions about everything are complete', async (t) => {
  const { startHost, resolver, ask, overDns, overApi } = await started(t);
  const host = await startHost('used');
  await eventually('the host answers', async () => (await overDns('d')) === 1);
  const register = (Name: string) => ask('agent/service/register', { method: 'PUT', body: JSON.stringify({ Name }) });
  await register('first');
  await eventually('the agent has a lease', async () => (await overApi('first')) === 1);
  for (const name of ['web', 'Mail', 'web']) {
    const before = await overApi(name);
    await register(name);
    const registered = await overApi(name);
    await ask(`agent/service/deregister/${name}`, { method: 'PUT' });
    t.deepEqual([before, registered, await overApi(name)], [0, 1, 0]);
  }
  const index = (await ask('health/service/late')).headers.get('x-consul-index');
  const waiting = ask(`health/service/late?index=${index}`);
  await register('late');
  t.is(((await (await waiting).json()) as unknown[]).length, 1);
  t.deepEqual(await resolver.resolve4(`h.node.${domain}`), ['127.0.0.1']);
  t.notRegex(host.output(), /following the whole registry/);
  const all = (await (await ask('catalog/services')).json()) as object;
  t.deepEqual(Object.keys(all).sort(), ['a', 'b', 'c', 'd', 'first', 'late', 'unused']);
});

test('a forwarded call that is stuck on its way to the cluster does not hold up registrations', async (t) => {
  const [client, peer, relayPort, api, proxy] = await freePorts(5);
  await startRollcall(t, serverArgs(memoryDirectory(t), { client: client!, peer: peer! }));
  let isStuck = false;
  const relay = createTcpServer((near) => {
    const far = connect(client!, '127.0.0.1');
    for (const socket of [near, far]) {
      socket.on('error', () => {});
      t.teardown(() => void socket.destroy());
    }
    far.pipe(near);
    near.on('data', (bytes: Buffer) => {
      if (!bytes.includes('stuck-key')) return void far.write(bytes);
      isStuck = true;
      near.pause();
    });
  });
  await new Promise<void>((resolve) => relay.listen(relayPort, '127.0.0.1', resolve));
  t.teardown(() => void relay.close());
  await startRollcall(t, [
    ...['host', `--endpoints=127.0.0.1:${relayPort}`, '--dns=false', `--http-addr=${api}`],
    ...[`--proxy-listen-addr=${proxy}`, '--proxy-write-timeout=1h'],
  ]);
  const post = (port: number, path: string, body: object) =>
    fetch(`http://127.0.0.1:${port}/v3/kv/${path}`, { method: 'POST', body: JSON.stringify(body) });
  post(proxy!, 'put', { key: btoa('stuck-key') }).catch(() => {});
  await eventually('the call is stuck', () => isStuck);
  await fetch(`http://127.0.0.1:${api}/v1/agent/service/register`, { method: 'PUT', body: '{"Name":"web"}' });
  const keys = { key: btoa('/rollcall/services/web/'), range_end: btoa('/rollcall/services/web0') };
  const stored = async () => ((await (await post(client!, 'range', keys)).json()) as { kvs?: unknown[] }).kvs;
  t.is((await eventually('the service is stored', stored)).length, 1);
});

test('a client that polls for an absent service gets it once another host has registered it', async (t) => {
  const { client, startHost, overDns, overApi } = await started(t);
  const host = await startHost('used');
  await eventually('the keeper', () => host.output().includes('now the keeper'));
  await eventually('the host answers', async () => (await overDns('d')) === 1);
  t.deepEqual([await overApi('late'), await overApi('late')], [0, 0]);
  const body = JSON.stringify({ key: btoa('/rollcall/services/late/1'), value: btoa('127.0.0.1:80') });
  await fetch(`http://127.0.0.1:${client}/v3/kv/put`, { method: 'POST', body });
  await eventually('the service', async () => (await overApi('late')) === 1);
});
