// Which Services are synced, and with which instances.

import test from 'ava';
import { KubernetesError } from '../../common/kubernetes/api-client.ts';
import { drainedKey, keyOfDrained } from '../../registry/records/drains/drained-instances.ts';
import { service, slice, synced } from './objects.ts';
import { SyncWorld } from './sync-world.ts';

const names = (world: SyncWorld): string[] => [...new Set(world.instances.map((it) => it.service))].sort();
const denies = (plural: string) => (path: string) =>
  path.includes(`/${plural}?`) ? new KubernetesError(403, 'forbidden') : undefined;

function manyServices(): SyncWorld {
  const world = new SyncWorld();
  world.add('yes', ['10.0.0.1']);
  world.add('consul.other', ['10.0.0.1'], { 'consul.hashicorp.com/service-sync': 'True' });
  world.add('no', ['10.0.0.1'], { 'rollcall/sync': 'false', 'consul.hashicorp.com/service-sync': 'true' });
  for (const name of ['plain', 'plain.other', 'dns.kube-system']) world.add(name, ['10.0.0.1'], {});
  world.add('alias', [], {}, { type: 'ExternalName' });
  return world;
}

for (const [settings, expected] of [
  [{}, 'consul-other yes-shop'],
  [{ namespaces: ['shop'] }, 'consul-other plain-shop yes-shop'],
  [{ all: true }, 'consul-other plain-other plain-shop yes-shop'],
  [{ all: true, excludeNamespaces: ['other'] }, 'plain-shop yes-shop'],
  [{ all: true, onlyNamespaces: ['other'] }, 'consul-other plain-other'],
] as const) {
  test(`with ${JSON.stringify(settings)}, a sync registers ${expected}`, async (t) => {
    const world = manyServices();
    await (await world.start({ all: true, namespaces: ['kube-system'] })).stop();
    await world.start(settings);
    t.deepEqual([names(world).join(' '), world.status?.problems], [expected, []]);
  });
}

test('a namespace opts in, and its Services stay while the namespaces may not be read', async (t) => {
  const world = manyServices();
  const first = await world.start();
  world.kube.put('namespaces', { metadata: { name: 'other', annotations: synced } });
  await world.run();
  t.deepEqual(names(world), ['consul-other', 'plain-other', 'yes-shop']);
  await first.stop();
  world.kube.put('namespaces', { metadata: { name: 'other', labels: synced } });
  const second = await world.start({ namespaces: ['shpo'] });
  t.deepEqual(
    [names(world).length, world.status?.problems],
    [3, ['the namespace shpo of --namespaces does not exist']],
  );
  await second.stop();
  world.kube.fails = denies('namespaces');
  const { sync } = await world.start();
  world.kube.put('services', service('yes', {}));
  await world.run();
  t.deepEqual([names(world), sync.notReady], [['consul-other', 'plain-other'], undefined]);
  t.regex(String(world.status?.problems), /^cannot read the namespaces of Kubernetes: forbidden/);
});

test('pods have their readiness, zone, family and ports, and the annotations of their Service', async (t) => {
  const world = new SyncWorld();
  const annotations = {
    'consul.hashicorp.com/service-sync': 'true',
    'consul.hashicorp.com/service-name': 'theirs',
    'consul.hashicorp.com/service-tags': ' v2, a\\,b,,',
    'consul.hashicorp.com/service-meta-team': 'blue',
    'consul.hashicorp.com/service-meta-external-source': 'forged',
    'rollcall/name': 'web',
    'rollcall/port': 'grpc',
    'rollcall/service-weight': '7',
  };
  const own = [
    { name: 'stats', port: 1, protocol: 'UDP' },
    { name: 'grpc', port: 2, appProtocol: 'grpc' },
  ];
  const ports = [
    { name: 'grpc', port: 9090 },
    { name: 'stats', port: 8125 },
  ];
  world.kube.put('services', service('web', annotations, { ports: own, ipFamilies: ['IPv4', 'IPv6'] }));
  world.kube.put('endpointslices', slice('web', ['10.0.0.1', '10.0.0.2 unready', '10.0.0.3 terminating'], { ports }));
  world.kube.put('endpointslices', slice('web', ['10.0.0.1 terminating'], { ports }, 'duplicate'));
  world.kube.put('endpointslices', slice('web', ['fd00::1'], { ports, addressType: 'IPv6' }, 'v6'));
  world.kube.put('endpointslices', slice('web', [], { ports, endpoints: [{ addresses: ['10.0.0.4'] }] }, 'by-hand'));
  world.kube.put('endpointslices', slice('web', ['10.0.0.5'], { ports: ports.slice(1) }, 'without-grpc'));
  await world.start();
  t.deepEqual(
    world.instances.map(({ id, status }) => `${id} ${status}`),
    [
      '10-0-0-4.web.shop passing',
      'pod-1-ipv6.web.shop passing',
      'pod-1.web.shop passing',
      'pod-2.web.shop critical',
      'pod-3.web.shop draining',
    ],
  );
  t.like(world.instances[2], {
    ...{ service: 'web', address: '10.0.0.1', port: 9090, protocol: 'grpc', weight: 7, zone: 'a', node: 'prod.sync' },
    origin: 'Kubernetes Service shop/web',
    tags: ['k8s', 'v2', 'a,b'],
    ports: [
      { name: 'grpc', port: 9090, isDefault: true },
      { name: 'stats', port: 8125, protocol: 'udp' },
    ],
    meta: { team: 'blue', 'external-source': 'kubernetes', 'external-k8s-ref-name': 'pod-1', 'port-grpc': '2' },
  });
});

