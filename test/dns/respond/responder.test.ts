import test from 'ava';
import dns2 from 'dns2';
import { seededRandom } from '../../../common/runtime/random.ts';
import { Query } from '../../../dns/wire/query-reader.ts';
import fc from '../../harness/fast-check.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { buildQuery } from '../harness/build-query.ts';
import { decodeMessage } from '../harness/decode-message.ts';
import { manyInstances, TestZone } from '../harness/zone-view.ts';

const client = { transport: 'udp', address: '192.0.2.1' } as const;

const registry = {
  ...manyInstances('web', 3),
  ...manyInstances('many', 100, { tags: ['blue'], meta: { version: '1.4.2' } }),
  '/rollcall/services/db/db-1': 'db.example.com:5432',
};

test('id, RD, CD and the letters of the name come back as they were asked', (t) => {
  const zone = new TestZone({ registry });
  const query = buildQuery('wEb.SeRvIcE.rollcall.INTERNAL', {
    id: 0xbeef,
    recursionDesired: true,
    checkingDisabled: true,
  });
  for (let round = 0; round < 2; round++) {
    const message = decodeMessage(zone.respond(query, client)!);
    t.is(message.id, 0xbeef);
    t.deepEqual(message.flags, ['qr', 'aa', 'rd', 'cd']);
    t.is(message.question, 'wEb.SeRvIcE.rollcall.INTERNAL. IN A');
    t.true(message.answer.every((line) => line.startsWith('wEb.SeRvIcE.rollcall.INTERNAL. ')));
  }
  t.is(zone.stats.cacheHits, 1);
});

test('an OPT record is in the response if and only if one was in the query', (t) => {
  const zone = new TestZone({ registry });
  for (const name of ['web.service', 'nix.service', 'example.com.']) {
    t.is(zone.ask(name).opt, undefined);
    t.like(zone.ask(name, 'A', { edns: {} }).opt, { udpOctets: 1232, version: 0, dnssecOk: false });
    t.like(zone.ask(name, 'A', { edns: { dnssecOk: true } }).opt, { dnssecOk: true });
  }
  t.true(zone.ask('many.service', 'SRV', { edns: {} }).flags.includes('tc'));
  t.not(zone.ask('many.service', 'SRV', { edns: {} }).opt, undefined);
});

test('an unknown EDNS version is answered BADVERS, with the version that we speak and the question', (t) => {
  const message = new TestZone({ registry }).ask('web.service', 'A', { edns: { version: 5 } });
  t.is(message.rcode, 16);
  t.is(message.opt?.version, 0);
  t.is(message.question, 'web.service.rollcall.internal. IN A');
  t.deepEqual(message.answer, []);
});

test('refusals carry the code, no authority and no records', (t) => {
  const zone = new TestZone({ registry });
  const ask = (message: Buffer) => decodeMessage(zone.respond(message, client)!);
  t.like(ask(buildQuery('rollcall.internal', { type: 'AXFR' })), { rcode: 5, flags: ['qr'], answer: [] });
  t.like(ask(buildQuery('version.bind', { type: 'TXT', klass: 3 })), {
    rcode: 5,
    question: 'version.bind. CLASS3 TXT',
  });
  const update = buildQuery('rollcall.internal');
  update[2] = 0x28;
  t.like(ask(update), { rcode: 4, opcode: 5, question: undefined });
  t.like(ask(Buffer.of(0xab, 0xcd)), { id: 0xabcd, rcode: 1, flags: ['qr'], question: undefined });
  t.deepEqual(zone.stats.responses, {
    noerror: 0,
    formerr: 1,
    servfail: 0,
    nxdomain: 0,
    notimp: 1,
    refused: 2,
    other: 0,
  });
});

test('a response is never answered', (t) => {
  const zone = new TestZone({ registry });
  const response = zone.respond(buildQuery('web.service.rollcall.internal'), client)!;
  t.is(zone.respond(response, client), undefined);
  t.is(zone.stats.dropped, 1);
});

