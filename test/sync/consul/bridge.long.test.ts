// `rollcall sync consul` between a real Consul and real hosts.

import { withTools } from '../../harness/tools.ts';
import { bridgeRules, comesTo, startBridgedSite } from './bridged-site.ts';

const withConsul = withTools('consul');

withConsul("hosts answer with Consul's services and nodes, and follow their changes", async (t) => {
  const site = await startBridgedSite(t);
  const details = { Tags: ['v2'], Meta: { owner: 'shop' }, Weights: { Passing: 7, Warning: 2 } };
  await site.register('vm-a', 'web', 'passing', details);
  await site.register('vm-b', 'web', 'critical');
  await site.register('vm-b', 'plain', undefined);
  const [host] = await Promise.all([site.host('host-1', '--follow=used'), site.bridge()]);
  await host.has('web', 'vm-a web', 'vm-b web critical');
  t.like(await host.get('health/service/web?passing'), [{ Node: { Address: '127.0.0.97' }, Service: details }]);
  t.deepEqual(await host.dns.resolve4('v2.web.service.consul'), ['127.0.0.97']);
  t.like(await host.dns.resolveSrv('web.service.consul'), [{ port: 80, weight: 7 }]);
  t.deepEqual(await host.dns.resolve4('vm-b.node.consul'), ['127.0.0.98']);
  t.deepEqual(await host.dns.resolve4('consul.service.consul'), ['127.0.0.1']);
  t.like(await host.get('catalog/node/vm-b'), { Services: { plain: { Port: 80 }, web: { Port: 80 } } });

  // As in Consul, DNS has an instance with a warning, and ?passing has not.
  await site.register('vm-a', 'web', 'warning', details);
  await host.has('web', 'vm-a web warning', 'vm-b web critical');
  t.like(await host.dns.resolveSrv('web.service.consul'), [{ weight: 2 }]);
  t.deepEqual(await host.get('health/service/web?passing'), []);

  // No list names the service of this change.
  await site.register('vm-b', 'plain', undefined, { Port: 81 });
  await comesTo(async () => (await host.dns.resolveSrv('plain.service.consul'))[0]?.port, 81);
  const disk = { CheckID: 'disk', Name: 'disk', Status: 'critical' };
  await site.put('catalog/register', { Node: 'vm-b', Address: '127.0.0.98', Check: disk });
  await host.has('plain', 'vm-b plain critical');
  await site.put('catalog/deregister', { Node: 'vm-b' });
  await host.has('plain');
  await host.has('web', 'vm-a web warning');
  const nodes = async () => ((await host.get('catalog/nodes')) as { Node: string }[]).map(({ Node }) => Node);
  await comesTo(nodes, ['consul-server', 'host-1', 'vm-a']);
});

withConsul('Consul lists our instances, nothing is copied back, and a restart writes nothing', async (t) => {
  const site = await startBridgedSite(t);
  await site.register('vm-a', 'web', 'passing');
  const [host, first] = await Promise.all([site.host('host-1'), site.bridge('--export')]);
  const check = { TTL: '1h', Status: 'passing' };
  await host.put('agent/service/register', { Name: 'web', Port: 81, Meta: { d: 'e' }, Check: check });
  await site.rollcall('put', '/rollcall/services/db/1', '{"address":"127.0.0.5","port":5432,"meta":{"a.b":"c"}}');
  await site.consulHas('web', 'host-1-rollcall web', 'vm-a web');
  await site.consulHas('db', '127.0.0.5-rollcall db:1');
  await first.logs(/exported without the meta "a.b"/);
  await host.put('agent/check/fail/service:web');
  await site.consulHas('web', 'host-1-rollcall web critical', 'vm-a web');
  await host.put('agent/check/pass/service:web');
  await site.consulHas('web', 'host-1-rollcall web', 'vm-a web');
  await site.put('catalog/deregister', { Node: 'host-1-rollcall' });
  await site.consulHas('web', 'host-1-rollcall web', 'vm-a web');
  await host.has('web', 'host-1 web', 'vm-a web');

  await first.running.end('SIGTERM');
  const second = await site.bridge('--export');
  await second.logs(/in sync/);
  await site.rollcall('del', '/rollcall/services/db/1');
  const nodes = async () => ((await site.consul.call('GET', 'catalog/nodes')).json as { Node: string }[]).length;
  await comesTo(nodes, 3);
  // The instance of db, and then its node.
  await comesTo(() => second.metric('writes_total'), 2);
  t.deepEqual(await site.inConsul('db'), []);
});

withConsul('lost rights and an absent Consul delete nothing', async (t) => {
  const site = await startBridgedSite(t);
  await site.register('vm-a', 'web', 'passing');
  const [host, first] = await Promise.all([site.host('host-1'), site.bridge()]);
  await host.has('web', 'vm-a web');
  await site.setBridgeRules('key "unrelated" { policy = "read" }');
  await site.register('vm-b', 'web', 'passing');
  await first.logs(/the token may not read all services and nodes/);
  await first.running.end('SIGTERM');
  const second = await site.bridge();
  await second.logs(/the token may not read all services and nodes/);
  t.deepEqual(await host.rows('web'), ['vm-a web']);

  await site.setBridgeRules(bridgeRules);
  await site.register('vm-c', 'web', 'passing');
  await host.has('web', 'vm-a web', 'vm-b web', 'vm-c web');
  await second.logs(/can be read again/);
  await site.consul.stop();
  await second.logs(/can be read again.*cannot use the source/s);
  t.is((await host.dns.resolve4('web.service.consul')).length, 3);
  t.deepEqual(await host.dns.resolve4('vm-a.node.consul'), ['127.0.0.97']);
});

withConsul('a host with both agents is listed once, and is handed over without a gap', async (t) => {
  const site = await startBridgedSite(t);
  const [agent, host, other] = await Promise.all([
    site.consul.joinAgent('host-1'),
    site.host('host-1'),
    site.host('host-2'),
    site.bridge('--export'),
  ]);
  const register = (Name: string) =>
    fetch(`${agent.url}/v1/agent/service/register?token=${site.consul.rootToken}`, {
      method: 'PUT',
      body: JSON.stringify({ Name, Port: 80 }),
    });
  await register('web');
  await comesTo(async () => (await site.rollcall('service', 'show', 'web')).stdout.includes('consul.sync'), true);
  await host.put('agent/service/register', { Name: 'web', Port: 80 });
  await comesTo(async () => (await site.rollcall('service', 'show', 'web')).stdout.includes('consul.sync'), false);
  t.deepEqual([await other.rows('web'), await site.inConsul('web')], [['host-1 web'], ['host-1 web']]);

  const handOver = await site.rollcall(...site.bridgeArgs, '--hand-over=host-1');
  t.is(handOver.code, 0, handOver.stderr);
  let [failures, isOver] = [0, false];
  const asking = (async () => {
    while (!isOver) {
      await other.dns.resolve4('web.service.consul').catch(() => failures++);
      if ((await site.inConsul('web')).every((row) => row.includes('critical'))) failures++;
    }
  })();
  await agent.stop();
  await site.consulHas('web', 'host-1-rollcall web');
  await other.has('web', 'host-1 web');
  await comesTo(
    async () => (await site.rollcall('get', '--prefix', '/rollcall/registry/syncs/consul.sync/hand')).stdout,
    '',
  );
  isOver = true;
  await asking;
  t.is(failures, 0);
});