test('node ports, load balancers and external IPs pass while a pod behind them is ready', async (t) => {
  const world = new SyncWorld();
  const node = (name: string, addresses: object) =>
    world.kube.put('nodes', {
      metadata: { name },
      status: { addresses: Object.entries(addresses).map(([type, address]) => ({ type, address })) },
    });
  node('node-1', { InternalIP: '10.1.0.1', ExternalIP: '192.0.2.1' });
  node('node-2', { InternalIP: '10.1.0.2' });
  const ports = [{ name: 'http', port: 80, nodePort: 30_080 }];
  const balanced = { status: { loadBalancer: { ingress: [{ ip: '192.0.2.9' }, { hostname: 'lb.example' }] } } };
  world.add('np', ['10.0.0.1 terminating', '10.0.9.1', '10.0.0.2 unready'], synced, { type: 'NodePort', ports });
  world.add('lb', ['10.0.0.1'], synced, { type: 'LoadBalancer', ports }, balanced);
  world.add('ip', [], synced, { externalIPs: ['192.0.2.7'] });
  world.kube.put('services', service('outside', synced, { externalIPs: ['192.0.2.8'], selector: {} }));
  const first = await world.start();
  const expected = [
    'ip-shop 192.0.2.7:80 critical',
    'lb-shop 192.0.2.9:80',
    'lb-shop lb.example:80',
    'np-shop 10.1.0.2:30080 critical',
    'np-shop 192.0.2.1:30080',
    'outside-shop 192.0.2.8:80',
  ];
  t.deepEqual(world.answers, expected);
  node('node-1', { InternalIP: '10.1.0.1', ExternalIP: '192.0.2.2' });
  await world.run();
  t.is(world.answers[4], 'np-shop 192.0.2.2:30080');

  await first.stop();
  world.kube.fails = denies('nodes');
  const second = await world.start();
  t.is(world.answers.length, expected.length);
  t.regex(String(world.status?.problems), /shop\/np: its node ports are not updated/);
  await second.stop();
  await world.start({ podAddresses: true });
  t.is(world.answers[0], 'lb-shop 10.0.0.1:8080');
});

test('while only some kinds of objects can be read, an old copy of the others empties no service', async (t) => {
  const world = new SyncWorld();
  const node = (number: number) =>
    world.kube.put('nodes', {
      metadata: { name: `node-${number}` },
      status: { addresses: [{ type: 'InternalIP', address: `10.1.0.${number}` }] },
    });
  node(1);
  world.add('np', ['10.0.0.1'], synced, { type: 'NodePort', ports: [{ name: 'http', port: 80, nodePort: 30_080 }] });
  world.add('web', ['10.0.0.1']);
  await world.start();
  world.kube.fails = (path) => (/\/(nodes|services)\?/.test(path) ? new Error('reset') : undefined);
  world.kube.cut();
  await world.run();
  node(2);
  world.kube.put('endpointslices', slice('np', ['10.0.0.2']));
  world.kube.put('services', service('web', synced, { ports: [{ name: 'new', port: 80 }] }));
  world.kube.put('endpointslices', slice('web', ['10.0.0.1'], { ports: [{ name: 'new', port: 81 }] }));
  await world.run(60);
  t.deepEqual(world.answers, ['np-shop 10.1.0.1:30080', 'web-shop 10.0.0.1:8080']);
  world.kube.fails = () => undefined;
  await world.run(10);
  t.deepEqual(world.answers, ['np-shop 10.1.0.2:30080', 'web-shop 10.0.0.1:81']);
});