/** How often each record came first in `rounds` answers. */
function firsts(zone: TestZone, name: string, type: string, rounds: number, options = {}): Map<string, number> {
  const counts = new Map<string, number>();
  for (let round = 0; round < rounds; round++) {
    const first = zone.ask(name, type, options).answer[0]!;
    counts.set(first, (counts.get(first) ?? 0) + 1);
  }
  return counts;
}

for (const [type, count, options] of [
  ['A', 2, {}],
  ['A', 20, {}],
  ['A', 50, { transport: 'tcp' }],
  ['AAAA', 50, { transport: 'tcp' }],
  ['SRV', 20, { transport: 'tcp' }],
] as const) {
  test(`each of ${count} ${type} records is first about equally often, whether all are asked for or every second`, (t) => {
    const fields = type === 'AAAA' ? { address: 'unset' } : {};
    const registry = manyInstances('web', count, fields);
    if (type === 'AAAA') {
      for (const [index, value] of Object.values(registry).entries())
        Object.assign(value, { address: `fd00::${index + 1}` });
    }
    const zone = new TestZone({ registry });
    const counts = firsts(zone, 'web.service', type, count * 20, options);
    t.is(counts.size, count);
    for (const times of counts.values()) t.true(times >= 12 && times <= 28, `${times} of about 20`);
    const everySecond = new Map<string, number>();
    for (let round = 0; round < count * 10; round++) {
      zone.ask('web.service', type, options);
      const first = zone.ask('web.service', type, options).answer[0]!;
      everySecond.set(first, (everySecond.get(first) ?? 0) + 1);
    }
    t.is(everySecond.size, count);
  });
}

test('of an answer too long for pointers, each record comes first as well', (t) => {
  const zone = new TestZone({ registry: manyInstances('web', 300) });
  const counts = firsts(zone, 'web.service', 'SRV', 1200, { transport: 'tcp' });
  t.true(counts.size >= 295);
  t.true(Math.max(...counts.values()) <= 10);
});

test('an instance is first as often as its weight says, and only those of the best priority are', (t) => {
  const zone = new TestZone({
    registry: {
      '/rollcall/services/web/a': { address: '10.0.0.1', port: 1, weight: 1 },
      '/rollcall/services/web/b': { address: '10.0.0.2', port: 1, weight: 3 },
      '/rollcall/services/web/c': { address: '10.0.0.3', port: 1, weight: 6 },
      '/rollcall/services/web/d': { address: '10.0.0.4', port: 1, weight: 9, priority: 2 },
    },
  });
  for (const type of ['A', 'SRV']) {
    const counts = [...firsts(zone, 'web.service', type, 1000)].toSorted(([a], [b]) => (a < b ? -1 : 1));
    t.is(counts.length, 3);
    for (const [index, share] of [100, 300, 600].entries()) {
      t.true(Math.abs(counts[index]![1] - share) < 30, `${counts[index]![1]} of about ${share}`);
    }
  }
});

test('a client gets the same instances in every cut answer, each with its address, and another client gets others', (t) => {
  const zone = new TestZone({ registry });
  const ask = (from: string, type = 'SRV') => {
    const { answer, additional, flags } = zone.ask('many.service', type, { edns: {}, from });
    t.true(flags.includes('tc'));
    if (type === 'SRV') {
      const targets = answer.map((line) => line.split(' ').at(-1));
      t.deepEqual(targets.toSorted(), additional.map((line) => line.split(' ')[0]).toSorted());
    }
    return answer;
  };
  const first = ask('10.0.0.1');
  const leading = new Set<string>();
  for (let round = 0; round < 200; round++) {
    const again = ask('10.0.0.1');
    t.deepEqual(again.toSorted(), first.toSorted());
    leading.add(again[0]!);
  }
  t.is(leading.size, first.length);
  t.notDeepEqual(ask('10.0.0.2').toSorted(), first.toSorted());
});

