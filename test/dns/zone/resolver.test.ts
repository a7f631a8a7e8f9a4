import test from 'ava';
import { TestZone } from '../harness/zone-view.ts';

const registry = {
  '/rollcall/services/web/web-1': {
    address: '10.0.0.1',
    port: 8080,
    tags: ['v2', 'eu.west'],
    meta: { version: '1.4.2', zone: 'a' },
    weight: 3,
    priority: 1,
  },
  '/rollcall/services/web/web-2': { address: '10.0.0.2', port: 8081, tags: ['V1.2'] },
  '/rollcall/services/web/web-6': '[fd00::6]:8086',
  '/rollcall/services/web/web-sick': { address: '10.0.0.3', port: 8080, status: 'critical', tags: ['canary'] },
  '/rollcall/services/web/web-warn': { address: '10.0.0.4', port: 8080, status: 'warning' },
  '/rollcall/services/web/web-leaving': { address: '10.0.0.5', port: 8080, status: 'draining' },
  '/rollcall/services/sick/sick-1': { address: '10.0.0.9', port: 9000, status: 'critical' },
  '/rollcall/services/dns/dns-1': { address: '10.0.0.10', port: 53, protocol: 'udp' },
  '/rollcall/services/dns/dns-2': { address: '10.0.0.10', port: 53, protocol: 'tcp' },
  '/rollcall/services/db/db-1': 'db.example.com:5432',
  '/rollcall/services/inner/inner-1': 'host-a.node.rollcall.internal:1000',
  '/rollcall/services/local/l': 'localhost:9000',
  '/rollcall/services/worker/w': { address: '10.0.0.20' },
  '/rollcall/services/broken/broken-1': '{"address": ',
  '/rollcall/nodes/host-a': { address: '192.0.2.1', meta: { rack: '7', 'rfc1035-spf': 'v=spf1 -all' } },
  '/rollcall/nodes/host-b': 'fd00::b',
  '/rollcall/nodes/Db.Example.com': '192.0.2.3',
  '/rollcall/nodes/host-c': { address: 'c.example.com' },
  '/rollcall/other/thing': 'not ours',
};

const members = [
  {
    name: 'n1',
    peerUrls: ['http://10.9.0.1:2380'],
    clientUrls: ['http://10.9.0.1:2379', 'https://n1.example.com:2379'],
  },
  { name: 'n2', peerUrls: ['http://[fd00::2]:2380'], clientUrls: ['unix://n2:0'] },
];

/** The SOA of a negative answer, for the name that it belongs to. */
function soaOf(name: string): string {
  const owner = name === '' ? '@' : `${name}.@`;
  return absolute(`${owner} 1 IN SOA ns.@ hostmaster.@ 100 3600 600 86400 1`);
}

/** Results of earlier look-ups. */
const hosts = { 'db.example.com': ['192.0.2.7', 'fd00::7'], 'c.example.com': ['192.0.2.8'], localhost: ['127.0.0.1'] };

