import test from 'ava';
import { parseRoute } from '../../../proxy/routes/route.ts';
import { nameInDomain } from '../../../registry/records/names/service-name.ts';
import { type Registered, Registry } from './registry.ts';

const grpc = { service: 'web', portName: 'grpc' };
const withGrpc = (port: number): Registered => ({
  ports: [
    { name: 'http', port: 80, isDefault: true },
    { name: 'grpc', port },
  ],
});

test('host names and routes name a port', (t) => {
  for (const [name, expected] of Object.entries({
    'web.service.grpc.port': grpc,
    'v2.web.service.grpc.port.dc2': { ...grpc, tag: 'v2', datacenter: 'dc2' },
    'a.web.instance.grpc.port.dc2.dc': { ...grpc, id: 'a', datacenter: 'dc2' },
    'web.service.service.port': { service: 'web', portName: 'service' },
    'grpc.port.web.service': { service: 'web', tag: 'grpc.port' },
    'a.service.b.port.service': { service: 'port', tag: 'a.service.b' },
    'web.service.port': { service: 'web', datacenter: 'port' },
    'service.grpc.port': undefined,
  })) {
    t.deepEqual(nameInDomain(name.split('.')), expected, name);
  }
  t.like(parseRoute('9090=web?port=grpc'), { route: grpc });
  t.like(parseRoute('9090=v2.web.grpc.port'), { route: { ...grpc, tag: 'v2' } });
  t.regex(JSON.stringify(parseRoute('9090=v2.web?tag=v3')), /tag=v3: v2.web has that already/);
  t.deepEqual(parseRoute('9090=web?port='), { problem: 'port=: expected the name of a port' });
});

test('a failure counts against one port of an instance, also after others have come and gone', (t) => {
  const registry = new Registry();
  const instances = { 'web/a': withGrpc(9001), 'web/b': withGrpc(9002), 'web/c': {} };
  registry.set(instances);
  const failed = registry.pick(grpc)!;
  failed.failed('unreachable', 'connection refused');
  failed.closed();
  registry.set({ ...instances, ...Object.fromEntries(Array.from({ length: 20 }, (_, id) => [`web/${id}`, {}])) });
  t.true(registry.ids(46).includes(failed.instance.id));
  registry.set(instances);

  const ports = Array.from({ length: 4 }, () => registry.pick(grpc)!.port);
  t.deepEqual(new Set(ports), new Set([failed.port === 9001 ? 9002 : 9001]));
  const listed = [...registry.balancer.services()].flatMap((service) => registry.balancer.loadsOf(service));
  t.deepEqual(listed.map(({ instance }) => instance.port).sort(), [80, 80, 80, 9001, 9002]);
  t.is(registry.balancer.absence({ service: 'web', portName: 'nix' }), 'not registered');
});

test('a drain sees what is open at all ports of an instance', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': withGrpc(9001) });
  const attempt = registry.pick(grpc)!;
  registry.pick();
  t.true(registry.balancer.matches(grpc, attempt));
  t.deepEqual(registry.balancer.leftOpen(), []);
  registry.set({ 'web/a': { ...withGrpc(9001), status: 'draining' } });
  t.is(registry.pick(grpc), undefined);
  t.like(registry.balancer.leftOpen(), [{ slot: 'a', connections: 2 }]);
});

test('a dialed number means what the available instances mean by it', (t) => {
  const registry = new Registry();
  const named = (name): Registered => ({ ports: [withGrpc(0).ports[0], { name, port: 9001 }] });
  registry.set({ 'web/a': withGrpc(9001) });
  const target = registry.balancer.atPort({ service: 'web' }, 9001);
  for (const [instances, expected] of [
    [{ 'web/a': withGrpc(9001), 'web/b': { port: 9001 } }, undefined],
    [{ 'web/a': withGrpc(9001), 'web/b': { port: 9001, status: 'draining' } }, 'grpc'],
    [{ 'web/a': { ...withGrpc(9001), status: 'critical' }, 'web/b': named('rpc') }, 'rpc'],
    [{}, 'rpc'],
    [{ 'web/a': { ...withGrpc(9001), status: 'critical' }, 'web/b': {} }, 'grpc'],
    [{ 'web/b': withGrpc(9002) }, 'grpc'],
    [{ 'web/b': {} }, undefined],
  ]) {
    registry.set(instances);
    t.is(target().portName, expected, JSON.stringify(instances));
  }
});

test('an instance that has the dialed number is reached there, whatever the others call it', (t) => {
  const registry = new Registry();
  const reached = (number) => {
    const target = registry.balancer.atPort({ service: 'web' }, number);
    const picked = Array.from({ length: 12 }, () => registry.pick(target()).instance);
    return [...new Set(picked.map(({ id, port }) => `${id}:${port}`))].sort();
  };
  const old = { ...withGrpc(9001), port: 80 };
  const renamed = { port: 80, ports: [old.ports[0], { name: 'rpc', port: 9001 }] };
  const swapped = {
    port: 9001,
    ports: [
      { name: 'http', port: 80 },
      { name: 'grpc', port: 9001, isDefault: true },
    ],
  };
  registry.set({ 'web/a': old });
  const target = registry.balancer.atPort({ service: 'web' }, 9001)();
  const open = registry.pick(target);

  registry.set({ 'web/a': old, 'web/b': renamed, 'web/c': withGrpc(9002), 'web/d': {} });
  t.deepEqual(reached(9001), ['a:9001', 'b:9001', 'c:9002']);
  registry.set({ 'web/a': old, 'web/b': swapped });
  t.deepEqual([9001, 80, 1].map(reached), [
    ['a:9001', 'b:9001'],
    ['a:80', 'b:80'],
    ['a:80', 'b:9001'],
  ]);
  registry.set({ 'web/a': { port: 80, ports: [old.ports[0]] }, 'web/b': swapped });
  t.deepEqual(reached(9001), ['b:9001']);
  registry.set({ 'web/a': renamed });
  t.true(registry.balancer.matches(target, open), '--unmatched-timeout spares a port that was only renamed');
});
