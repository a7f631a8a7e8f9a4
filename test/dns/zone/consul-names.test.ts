import test from 'ava';
import { TestZone } from '../harness/zone-view.ts';

const registry = {
  '/rollcall/nodes/host-a': '10.0.0.5',
  '/rollcall/services/web/web-1': { address: '10.0.0.5', port: 80, tags: ['v2', 'a.b'] },
};

test('names with a datacenter have the same answers as those without', (t) => {
  const zone = new TestZone({ registry });
  for (const [name, type] of [
    ['web.service', 'A'],
    ['v2.web.service', 'A'],
    ['a.b.web.service', 'SRV'],
    ['_web._tcp.service', 'SRV'],
    ['_web._v2.service', 'SRV'],
    ['_web._tcp', 'SRV'],
    ['_web._v2', 'SRV'],
    ['host-a.node', 'A'],
    ['0a000005.addr', 'A'],
  ] as const) {
    const data = (suffix: string) => {
      const { answer } = zone.ask(name + suffix, type);
      return answer.map((line) => line.slice(line.indexOf(' ')));
    };
    t.is(data('').length, 1, name);
    for (const suffix of ['.dc1', '.DC1', '.dc1.dc']) t.deepEqual(data(suffix), data(''), name + suffix);
  }
});

test('another datacenter and the names of the service mesh do not exist; the one there is does', (t) => {
  const zone = new TestZone({ registry });
  for (const name of ['web.service.dc2', 'web.virtual', 'web.virtual.dc1', 'web.dc1', 'nix.service.dc1']) {
    t.is(zone.ask(name).rcode, 3, name);
  }
  // Resolvers that query one label at a time must not conclude that nothing exists below.
  for (const name of ['dc1', 'dc', 'dc1.dc', 'service.dc1', 'addr', 'addr.dc1']) t.is(zone.ask(name).rcode, 0, name);
  t.regex(zone.ask('nix.service.dc1').authority[0]!, /^service\.dc1\.rollcall\.internal\. /);
});

test('an address as a name has that address', (t) => {
  const zone = new TestZone({ registry });
  t.deepEqual(zone.ask('C0000201.addr').answer, ['C0000201.addr.rollcall.internal. 5 IN A 192.0.2.1']);
  const six = `${'fd00'.padEnd(31, '0')}1.addr.dc1`;
  t.regex(zone.ask(six, 'AAAA').answer[0]!, / AAAA fd00::1$/);
  t.deepEqual(zone.ask('c0000201.addr', 'AAAA').answer, []);
  for (const name of ['c00002.addr', 'g0000201.addr', 'x.c0000201.addr']) t.is(zone.ask(name).rcode, 3, name);
});

test('a tag names a transport, because a definition of Consul has no protocol', (t) => {
  const zone = new TestZone({
    registry: {
      '/rollcall/services/syslog/a': { address: '10.0.0.1', port: 514, tags: ['UDP', 'tcp'] },
      '/rollcall/services/syslog/b': { address: '10.0.0.2', port: 514 },
    },
  });
  const countOf = (name: string, type = 'SRV') => zone.ask(`${name}.service`, type).answer.length;

  t.deepEqual(
    ['_syslog._udp', '_syslog._tcp', '_syslog._sctp', 'a._syslog._udp'].map((name) => countOf(name)),
    [1, 2, 0, 1],
  );
  t.is(countOf('_syslog._udp', 'PTR'), 1);
});