test('one instance that goes or comes changes one place of a cut answer', (t) => {
  const zone = new TestZone({ registry });
  const ask = () => zone.ask('many.service', 'SRV', { edns: {} }).answer;
  const before = ask();
  const [, id] = / (many-\d+)\.many\.instance/.exec(before[3]!)!;
  zone.delete(`/rollcall/services/many/${id}`);
  const after = ask();
  t.is(after.filter((line) => !before.includes(line)).length, 1);
  t.is(before.filter((line) => !after.includes(line)).length, 1);
});

test('over all clients, each of many instances gets into cut answers equally often', (t) => {
  const zone = new TestZone({ registry: manyInstances('some', 130) });
  const counts = new Map<string, number>();
  let total = 0;
  for (let client = 0; client < 2000; client++) {
    const { answer } = zone.ask('some.service', 'A', { from: `10.1.${client >> 8}.${client & 255}` });
    for (const line of answer) counts.set(line, (counts.get(line) ?? 0) + 1);
    total += answer.length;
  }
  t.is(counts.size, 130);
  const mean = total / 130;
  for (const count of counts.values()) t.true(count > mean * 0.75 && count < mean * 1.25, `${count} of ${mean}`);
});

test('an answer that takes long to make is sent a little longer than it is true, unless there is time to spare', async (t) => {
  const clock = new SimulatedClock();
  const monotonicMs = clock.monotonicMs.bind(clock);
  /** Each reading of the clock takes this long. */
  let lookMs = 0;
  let spentMs = 0;
  clock.monotonicMs = () => {
    spentMs += lookMs;
    return monotonicMs() + spentMs;
  };
  const zone = new TestZone({ registry: manyInstances('web', 2), clock });
  const count = () => zone.ask('web.service').answer.length;
  t.is(count(), 2);
  zone.put('/rollcall/services/web/web-3', '10.0.0.3:1');
  lookMs = 5;
  t.is(count(), 3);
  lookMs = 0;
  zone.put('/rollcall/services/web/web-4', '10.0.0.4:1');
  lookMs = 30;
  t.is(count(), 4);
  lookMs = 0;
  zone.put('/rollcall/services/web/web-5', '10.0.0.5:1');
  t.is(count(), 4);
  await clock.runFor(99);
  t.is(count(), 4);
  await clock.runFor(1);
  t.is(count(), 5);
});

test('an answer that does not fit says so over UDP and is whole over TCP', (t) => {
  const zone = new TestZone({ registry });
  for (const edns of [undefined, {}, { udpOctets: 900 }]) {
    const message = zone.ask('many.service', 'SRV', edns === undefined ? {} : { edns });
    t.true(message.flags.includes('tc'));
    t.true(message.answer.length > 0 && message.answer.length < 100);
  }
  const whole = zone.ask('many.service', 'SRV', { transport: 'tcp', edns: {} });
  t.false(whole.flags.includes('tc'));
  t.is(whole.answer.length, 100);
  t.is(whole.additional.length, 100);
});

test('a client on this machine gets what it asks for, up to what a datagram holds', (t) => {
  const zone = new TestZone({ registry: { ...registry, ...manyInstances('huge', 5000) } });
  const from = '127.0.0.1';
  const whole = zone.ask('many.service', 'SRV', { edns: { udpOctets: 8192 }, from });
  t.is(whole.answer.length, 100);
  t.is(whole.additional.length, 100);
  t.true(zone.ask('many.service', 'SRV', { edns: { udpOctets: 2048 }, from }).flags.includes('tc'));
  t.true(zone.ask('many.service', 'SRV', { from }).flags.includes('tc'));
  const query = buildQuery('huge.service.rollcall.internal', { type: 'SRV', edns: { udpOctets: 65_535 } });
  const longest = zone.respond(query, { transport: 'udp', address: from })!;
  t.true(longest.length > 65_300 && longest.length <= 65_487);
});

