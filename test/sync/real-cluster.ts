// The program that real-cluster.test.ts runs in a network namespace: the life of a sync between the
// real API server and a secured cluster.

import assert from 'node:assert/strict';
import { eventually } from '../harness/eventually.ts';
import { hostNode } from '../harness/joined-cluster.ts';
import { service, synced } from './objects.ts';
import { RealSite, readerRole, readRules, shop } from './real-site.ts';

const closers = new AsyncDisposableStack();
const scope = { teardown: (end: () => void) => closers.defer(end), passed: false, log: console.log };
try {
  const site = await RealSite.start(scope);
  const { core, kubernetes } = site;
  const ports = [
    { name: 'http', port: 80, targetPort: 8080 },
    { name: 'grpc', port: 81, targetPort: 9090 },
  ];
  await kubernetes.create(`${shop}/services`, service('web', synced, { ports }));
  await kubernetes.create(`${shop}/services`, service('db', synced, { selector: { app: 'web' } }));
  await site.addPod('web', 'web-1', '198.51.100.1');
  await site.addPod('web', 'web-2', '198.51.100.2');

  console.log('two copies join with one token, which allows only some services');
  const token = await core.token('--sync=prod', '--services=web-*');
  const first = await site.sync(token);
  await first.logs(/in sync/);
  const second = await site.sync(token);
  await site.answers('web-shop', '198.51.100.1', '198.51.100.2');
  assert.equal((await site.dns.resolveSrv('web-shop.service.grpc.port.rollcall.internal'))[0]!.port, 9090);
  await first.logs(/may not register db-shop/);
  const role = await core.run('role', 'get', 'rollcall-agent-prod.sync');
  assert.deepEqual(
    [...new Set(role.match(/(?<=prefix )\/rollcall\/(services|nodes)\/[^)]*/g))],
    ['/rollcall/services/web-shop/prod.sync~'],
  );
  const health = await (await fetch(`http://${site.host.endpoint}/v1/health/service/web-shop?passing`)).text();
  assert.match(health, /"external-k8s-ref-name":"web-1".*"Zone":"a"/);

  console.log('a host can take neither the token nor the name of a sync');
  assert.match(await (await hostNode(scope, 'host-b')).refusal(token), /only for the sync "prod"/);
  assert.match(await (await hostNode(scope, 'prod.sync')).refusal(await core.token()), /is that of a sync/);

  console.log('a drain and a terminating pod leave the answers');
  await core.run('service', 'drain', 'web-shop', 'web-1.web.shop');
  await site.answers('web-shop', '198.51.100.2');
  await core.run('service', 'drain', 'web-shop', 'web-1.web.shop', '--undo');
  await site.deletePod('web-2');
  await site.answers('web-shop', '198.51.100.1');
  await eventually('the history', async () =>
    /draining .*the pod is terminating +prod.sync/.test(await core.run('service', 'history', 'web-shop')),
  );

  console.log('a takeover, lost rights and a restart of the API server write nothing');
  const stored = async () =>
    JSON.stringify(JSON.parse(await core.run('get', '--prefix', '/rollcall/services/', '-wjson')).kvs);
  const before = await stored();
  await first.end('SIGTERM');
  await second.logs(/in sync/);
  await kubernetes.send('PATCH', `${readerRole}/sync`, { rules: [] });
  await kubernetes.restartApiServer();
  await second.logs(/cannot use the source/);
  await eventually('the report', async () =>
    /forbidden/.test(await core.run('get', '/rollcall/registry/syncs/prod.sync/status')),
  );
  await kubernetes.send('PATCH', `${readerRole}/sync`, { rules: readRules });
  await second.logs(/the source can be read again/);
  assert.equal(await stored(), before);

  console.log('a revoked token shuts its sync out, and a new one continues');
  await core.run('join-token', 'revoke', token.slice('--join='.length));
  await second.logs(/the token \w+ was revoked/);
  await second.end('SIGKILL');
  const wide = await core.token('--sync=prod');
  const third = await site.sync(wide);
  await site.answers('db-shop', '198.51.100.1');
  await third.logs(/in sync/);
  assert.equal(await third.metric('writes_total'), 2);

  console.log('a narrower token replaces that one for good, and its services go on following their pods');
  await third.end('SIGTERM');
  const fourth = await site.sync(await core.token('--sync=prod', '--services=web-shop'));
  await site.answers('db-shop');
  await site.addPod('web', 'web-3', '198.51.100.3');
  await site.deletePod('web-1', 0);
  await site.answers('web-shop', '198.51.100.3');
  assert.match(await core.run('join-token', 'list'), /sync-prod +revoked.*sync-prod +revoked.*sync-prod +valid/s);

  console.log('"node forget" removes the instances of a sync that does not run');
  const isListed = (pattern: RegExp) =>
    eventually(`${pattern}`, async () => pattern.test(await core.run('node', 'list')));
  await isListed(/prod.sync +- +up/);
  await assert.rejects(core.run('node', 'forget', 'prod.sync'), /is running/);
  await fourth.end('SIGTERM');
  await isListed(/no copy of this sync is working/);
  await core.run('node', 'forget', 'prod.sync');
  await site.answers('web-shop');
  scope.passed = true;
} finally {
  await closers.disposeAsync();
}
