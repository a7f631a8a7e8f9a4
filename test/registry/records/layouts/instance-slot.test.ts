import test from 'ava';
import { instanceSlot } from '../../../../registry/records/layouts/instance-slot.ts';
import { instanceLabel } from '../../../../registry/records/names/dns-label.ts';

const place = { node: 'host-a', id: 'web-1', address: '10.0.0.5', port: 8080 };

test('the slot names node and id, and changes with everything that makes another process', (t) => {
  const slot = instanceSlot(place);
  t.regex(slot, /^host-a~web-1~[0-9a-z]{8}$/);
  const others = [
    { ...place, node: 'host-b' },
    { ...place, id: 'web-2' },
    // Cloned machines have the same node name and id.
    { ...place, address: '10.0.0.6' },
    { ...place, port: 8081 },
  ];
  t.is(new Set([slot, ...others.map(instanceSlot)]).size, 5);
  t.is(instanceSlot({ ...place }), slot);
});

test('any id makes one part of a key that version 0.1 can read', (t) => {
  const long = instanceSlot({ ...place, node: 'n'.repeat(63), id: `a/${'b'.repeat(253)}` });
  t.true(long.length <= 255);
  t.false(long.includes('/'));
  t.not(long, instanceSlot({ ...place, node: 'n'.repeat(63), id: `a/${'b'.repeat(252)}c` }));
});

test('an instance label leads to one instance only', (t) => {
  const label = (id: string, slot = id) => instanceLabel({ id, slot });
  t.is(label('web-1'), 'web-1');
  const labels = [label('web.1'), label('Web-1'), label('web-1', 'host-a~web-1~x'), label('web-1', 'host-b~web-1~x')];
  for (const each of labels) t.regex(each, /^web-1-[0-9a-z]{8}$/);
  t.is(new Set(labels).size, 4);
  t.true(label('x'.repeat(200)).length <= 63);
});

test('marks of many similar slots differ', (t) => {
  const labels = new Set<string>();
  for (let host = 0; host < 5000; host++) {
    const address = `10.0.${host >> 8}.${host & 255}`;
    labels.add(instanceLabel({ id: 'api', slot: instanceSlot({ ...place, id: 'api', node: 'localhost', address }) }));
  }
  t.is(labels.size, 5000);
});