test('the size limit of the responder holds against bigger wishes', (t) => {
  const small = new TestZone({ registry });
  t.true(small.ask('many.service', 'A', { edns: { udpOctets: 4096 } }).flags.includes('tc'));
  const big = new TestZone({ registry, udpOctetsMax: 4096 });
  t.is(big.ask('many.service', 'A', { edns: { udpOctets: 4096 } }).answer.length, 100);
});

test('more than TCP can carry becomes a selection of whole pairs, without TC', (t) => {
  const zone = new TestZone({ registry: manyInstances('huge', 3000) });
  const ask = (from: string) => zone.ask('huge.service', 'SRV', { transport: 'tcp', edns: {}, from });
  const first = ask('10.0.0.1');
  t.false(first.flags.includes('tc'));
  t.true(first.answer.length > 600);
  t.is(first.additional.length, first.answer.length);
  t.is(new Set(first.answer).size, first.answer.length);
  t.deepEqual(ask('10.0.0.1').answer.toSorted(), first.answer.toSorted());
  t.notDeepEqual(ask('10.0.0.2').answer.toSorted(), first.answer.toSorted());
});

test('where not all fit, those of the best SRV priority come first', (t) => {
  const zone = new TestZone({
    registry: {
      ...manyInstances('tiered', 60, { priority: 20 }),
      '/rollcall/services/tiered/best': { address: '10.1.1.1', port: 1 },
    },
  });
  for (let round = 0; round < 20; round++) t.regex(zone.ask('tiered.service', 'SRV').answer[0]!, / SRV 1 1 1 best\./);
});

test('the cache stays within its bounds', (t) => {
  const zone = new TestZone({ registry: manyInstances('many', 100), cacheBounds: { entriesMax: 10, octetsMax: 4000 } });
  for (let number = 1; number <= 100; number++) {
    t.is(zone.ask(`many-${number}.many.instance`).answer.length, 1);
    t.is(zone.ask(`many-${number}.many.instance`).answer.length, 1);
  }
  t.true(zone.stats.cacheHits >= 100);
  for (let round = 0; round < 20; round++) t.is(zone.ask('many.service', 'A', { transport: 'tcp' }).answer.length, 100);
});

const names = [
  'web.service',
  '_many._tcp.service',
  'blue.many.service',
  'many-7.many.instance',
  'nix.service',
  '',
  'db-1.db.instance',
  'service',
];
const types = ['A', 'AAAA', 'SRV', 'TXT', 'PTR', 'SOA', 'NS', 'CNAME', 'ANY'];

test('every answer decodes, fits its size, and reads the same with dns2', async (t) => {
  const zone = new TestZone({ registry });
  const property = fc.property(
    fc.constantFrom(...names),
    fc.constantFrom(...types),
    fc.option(fc.integer({ min: 0, max: 5000 }), { nil: undefined }),
    fc.constantFrom('udp' as const, 'tcp' as const),
    (name, type, udpOctets, transport) => {
      const full = name === '' ? 'rollcall.internal' : `${name}.rollcall.internal`;
      const edns = udpOctets === undefined ? {} : { edns: { udpOctets } };
      const response = zone.respond(buildQuery(full, { type, ...edns }), { ...client, transport })!;
      const limit = udpOctets === undefined ? 512 : Math.min(1232, Math.max(512, udpOctets));
      if (transport === 'udp' && response.length > limit) return false;
      const message = decodeMessage(response);
      const other = dns2.Packet.parse(response);
      const counts = [other.answers.length, other.authorities.length, other.additionals.length];
      const own = [
        message.answer.length,
        message.authority.length,
        message.additional.length + (message.opt === undefined ? 0 : 1),
      ];
      return counts.every((count, index) => count === own[index]) && other.answers.every(({ ttl }) => ttl === 5);
    },
  );
  await t.notThrowsAsync(fc.assert(property, { numRuns: 1500, seed: 5 }));
});

