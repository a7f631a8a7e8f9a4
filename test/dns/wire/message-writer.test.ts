// Our codec against dns2's, which shares no code or author with it.

import test from 'ava';
import dns2 from 'dns2';
import { MessageWriter } from '../../../dns/wire/message-writer.ts';
import { nameOf } from '../../../dns/wire/name.ts';
import { Rcode, RecordType } from '../../../dns/wire/protocol.ts';
import fc from '../../harness/fast-check.ts';
import { TestZone } from '../harness/zone-view.ts';

const { Packet } = dns2;
const label = fc.stringMatching(/^[a-z][a-z0-9]{0,20}$/);
const groups = fc.array(fc.integer({ min: 1, max: 0xffff }), { minLength: 7, maxLength: 7 });
const instance = fc.record({
  id: label,
  address: fc.oneof(
    fc.tuple(fc.nat(255), fc.nat(255), fc.integer({ min: 1, max: 254 })).map((octets) => `10.${octets.join('.')}`),
    groups.map((each) => `fd00:${each.map((group) => group.toString(16)).join(':')}`),
  ),
  port: fc.integer({ min: 1, max: 65_535 }),
  priority: fc.integer({ min: 1, max: 65_535 }),
  weight: fc.integer({ min: 1, max: 65_535 }),
});
const instances = fc.uniqueArray(instance, { selector: ({ id }) => id, minLength: 1, maxLength: 30 });

test('a query that dns2 has written gets an answer in which dns2 finds what was registered', async (t) => {
  const property = fc.property(label, instances, fc.nat(65_535), (service, all, id) => {
    const entries = all.map(({ id: name, ...value }) => [`/rollcall/services/${service}/${name}`, value]);
    const zone = new TestZone({ registry: Object.fromEntries(entries) });
    const name = `${service}.Service.rollcall.internal`;
    const query = new Packet();
    query.header.id = id;
    query.questions.push(new Packet.Question(name, Packet.TYPE.SRV, Packet.CLASS.IN));
    const response = Packet.parse(zone.respond(query.toBuffer(), { transport: 'tcp', address: '192.0.2.1' }));
    t.deepEqual([response.header.id, response.header.rcode, response.questions[0].name], [id, 0, name]);
    const addresses = new Map(response.additionals.map((record) => [record.name, record.address]));
    const text = ({ port, priority, weight }, address) => `${priority} ${weight} ${port} ${address}`;
    t.deepEqual(
      response.answers.map((record) => text(record, addresses.get(record.target))).sort(),
      all.map((each) => text(each, each.address)).sort(),
    );
  });
  await fc.assert(property, { numRuns: 200, seed: 7 });
});

test('a name points into the question only at the start of a label', (t) => {
  const writer = new MessageWriter();
  // The first label ends with the octets of the label `ns`.
  const name = nameOf('a\x02ns', 'test');
  writer.begin({ name, type: RecordType.NS }, Rcode.NOERROR, { octetsMax: 512, pointsToAnswers: true });
  writer.append('answer', { name, type: RecordType.NS, ttl: 1, data: { kind: 'name', target: nameOf('ns', 'test') } });
  t.is(writer.finish().slice(-7), '\x00\x05\x02ns\xc0\x11');
});