test('a wrong annotation is reported once, and its Service follows its pods as it is registered', async (t) => {
  const world = new SyncWorld();
  const right = { ...synced, 'rollcall/name': 'web', 'rollcall/weight': '5', 'rollcall/port': '81' };
  const wrong = {
    'rollcall/sync': 'yes',
    'rollcall/name': 'a b',
    'rollcall/weight': 'x',
    'rollcall/port': 'no',
    'rollcall/tag': '',
  };
  world.add('web', ['10.0.0.1'], right);
  const first = await world.start();
  world.add('web', ['10.0.0.2'], wrong);
  world.add('new', ['10.0.0.3'], { ...synced, 'rollcall/port': 'no' });
  world.add('x'.repeat(60), ['10.0.0.4']);
  world.add('fine', ['10.0.0.5'], { ...synced, 'rollcall/weight': '-1' });
  await world.run(60);
  world.kube.cut();
  await world.run(60);
  const warnings = first.log.lines.filter(({ level }) => level === 'warn').map(({ message }) => message);
  t.deepEqual(
    warnings.map((text) => /^Kubernetes Service shop\/(\w{1,4})\w*: (\S+)/.exec(text)?.slice(1).join(' ')),
    [
      ...['tag', 'sync', 'name', 'port', 'weight'].map((name) => `web rollcall/${name}`),
      ...['new rollcall/port', 'fine rollcall/weight'],
    ],
  );
  await first.stop();
  world.kube.put('endpointslices', slice('web', ['10.0.0.6']));
  await world.start();
  t.deepEqual(world.answers.slice(0, 2), ['fine-shop 10.0.0.5:8080', 'web 10.0.0.6:81']);
  t.regex(world.answers[2]!, /^x{53}-[0-9a-f]{8} 10\.0\.0\.4:/);
  t.is(world.instances[1]!.weight, 5);

  world.kube.put('services', service('web', right));
  world.kube.delete('services', service('new'));
  await world.run();
  t.is(world.status?.problemCount, 1);
});

test('two Services with one name are merged, and each keeps its own instances', async (t) => {
  const world = new SyncWorld();
  for (const name of ['blue', 'green']) world.add(name, ['10.0.0.1'], { ...synced, 'rollcall/name': 'web' });
  await world.start();
  t.is(world.answers.length, 2);
  world.kube.delete('services', service('blue'));
  await world.run();
  t.deepEqual(
    world.instances.map(({ id }) => id),
    ['pod-1.green.shop'],
  );
});

test('a renamed port empties no service, whether the Service or its slices change first', async (t) => {
  const world = new SyncWorld();
  world.add('web', ['10.0.0.1']);
  await world.start();
  const renameService = (name: string) =>
    world.kube.put('services', service('web', synced, { ports: [{ name, port: 80 }] }));
  const renameSlice = (name: string, port: number) =>
    world.kube.put('endpointslices', slice('web', ['10.0.0.1'], { ports: [{ name, port }] }));
  for (const step of [
    () => renameService('a'),
    () => renameSlice('a', 1),
    () => renameSlice('b', 2),
    () => renameService('b'),
  ]) {
    step();
    await world.run(3);
  }
  t.deepEqual([world.answers, world.fewestPassing('web-shop')], [['web-shop 10.0.0.1:2'], 1]);

  renameService('never');
  await world.run(6);
  t.deepEqual(world.answers, []);
  t.deepEqual(world.status?.problems, ['Kubernetes Service shop/web: no ready endpoint has its port "never"']);
});

test('a drained pod has its mark before it gets another name or port, and a pod in its place has none', async (t) => {
  const world = new SyncWorld();
  world.add('web', ['10.0.0.1']);
  await world.start();
  const markOf = (): string => drainedKey(world.instances[0]!.service, world.instances[0]!.slot);
  world.etcd.put(markOf(), '{"since":5}');
  for (const annotations of [{ 'rollcall/port': '9090' }, { 'rollcall/name': 'shop' }]) {
    const before = markOf();
    world.add('web', ['10.0.0.1'], { ...synced, ...annotations });
    await world.run();
    t.not(markOf(), before);
    t.true(world.etcd.rows.get(markOf())!.modRevision < world.etcd.rows.get(keyOfDrained(markOf())!)!.createRevision);
  }
  world.add('web', ['10.0.1.1'], { ...synced, 'rollcall/name': 'shop' });
  await world.run();
  t.false(world.etcd.rows.has(markOf()));
});

test('appProtocol names tcp, and the transport does not', async (t) => {
  const world = new SyncWorld();
  const ports = [
    { name: 'a', port: 1, appProtocol: 'tcp' },
    { name: 'b', port: 2, protocol: 'TCP' },
  ];
  world.kube.put('services', service('web', synced, { ports }));
  world.kube.put('endpointslices', slice('web', ['10.0.0.1'], { ports }));
  await world.start();
  t.like(world.instances[0], { namesTcp: true, ports: [{ namesTcp: true }, { name: 'b', namesTcp: undefined }] });
});