test('mutated queries always get a decodable response or none', (t) => {
  const zone = new TestZone({ registry });
  const random = seededRandom(11);
  const seeds = [
    buildQuery('web.service.rollcall.internal', {
      type: 'SRV',
      edns: { udpOctets: 700, data: Buffer.from('000a00080102030405060708', 'hex') },
    }),
    buildQuery('_many._tcp.service.rollcall.internal', { type: 'SRV' }),
    buildQuery('many-1.many.instance.rollcall.internal', { type: 'A' }),
  ];
  let answered = 0;
  for (let round = 0; round < 10_000; round++) {
    const message = Buffer.from(seeds[round % seeds.length]!);
    for (let change = 1 + random.below(3); change > 0; change--)
      message[random.below(message.length)] = random.below(256);
    const cut = message.subarray(0, random.below(4) === 0 ? random.below(message.length) : message.length);
    const response = zone.respond(cut, { ...client, transport: random.below(2) === 0 ? 'udp' : 'tcp' });
    if (response === undefined) continue;
    answered++;
    decodeMessage(response);
    t.is(response.readUInt16BE(0), cut.readUInt16BE(0));
    t.is(response[2]! & 0x80, 0x80);
  }
  t.true(answered > 5_000);
});

test('names with the same hash get their own answers', (t) => {
  const addresses = { s04pvu: '10.0.0.1', s0b3ea: '10.0.0.2' };
  const zone = new TestZone({
    registry: Object.fromEntries(
      Object.entries(addresses).map(([name, address]) => [`/rollcall/services/${name}/1`, `${address}:80`]),
    ),
  });
  const hashes = Object.keys(addresses).map((name) => {
    const query = new Query();
    query.read(buildQuery(`${name}.service.rollcall.internal`, { type: 'A' }));
    return query.hash;
  });
  t.is(hashes[0], hashes[1]);
  for (let round = 0; round < 3; round++)
    for (const [name, address] of Object.entries(addresses))
      t.true(zone.ask(`${name}.service`).answer[0]!.endsWith(address), name);
});

test('a name stays cached when another with the same hash leaves the cache', (t) => {
  const key = (name: string): string => `/rollcall/services/${name}/1`;
  const zone = new TestZone({ registry: { [key('s04pvu')]: '10.0.0.1:80', [key('s0b3ea')]: '10.0.0.2:80' } });
  zone.ask('s04pvu.service');
  zone.ask('s0b3ea.service');
  zone.delete(key('s0b3ea'));
  t.deepEqual(zone.ask('s0b3ea.service').answer, []);
  t.true(zone.ask('s04pvu.service').answer[0]!.endsWith('10.0.0.1'));
  t.is(zone.stats.cacheHits, 1);
});

test('a response in used memory has nothing of what was there', (t) => {
  const [zone, twin] = [new TestZone({ registry }), new TestZone({ registry })];
  const used = (octets: number): Buffer => Buffer.alloc(octets, 0xff);
  for (const name of ['web.service', 'web-1.web.instance', 'many.service', 'service', 'nix.service']) {
    for (const options of [{}, { edns: {} }]) {
      const query = buildQuery(`${name}.rollcall.internal`, options);
      t.deepEqual(zone.responder.respond(query, client, used), twin.respond(query, client), name);
    }
  }
});

test('the answers about tags and services that have gone leave the cache, and push out no other', (t) => {
  const zone = new TestZone({ registry, cacheBounds: { entriesMax: 100, octetsMax: 1e6 } });
  zone.ask('web.service');
  for (let deploy = 0; deploy < 300; deploy++) {
    const service = deploy % 2 === 0 ? 'many' : `preview-${deploy}`;
    const key = `/rollcall/services/${service}/i${deploy}`;
    zone.put(key, { address: '10.1.0.1', port: 80, tags: [`v${deploy}`] });
    t.is(zone.ask(`v${deploy}.${service}.service`).answer.length, 1);
    zone.delete(key);
  }
  zone.ask('web.service');
  t.is(zone.stats.cacheHits, 1);
});
