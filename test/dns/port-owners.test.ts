import test from 'ava';
import { TestZone } from './harness/zone-view.ts';

const http = { name: 'http', port: 80, isDefault: true };
const keyOf = (id: string): string => `/rollcall/services/web/${id}`;
const first = {
  address: '10.0.0.1',
  port: 80,
  tags: ['v2'],
  meta: { alpn: 'h2' },
  ports: [http, { name: 'gRPC', port: 9001 }, { name: 'stats', port: 8125, protocol: 'udp' }],
};
const second = { address: '10.0.0.2', port: 80, ports: [http, { name: 'grpc', port: 9002 }] };
const registry = {
  [keyOf('a')]: first,
  [keyOf('b')]: second,
  [keyOf('c')]: { address: '10.0.0.3', port: 81, tags: ['port', 'grpc.port'] },
};

/** The ports of the SRV records, or the response code if it is an error. */
function portsOf(zone: TestZone, name: string): readonly number[] | number {
  const { answer, rcode } = zone.ask(name, 'SRV');
  return rcode || answer.map((line) => Number(line.split(' ').at(-2))).sort((a, b) => a - b);
}

test('a name with a port has its number and protocol, for the instances that have it', (t) => {
  const zone = new TestZone({ registry });
  for (const [name, expected] of Object.entries({
    'web.service': [80, 80, 81],
    'web.service.http.port': [80, 80],
    'web.service.GRPC.port': [9001, 9002],
    'web.service.grpc.port.dc1': [9001, 9002],
    'v2.web.service.grpc.port.dc1.dc': [9001],
    '_web._tcp.grpc.port': [9001, 9002],
    '_web._v2.service.grpc.port': [9001],
    '_web._udp.service.stats.port': [8125],
    'b.web.instance.grpc.port': [9002],
    'port.web.service': [81],
    'grpc.port.web.service': [81],
  })) {
    t.deepEqual(portsOf(zone, name), expected, name);
  }
  const missing = [
    'web.service.nix',
    '_web._tcp.service.stats',
    'c.web.instance.grpc',
    'a._web._tcp.service.grpc',
    'x.grpc',
  ];
  for (const name of missing) t.is(portsOf(zone, `${name}.port`), 3, name);
  // Resolvers that query one label at a time must not conclude that nothing exists below.
  for (const name of [
    'port',
    'port.dc1',
    'grpc.port',
    'service.grpc.port',
    '_udp.stats.port',
    'web.instance.grpc.port',
  ]) {
    t.deepEqual(portsOf(zone, name), [], name);
  }
});

test('targets resolve, and nothing about the default port is claimed for another', (t) => {
  const zone = new TestZone({ registry });
  t.regex(zone.ask('web.service.stats.port', 'SRV').answer.join(), / 8125 a\.web\.instance\.rollcall\.internal\.$/);
  for (const name of ['a.web.instance', 'web.service.stats.port'])
    t.regex(zone.ask(name).answer.join(), /^\S+ 5 IN A 10\.0\.0\.1$/);
  t.deepEqual(zone.ask('_web._tcp.service.grpc.port', 'PTR').answer, []);
  t.deepEqual(
    ['http', 'grpc'].map((port) => zone.ask(`web.service.${port}.port`, 'HTTPS').answer.length),
    [1, 0],
  );
});

test('cached answers follow every change of a port', (t) => {
  const zone = new TestZone({ registry });
  const now = () => ['web.service', 'b.web.instance'].map((name) => portsOf(zone, `${name}.grpc.port`));
  t.deepEqual(now(), [[9001, 9002], [9002]]);
  zone.put(keyOf('b'), { ...second, ports: [http, { name: 'grpc', port: 9003 }] });
  t.deepEqual(now(), [[9001, 9003], [9003]]);
  zone.put(keyOf('a'), { ...first, status: 'critical' });
  zone.put(keyOf('b'), { ...second, ports: [http] });
  t.deepEqual(now(), [[], 3]);
  zone.delete(keyOf('a'));
  t.deepEqual(now(), [[], 3]);
  zone.put(keyOf('b'), second);
  t.deepEqual(now(), [[9002], [9002]]);
});