/** Expands relative owner names, and `@` for the domain, as in a zone file. */
function absolute(line: string): string {
  return line.replace(/(^|\s)([^\s"]+)\.@/g, '$1$2.rollcall.internal.').replace(/(^|\s)@/g, '$1rollcall.internal.');
}

/** One question and the zone-file lines of its ANSWER section; `+` lines are ADDITIONAL. */
const positive: Readonly<Record<string, readonly string[]>> = {
  // The weights differ, so these addresses are not to be cached.
  'web.service A': ['web.service.@ 0 IN A 10.0.0.1', 'web.service.@ 0 IN A 10.0.0.2'],
  'web.service AAAA': ['web.service.@ 5 IN AAAA fd00::6'],
  'web.service SRV': [
    'web.service.@ 5 IN SRV 1 3 8080 web-1.web.instance.@',
    'web.service.@ 5 IN SRV 1 1 8081 web-2.web.instance.@',
    'web.service.@ 5 IN SRV 1 1 8086 web-6.web.instance.@',
    '+ web-1.web.instance.@ 5 IN A 10.0.0.1',
    '+ web-2.web.instance.@ 5 IN A 10.0.0.2',
    '+ web-6.web.instance.@ 5 IN AAAA fd00::6',
  ],
  '_web._tcp.service SRV': [
    '_web._tcp.service.@ 5 IN SRV 1 3 8080 web-1.web.instance.@',
    '_web._tcp.service.@ 5 IN SRV 1 1 8081 web-2.web.instance.@',
    '_web._tcp.service.@ 5 IN SRV 1 1 8086 web-6.web.instance.@',
    '+ web-1.web.instance.@ 5 IN A 10.0.0.1',
    '+ web-2.web.instance.@ 5 IN A 10.0.0.2',
    '+ web-6.web.instance.@ 5 IN AAAA fd00::6',
  ],
  'v2.web.service A': ['v2.web.service.@ 5 IN A 10.0.0.1'],
  'eu-west.web.service A': ['eu-west.web.service.@ 5 IN A 10.0.0.1'],
  'v2.web.service SRV': [
    'v2.web.service.@ 5 IN SRV 1 3 8080 web-1.web.instance.@',
    '+ web-1.web.instance.@ 5 IN A 10.0.0.1',
  ],
  '_web._v2.service SRV': [
    '_web._v2.service.@ 5 IN SRV 1 3 8080 web-1.web.instance.@',
    '+ web-1.web.instance.@ 5 IN A 10.0.0.1',
  ],
  '_dns._udp.service SRV': [
    '_dns._udp.service.@ 5 IN SRV 1 1 53 dns-1.dns.instance.@',
    '+ dns-1.dns.instance.@ 5 IN A 10.0.0.10',
  ],
  '_dns._udp SRV': ['_dns._udp.@ 5 IN SRV 1 1 53 dns-1.dns.instance.@', '+ dns-1.dns.instance.@ 5 IN A 10.0.0.10'],
  '_web._tcp.service A': ['_web._tcp.service.@ 0 IN A 10.0.0.1', '_web._tcp.service.@ 0 IN A 10.0.0.2'],
  '_web._v2.service A': ['_web._v2.service.@ 5 IN A 10.0.0.1'],
  '_eu-west._tcp.web.service SRV': [
    '_eu-west._tcp.web.service.@ 5 IN SRV 1 3 8080 web-1.web.instance.@',
    '+ web-1.web.instance.@ 5 IN A 10.0.0.1',
  ],
  '_udp._udp.dns.service SRV': [
    '_udp._udp.dns.service.@ 5 IN SRV 1 1 53 dns-1.dns.instance.@',
    '+ dns-1.dns.instance.@ 5 IN A 10.0.0.10',
  ],
  '_web._v2 SRV': ['_web._v2.@ 5 IN SRV 1 3 8080 web-1.web.instance.@', '+ web-1.web.instance.@ 5 IN A 10.0.0.1'],
  'dns.service A': ['dns.service.@ 5 IN A 10.0.0.10'],
  'web-1.web.instance A': ['web-1.web.instance.@ 5 IN A 10.0.0.1'],
  'web-6.web.instance AAAA': ['web-6.web.instance.@ 5 IN AAAA fd00::6'],
  'web-1.web.instance SRV': [
    'web-1.web.instance.@ 5 IN SRV 1 3 8080 web-1.web.instance.@',
    '+ web-1.web.instance.@ 5 IN A 10.0.0.1',
  ],
  'web-1.web.instance TXT': ['web-1.web.instance.@ 5 IN TXT "version=1.4.2" "zone=a"'],
  'web-2.web.instance TXT': ['web-2.web.instance.@ 5 IN TXT ""'],
  'db.service A': ['db.service.@ 5 IN A 192.0.2.7'],
  'db.service AAAA': ['db.service.@ 5 IN AAAA fd00::7'],
  'db.service SRV': [
    'db.service.@ 5 IN SRV 1 1 5432 db.example.com.',
    '+ db.example.com. 5 IN A 192.0.2.7',
    '+ db.example.com. 5 IN AAAA fd00::7',
  ],
  'db-1.db.instance A': ['db-1.db.instance.@ 5 IN A 192.0.2.7'],
  'db-1.db.instance SRV': [
    'db-1.db.instance.@ 5 IN SRV 1 1 5432 db.example.com.',
    '+ db.example.com. 5 IN A 192.0.2.7',
    '+ db.example.com. 5 IN AAAA fd00::7',
  ],
  'local.service SRV': [
    'local.service.@ 5 IN SRV 1 1 9000 l.local.instance.@',
    '+ l.local.instance.@ 5 IN A 127.0.0.1',
  ],
  'inner-1.inner.instance A': ['inner-1.inner.instance.@ 5 IN A 192.0.2.1'],
  'inner.service SRV': ['inner.service.@ 5 IN SRV 1 1 1000 host-a.node.@', '+ host-a.node.@ 5 IN A 192.0.2.1'],
  'worker.service A': ['worker.service.@ 5 IN A 10.0.0.20'],
  'v1.2.web.service A': ['v1.2.web.service.@ 5 IN A 10.0.0.2'],
  'v1-2.web.service A': ['v1-2.web.service.@ 5 IN A 10.0.0.2'],
  '_web._v1.2.service SRV': [
    '_web._v1.2.service.@ 5 IN SRV 1 1 8081 web-2.web.instance.@',
    '+ web-2.web.instance.@ 5 IN A 10.0.0.2',
  ],
  'host-a.node A': ['host-a.node.@ 5 IN A 192.0.2.1'],
  'host-a.node TXT': ['host-a.node.@ 5 IN TXT "rack=7"', 'host-a.node.@ 5 IN TXT "v=spf1 -all"'],
  'host-b.node AAAA': ['host-b.node.@ 5 IN AAAA fd00::b'],
  'db.example.com.node A': ['db.example.com.node.@ 5 IN A 192.0.2.3'],
  'db-example-com.node A': ['db-example-com.node.@ 5 IN A 192.0.2.3'],
  'host-c.node A': ['host-c.node.@ 5 IN A 192.0.2.8'],
  '_web._tcp.service PTR': [
    '_web._tcp.service.@ 5 IN PTR web-1._web._tcp.service.@',
    '_web._tcp.service.@ 5 IN PTR web-2._web._tcp.service.@',
    '_web._tcp.service.@ 5 IN PTR web-6._web._tcp.service.@',
    '+ web-1._web._tcp.service.@ 5 IN SRV 1 3 8080 web-1.web.instance.@',
    '+ web-1._web._tcp.service.@ 5 IN TXT "version=1.4.2" "zone=a"',
    '+ web-1.web.instance.@ 5 IN A 10.0.0.1',
    '+ web-2._web._tcp.service.@ 5 IN SRV 1 1 8081 web-2.web.instance.@',
    '+ web-2._web._tcp.service.@ 5 IN TXT ""',
    '+ web-2.web.instance.@ 5 IN A 10.0.0.2',
    '+ web-6._web._tcp.service.@ 5 IN SRV 1 1 8086 web-6.web.instance.@',
    '+ web-6._web._tcp.service.@ 5 IN TXT ""',
    '+ web-6.web.instance.@ 5 IN AAAA fd00::6',
  ],
  'web-1._web._tcp.service SRV': [
    'web-1._web._tcp.service.@ 5 IN SRV 1 3 8080 web-1.web.instance.@',
    '+ web-1.web.instance.@ 5 IN A 10.0.0.1',
  ],
  'web-1._web._tcp.service TXT': ['web-1._web._tcp.service.@ 5 IN TXT "version=1.4.2" "zone=a"'],
  '_v2._sub._web._tcp.service PTR': [
    '_v2._sub._web._tcp.service.@ 5 IN PTR web-1._web._tcp.service.@',
    '+ web-1._web._tcp.service.@ 5 IN SRV 1 3 8080 web-1.web.instance.@',
    '+ web-1._web._tcp.service.@ 5 IN TXT "version=1.4.2" "zone=a"',
    '+ web-1.web.instance.@ 5 IN A 10.0.0.1',
  ],
  '_services._dns-sd._udp PTR': [
    '_services._dns-sd._udp.@ 5 IN PTR _web._tcp.service.@',
    '_services._dns-sd._udp.@ 5 IN PTR _dns._udp.service.@',
    '_services._dns-sd._udp.@ 5 IN PTR _dns._tcp.service.@',
    '_services._dns-sd._udp.@ 5 IN PTR _db._tcp.service.@',
    '_services._dns-sd._udp.@ 5 IN PTR _inner._tcp.service.@',
    '_services._dns-sd._udp.@ 5 IN PTR _local._tcp.service.@',
    '_services._dns-sd._udp.@ 5 IN PTR _worker._tcp.service.@',
  ],
  'b._dns-sd._udp PTR': ['b._dns-sd._udp.@ 5 IN PTR service.@'],
  '_etcd-server._tcp SRV': [
    '_etcd-server._tcp.@ 5 IN SRV 0 0 2380 n1.peer.@',
    '_etcd-server._tcp.@ 5 IN SRV 0 0 2380 n2.peer.@',
    '+ n1.peer.@ 5 IN A 10.9.0.1',
    '+ n2.peer.@ 5 IN AAAA fd00::2',
  ],
  '_etcd-client._tcp SRV': ['_etcd-client._tcp.@ 5 IN SRV 0 0 2379 n1.client.@', '+ n1.client.@ 5 IN A 10.9.0.1'],
  '_etcd-client-ssl._tcp SRV': ['_etcd-client-ssl._tcp.@ 5 IN SRV 0 0 2379 n1.example.com.'],
  'n1.peer A': ['n1.peer.@ 5 IN A 10.9.0.1'],
  'n2.peer AAAA': ['n2.peer.@ 5 IN AAAA fd00::2'],
  ' SOA': ['@ 5 IN SOA ns.@ hostmaster.@ 100 3600 600 86400 1'],
  'service SOA': ['service.@ 5 IN SOA ns.@ hostmaster.@ 100 3600 600 86400 1'],
  'web.service SOA': ['web.service.@ 5 IN SOA ns.@ hostmaster.@ 100 3600 600 86400 1'],
  ' NS': ['@ 5 IN NS ns.@', '+ ns.@ 5 IN A 192.0.2.53'],
  ' ANY': ['@ 5 IN SOA ns.@ hostmaster.@ 100 3600 600 86400 1'],
  '_ns.service A': ['_ns.service.@ 5 IN A 192.0.2.53'],
  'ns A': ['ns.@ 5 IN A 192.0.2.53'],
  'web.service ANY': ['web.service.@ 0 IN A 10.0.0.1', 'web.service.@ 0 IN A 10.0.0.2'],
  '_dns._udp.service ANY': ['_dns._udp.service.@ 5 IN A 10.0.0.10'],
};

for (const [question, expected] of Object.entries(positive)) {
  test(`answers ${question}`, (t) => {
    const [name = '', type = ''] = question.split(' ');
    const message = new TestZone({ registry, members, hosts }).ask(name, type, { transport: 'tcp' });
    t.is(message.rcode, 0);
    t.deepEqual(message.flags, ['qr', 'aa']);
    const lines = [...message.answer, ...message.additional.map((line) => `+ ${line}`)];
    t.deepEqual(lines.toSorted(), expected.map(absolute).toSorted());
    t.deepEqual(message.authority, []);
  });
}

const noData = [
  ['web.service TXT', 'a name with other types'],
  ['web.service CNAME', 'a name that is no alias'],
  ['sick.service A', 'a service of which nothing passes'],
  ['_sick._tcp.service SRV', 'a service of which nothing passes'],
  ['web-sick.web.instance A', 'an instance that does not pass'],
  ['web-sick.web.instance A', 'an instance that fails'],
  ['canary.web.service A', 'a tag of which nothing passes'],
  ['2.web.service A', 'the name above a tag with dots'],
  ['worker.service SRV', 'an instance that listens on nothing'],
  ['_worker._tcp.service PTR', 'an instance that listens on nothing'],
  ['service NS', 'no name server on the port that NS records lead to'],
  ['db-1.db.instance CNAME', 'a host name, which is no alias'],
  ['web-1.web.instance AAAA', 'an instance of the other address family'],
  ['service A', 'an empty non-terminal'],
  ['instance ANY', 'an empty non-terminal'],
  ['node A', 'an empty non-terminal'],
  ['web.instance A', 'an empty non-terminal'],
  ['_tcp.service SRV', 'an empty non-terminal'],
  ['_dns-sd._udp PTR', 'an empty non-terminal'],
  ['_sub._web._tcp.service PTR', 'an empty non-terminal'],
  ['_tcp SRV', 'an empty non-terminal'],
  ['_v2.service A', 'the name above _web._v2.service'],
  ['_tcp.web.service SRV', 'an empty non-terminal'],
  ['example.com.node A', 'the name above a node with dots'],
  ['host-b.node TXT', 'a node without metadata'],
  ['peer A', 'an empty non-terminal'],
  [' A', 'the domain itself'],
] as const;

for (const [question, why] of noData) {
  test(`NODATA with the SOA for ${question}: ${why}`, (t) => {
    const [name = '', type = ''] = question.split(' ');
    const message = new TestZone({ registry, members, hosts }).ask(name, type);
    t.is(message.rcode, 0);
    t.deepEqual(message.answer, []);
    t.deepEqual(message.authority, [soaOf(name)]);
    t.true(message.flags.includes('aa'));
  });
}

/** Absent names, and the longest part of each that is there. */
const absent = [
  ['nix.service', 'service'],
  ['web', ''],
  ['x.y.web.service', 'web.service'],
  ['nix.web.service', 'web.service'],
  ['_nix._tcp.service', '_tcp.service'],
  ['_web._udp.service', '_udp.service'],
  ['_web._nix.service', '_nix.service'],
  ['_nix._tcp', '_tcp'],
  ['_nix._tcp.web.service', '_tcp.web.service'],
  ['_udp.web.service', 'web.service'],
  ['web._tcp.service', '_tcp.service'],
  ['nix._web._tcp.service', '_web._tcp.service'],
  ['x.web-1._web._tcp.service', 'web-1._web._tcp.service'],
  ['_nix._sub._web._tcp.service', '_sub._web._tcp.service'],
  ['nix.web.instance', 'web.instance'],
  ['x.web-1.web.instance', 'web-1.web.instance'],
  ['nix.instance', 'instance'],
  ['nix.node', 'node'],
  ['nix.example.com.node', 'example.com.node'],
  ['db.example-com.node', 'node'],
  ['x.host-a.node', 'host-a.node'],
  ['x.ns', 'ns'],
  ['broken.service', 'service'],
  ['_etcd-server-ssl._tcp', '_tcp'],
  ['n3.peer', 'peer'],
  ['_nix._dns-sd._udp', '_dns-sd._udp'],
  ['x.b._dns-sd._udp', 'b._dns-sd._udp'],
] as const;

for (const [name, encloser] of absent) {
  test(`NXDOMAIN with the SOA for ${name}, whatever the type`, (t) => {
    const zone = new TestZone({ registry, members, hosts });
    for (const type of ['A', 'SRV', 'ANY', 'PTR']) {
      const message = zone.ask(name, type);
      t.is(message.rcode, 3);
      t.deepEqual(message.answer, []);
      t.deepEqual(message.authority, [soaOf(encloser)]);
    }
  });
}

test('a name outside the domain is refused, without authority and with the reason in EDNS', (t) => {
  const zone = new TestZone({ registry });
  for (const name of ['example.com.', 'internal.', 'xrollcall.internal.', '.']) {
    const message = zone.ask(name, 'A', { edns: {} });
    t.is(message.rcode, 5);
    t.deepEqual(message.flags, ['qr']);
    t.deepEqual(message.opt?.options, { 15: '0014' });
  }
});

test('before the first load everything is SERVFAIL, as absence means nothing yet', (t) => {
  const zone = new TestZone();
  zone.freshness = 'loading';
  for (const name of ['web.service', 'nix.service', 'nix', '', '_etcd-server._tcp']) {
    const message = zone.ask(name, 'A', { edns: {} });
    t.is(message.rcode, 2);
    t.deepEqual(message.flags, ['qr']);
    t.deepEqual(message.opt?.options, { 15: '000e' });
  }
  zone.load(registry);
  zone.freshness = 'live';
  t.is(zone.ask('web.service').rcode, 0);
  t.is(zone.ask('nix.service').rcode, 3);
});

test('with members from flags the bootstrap names are answered before any cluster exists', (t) => {
  const zone = new TestZone({ members });
  zone.freshness = 'loading';
  t.is(zone.ask('_etcd-server._tcp', 'SRV').answer.length, 2);
  t.is(zone.ask('_etcd-server-ssl._tcp', 'SRV').rcode, 3);
  t.is(zone.ask('n1.peer').answer.length, 1);
  t.is(zone.ask('_tcp').rcode, 0);
  t.is(zone.ask('_web._tcp').rcode, 2);
  t.is(zone.ask('', 'SOA').answer.length, 1);
  t.is(zone.ask('web.service').rcode, 2);
});

test('while the cluster is away the last known state is answered and marked; after too long it is SERVFAIL', (t) => {
  const zone = new TestZone({ registry });
  t.is(zone.ask('web.service', 'A', { edns: {} }).opt?.options[15], undefined);
  zone.freshness = 'stale';
  const stale = zone.ask('web.service', 'A', { edns: {} });
  t.is(stale.answer.length, 2);
  t.is(stale.opt?.options[15], '0003');
  t.is(zone.ask('nix.service').rcode, 3);
  zone.freshness = 'expired';
  const expired = zone.ask('web.service', 'A', { edns: {} });
  t.is(expired.rcode, 2);
  t.is(expired.opt?.options[15], '0016');
  zone.freshness = 'live';
  t.is(zone.ask('web.service').answer.length, 2);
});

test('the serial is the store revision modulo 2^32', (t) => {
  const zone = new TestZone({ registry, revision: 2 ** 32 + 7 });
  t.regex(zone.ask('', 'SOA').answer[0]!, / 7 3600 600 86400 1$/);
});

test('an answer follows every change of its service, and of nothing else', (t) => {
  const zone = new TestZone({ registry });
  const addresses = () =>
    zone
      .ask('web.service')
      .answer.map((line) => line.split(' ').at(-1))
      .toSorted();
  t.deepEqual(addresses(), ['10.0.0.1', '10.0.0.2']);
  zone.put('/rollcall/services/web/web-sick', { address: '10.0.0.3', port: 8080, status: 'passing' });
  t.deepEqual(addresses(), ['10.0.0.1', '10.0.0.2', '10.0.0.3']);
  zone.delete('/rollcall/services/web/web-1');
  t.deepEqual(addresses(), ['10.0.0.2', '10.0.0.3']);
  const hits = zone.stats.cacheHits;
  zone.put('/rollcall/services/dns/dns-3', '10.0.0.11:53');
  t.deepEqual(addresses(), ['10.0.0.2', '10.0.0.3']);
  t.is(zone.stats.cacheHits, hits + 1);
  zone.put('/rollcall/services/web/web-2', '{"address":');
  t.deepEqual(addresses(), ['10.0.0.3']);
  for (const id of ['web-sick', 'web-6', 'web-warn', 'web-leaving', 'web-2'])
    zone.delete(`/rollcall/services/web/${id}`);
  t.deepEqual(addresses(), []);
  zone.put('/rollcall/services/web/web-7', '10.0.0.7:80');
  t.deepEqual(addresses(), ['10.0.0.7']);
});

test('an answer about one instance is kept while others change, and follows its own', (t) => {
  const zone = new TestZone({ registry });
  const ask = () => zone.ask('web-1.web.instance').answer.map((line) => line.split(' ').at(-1));
  t.deepEqual(ask(), ['10.0.0.1']);
  zone.put('/rollcall/services/web/web-2', '10.0.0.22:80');
  t.deepEqual(ask(), ['10.0.0.1']);
  t.is(zone.stats.cacheHits, 1);
  zone.put('/rollcall/services/web/web-1', '10.0.0.11:80');
  t.deepEqual(ask(), ['10.0.0.11']);
  zone.delete('/rollcall/services/web/web-1');
  t.is(zone.ask('web-1.web.instance').rcode, 3);
});

test('an answer about an instance with a host name follows the instance', (t) => {
  const zone = new TestZone({ registry, hosts });
  t.is(zone.ask('db-1.db.instance').answer.length, 1);
  zone.put('/rollcall/services/db/db-1', '10.0.0.30:5432');
  t.deepEqual(zone.ask('db-1.db.instance').answer, [absolute('db-1.db.instance.@ 5 IN A 10.0.0.30')]);
});

test('an id that several nodes use gives way to the one instance that has it for a label', (t) => {
  const zone = new TestZone({
    registry: {
      '/rollcall/services/api/a~api': { localId: 'api', address: '10.0.0.1', port: 1 },
      '/rollcall/services/api/b~api': { localId: 'api', address: '10.0.0.2', port: 1 },
    },
  });
  t.is(zone.ask('api.api.instance').answer.length, 2);
  zone.put('/rollcall/services/api/api', '10.0.0.3:1');
  t.deepEqual(zone.ask('api.api.instance').answer, [absolute('api.api.instance.@ 5 IN A 10.0.0.3')]);
  zone.delete('/rollcall/services/api/api');
  t.is(zone.ask('api.api.instance').answer.length, 2);
});

test('names and types of which there are any number do not evict the answers about services', (t) => {
  const zone = new TestZone({ registry, cacheBounds: { entriesMax: 10, octetsMax: 1e6 } });
  zone.ask('web.service');
  for (let number = 0; number < 20; number++) {
    zone.ask(`0a0000${number + 10}.addr`);
    zone.ask(`${number}.localhost.`);
    zone.ask(`_${number}.service`);
    zone.ask('web.service', 300 + number);
  }
  zone.ask('web.service');
  t.is(zone.stats.cacheHits, 1);
});

test('a cached NODATA gives way to the record that appears', (t) => {
  const zone = new TestZone({ registry });
  t.deepEqual(zone.ask('sick.service').answer, []);
  t.deepEqual(zone.ask('sick.service').answer, []);
  zone.put('/rollcall/services/sick/sick-1', '10.0.0.9:9000');
  t.is(zone.ask('sick.service').answer.length, 1);
});

test('a TTL in the registry bounds the TTL of the whole set', (t) => {
  const zone = new TestZone({
    registry: {
      '/rollcall/services/web/a': { address: '10.0.0.1', port: 1, ttlSeconds: 2 },
      '/rollcall/services/web/b': { address: '10.0.0.2', port: 1, ttlSeconds: 3600 },
    },
  });
  t.deepEqual(
    zone.ask('web.service').answer.map((line) => line.split(' ')[1]),
    ['2', '2'],
  );
});

test('names of our own that lead to one another, or nowhere, have no addresses', (t) => {
  const zone = new TestZone({
    registry: {
      '/rollcall/nodes/a': { address: 'b.node.rollcall.internal' },
      '/rollcall/nodes/b': { address: 'a.node.rollcall.internal' },
      '/rollcall/nodes/c': { address: 'nix.node.rollcall.internal' },
      '/rollcall/services/self/self-1': 'self-1.self.instance.rollcall.internal:80',
    },
  });
  for (const name of ['a.node', 'c.node', 'self.service', 'self-1.self.instance']) {
    const message = zone.ask(name, 'A');
    t.is(message.rcode, 0);
    t.deepEqual(message.answer, []);
    t.deepEqual(message.authority, [soaOf(name)]);
  }
  t.is(zone.ask('self.service', 'SRV').answer.length, 1);
});

test('one of our own names leads to what the catalog has for it, also after that has changed', (t) => {
  const zone = new TestZone({
    registry: {
      '/rollcall/nodes/a': '192.0.2.1',
      '/rollcall/services/api/1': 'a.node.rollcall.internal:80',
      '/rollcall/services/front/1': 'api.service.rollcall.internal:80',
    },
  });
  const address = () => zone.ask('front.service').answer[0]?.split(' ').at(-1);
  t.is(address(), '192.0.2.1');
  zone.put('/rollcall/nodes/a', '192.0.2.2');
  t.is(address(), '192.0.2.2');
});

test('a host that has not been looked up yet is no reason to say that there is no address', (t) => {
  const zone = new TestZone({ registry: { '/rollcall/services/db/1': 'new.example.com:1' } });
  t.is(zone.ask('db.service').rcode, 2);
  t.is(zone.ask('db.service', 'SRV').answer.length, 1);
  zone.put('/rollcall/services/db/2', '10.0.0.1:1');
  t.is(zone.ask('db.service').answer.length, 1);
});

test('on port 53 the parts that people delegate have a name server within them', (t) => {
  const zone = new TestZone({ registry, isOnDnsPort: true });
  for (const cut of ['service', 'instance', 'node']) {
    const message = zone.ask(cut, 'NS');
    t.deepEqual(message.answer, [absolute(`${cut}.@ 5 IN NS _ns.${cut}.@`)]);
    t.deepEqual(message.additional, [absolute(`_ns.${cut}.@ 5 IN A 192.0.2.53`)]);
    t.deepEqual(zone.ask(`_ns.${cut}`).answer, message.additional);
  }
  t.deepEqual(zone.ask('web.service', 'NS').answer, []);
});

test('each SRV target leads to the one instance that listens on its port, whatever other ids look like', (t) => {
  const ids = ['web.1', 'web-1', 'web_1', 'WEB-1', 'web:1', 'host~web-1~1', 'web-1-0k3x9a2b'];
  const registry = Object.fromEntries(
    ids.map((id, index) => [`/rollcall/services/web/${id}`, `10.0.0.${index + 1}:${8001 + index}`] as const),
  );
  const zone = new TestZone({ registry });
  const { answer } = zone.ask('_web._tcp.service', 'SRV', { transport: 'tcp' });
  t.is(answer.length, ids.length);
  for (const line of answer) {
    const [port, target] = line.split(' ').slice(-2);
    const addresses = zone.ask(target!).answer.map((record) => record.split(' ').at(-1));
    t.deepEqual(addresses, [`10.0.0.${Number(port) - 8000}`], line);
  }
});

test('no section has a record twice', (t) => {
  const zone = new TestZone({
    registry: {
      '/rollcall/services/api/a': { address: 'fd00::1', port: 80, meta: { v: '1' } },
      '/rollcall/services/api/b': { address: 'fd00:0:0::1', port: 80, meta: { v: '1' } },
      '/rollcall/services/api/h~1': { localId: 'h', address: '10.0.0.1', port: 80 },
      '/rollcall/services/api/h~2': { localId: 'h', address: '10.0.0.1', port: 81 },
      '/rollcall/services/api/x': 'DB.example.com:5432',
      '/rollcall/services/api/y': 'db.example.com:5432',
    },
    members: [1, 2].map((n) => ({ name: `n${n}`, peerUrls: ['http://n.example.com:1'], clientUrls: [] })),
    hosts,
  });
  const names = ['api.service', '_api._tcp.service', 'h.api.instance', 'a.api.instance', '_etcd-server._tcp'];
  for (const name of names) {
    for (const type of ['A', 'AAAA', 'SRV', 'TXT', 'PTR']) {
      const { answer, additional } = zone.ask(name, type, { transport: 'tcp' });
      const records = [...answer, ...additional];
      t.is(new Set(records).size, records.length, `${name} ${type}`);
    }
  }
  t.is(zone.ask('api.service', 'AAAA').answer.length, 2);
  t.is(zone.ask('h.api.instance', 'TXT').answer.length, 1);
});

test('the target of a cached SRV record keeps its address through a drain or a maintenance', (t) => {
  const checks = [{ id: '_service_maintenance:m', type: 'maintenance', status: 'critical' }];
  const zone = new TestZone({
    registry: {
      ...registry,
      '/rollcall/services/web/m': { address: '10.0.0.7', port: 80, status: 'critical', checks },
    },
  });
  t.regex(zone.ask('web-leaving.web.instance').answer.join(), / A 10\.0\.0\.5$/);
  t.regex(zone.ask('m.web.instance').answer.join(), / A 10\.0\.0\.7$/);
  t.deepEqual(zone.ask('web-leaving.web.instance', 'SRV').answer, []);
  t.deepEqual(zone.ask('web-sick.web.instance').answer, []);
});

test('instances that say the same are one SRV record', (t) => {
  const zone = new TestZone({
    registry: { '/rollcall/services/db/a': 'db.example.com:5432', '/rollcall/services/db/b': 'db.example.com:5432' },
  });
  t.is(zone.ask('db.service', 'SRV').answer.length, 1);
});

test('a service whose name is as long as a label is found by that name', (t) => {
  const name = 'A'.repeat(63);
  const zone = new TestZone({ registry: { [`/rollcall/services/${name}/a`]: '10.0.0.1:80' } });
  t.is(zone.ask(`${name}.service`, 'A').answer.length, 1);
  const [srv] = zone.ask(`${name}.service`, 'SRV').answer;
  t.true(srv !== undefined);
  t.is(zone.ask(`${'a'.repeat(62)}.service`, 'A').answer.length, 0);
});

test('all domains have the same names, and answers stay in the domain of the question', (t) => {
  const registry = {
    '/rollcall/services/web/web-1': '10.0.0.1:80',
    '/rollcall/services/alias/a': 'web.service.eu.consul:80',
  };
  const zone = new TestZone({ registry, otherDomains: ['consul', 'eu.consul'] });
  for (const domain of ['rollcall.internal', 'consul', 'eu.consul']) {
    const { answer, additional } = zone.ask(`web.service.${domain}.`, 'SRV');
    t.deepEqual(answer, [`web.service.${domain}. 5 IN SRV 1 1 80 web-1.web.instance.${domain}.`]);
    t.deepEqual(additional, [`web-1.web.instance.${domain}. 5 IN A 10.0.0.1`]);
    t.deepEqual(zone.ask(`alias.service.${domain}.`).answer, [`alias.service.${domain}. 5 IN A 10.0.0.1`]);
    t.true(zone.ask(`nix.service.${domain}.`).authority[0]?.startsWith(`service.${domain}. `));
  }
  t.deepEqual(zone.ask('1.0.0.10.in-addr.arpa.', 'PTR').answer, [
    '1.0.0.10.in-addr.arpa. 5 IN PTR web-1.web.instance.rollcall.internal.',
  ]);
});
