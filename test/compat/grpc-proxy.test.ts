// Hosts and client commands behind the grpc-proxy of a real etcd.

import type { ExecutionContext } from 'ava';
import { Etcd, etcdctl } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, spawnProgram, spawnRollcall } from '../harness/rollcall.ts';
import { withEtcd } from '../harness/tools.ts';

async function proxied(t: ExecutionContext) {
  const etcd = await Etcd.start(t);
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const places = ['--listen-addr', address, '--advertise-client-url', address, '--data-dir', memoryDirectory(t)];
  spawnProgram(t, ['etcd', 'grpc-proxy', 'start', '--endpoints', etcd.endpoint, ...places]);
  await eventually('the proxy is healthy', async () => (await fetch(`http://${address}/health`)).ok);
  const host = async (follow: string) => {
    const [api, port] = await freePorts(2);
    const listeners = ['--http-addr', `127.0.0.1:${api}`, '--proxy-listen-addr', `127.0.0.1:${port}`, '--dns=false'];
    const identity = ['--node', follow, '--advertise', '127.0.0.1', '--data-dir', memoryDirectory(t)];
    spawnRollcall(t, ['host', '--endpoints', address, '--follow', follow, ...identity, ...listeners]);
    const ask = (path: string, init?: RequestInit): Promise<Response> => fetch(`http://127.0.0.1:${api}/${path}`, init);
    await eventually('the host is ready', async () => (await ask('readyz')).ok);
    const answers = (ids: string): Promise<true> =>
      eventually(`${follow} answers "${ids}" as current`, async () => {
        const answer = await ask('v1/catalog/service/web');
        const found = ((await answer.json()) as { ServiceID: string }[]).map(({ ServiceID }) => ServiceID);
        return found.sort().join() === ids && answer.headers.get('x-consul-knownleader') === 'true';
      });
    return { ask, answers, etcdPort: `127.0.0.1:${port}` };
  };
  return { etcd, address, hosts: [await host('all'), await host('used')] as const };
}

withEtcd.serial('hosts behind the grpc-proxy follow services and keys, also into a new cluster', async (t) => {
  const { etcd, hosts } = await proxied(t);
  const allAnswer = (ids: string): Promise<unknown> => Promise.all(hosts.map(({ answers }) => answers(ids)));
  await hosts[0].ask('v1/agent/service/register', { method: 'PUT', body: '{"Name":"web","ID":"a","Port":80}' });
  await allAnswer('a');
  await etcdctl(etcd.endpoint, 'put', '/rollcall/services/web/b', '127.0.0.1:81');
  await allAnswer('a,b');

  const index = (await hosts[1].ask('v1/kv/colour')).headers.get('x-consul-index');
  const waiting = hosts[1].ask(`v1/kv/colour?raw&index=${index}`);
  await hosts[0].ask('v1/kv/colour', { method: 'PUT', body: 'green' });
  t.is(await (await waiting).text(), 'green');

  // The new cluster must stay below this revision.
  for (let count = 0; count < 100; count++) await hosts[0].ask('v1/kv/count', { method: 'PUT', body: `${count}` });
  await etcdctl(etcd.endpoint, 'put', '/rollcall/services/web/c', '127.0.0.1:82');
  await allAnswer('a,b,c');
  await etcd.kill();
  etcd.wipe();
  await etcd.restart();
  await allAnswer('a');
});

withEtcd.serial('watches of the command line and of the etcd port work behind the grpc-proxy', async (t) => {
  const { etcd, address, hosts } = await proxied(t);
  const watchers = [address, hosts[0].etcdPort].flatMap((endpoint) =>
    ['x', 'y'].map((key) => ({ key, watcher: spawnRollcall(t, ['watch', '--endpoints', endpoint, '--rev=1', key]) })),
  );
  for (const value of ['first', 'second']) {
    for (const key of ['x', 'y']) await etcdctl(etcd.endpoint, 'put', key, `${key}-${value}`);
    await eventually(`all watchers have the ${value} value`, () =>
      watchers.every(({ key, watcher }) => watcher.output().includes(`${key}-${value}`)),
    );
  }
  for (const { key, watcher } of watchers)
    t.deepEqual(watcher.output().match(/.-\w+/g), [`${key}-first`, `${key}-second`]);
});
