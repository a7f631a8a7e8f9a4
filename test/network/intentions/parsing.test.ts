// The texts that operators give: callers, networks and intentions.

import test from 'ava';
import { canonicalAddress, memberTest, parseNetwork } from '../../../common/host/network.ts';
import { parseCallers } from '../../../network/intentions/callers.ts';
import { intentionRecords } from '../../../registry/records/intentions/intention.ts';

test('a declared caller is a user, an address or the whole machine', (t) => {
  t.deepEqual(parseCallers(['Billing=alice', 'billing = 1002', 'batch=172.17.0.2', 'report']), [
    { name: 'billing', user: 'alice' },
    { name: 'billing', user: '1002' },
    { name: 'batch', address: '172.17.0.2' },
    { name: 'report' },
  ]);
  for (const text of ['', '=alice', 'billing=', 'a=b=c', 'a b', '*', 'a=10.0.0.0/8']) {
    t.throws(() => parseCallers([text]), { message: /expected NAME, NAME=USER or NAME=ADDRESS/ }, text);
  }
  t.throws(() => parseCallers(Array(257).fill('a')), { message: /at most 256/ });
});

test('networks and addresses have one spelling', (t) => {
  const spellings = {
    '10.9.0.7/24': '10.9.0.0/24',
    '10.9.0.7/32': '10.9.0.7',
    '::ffff:10.0.0.1': '10.0.0.1',
    'FD00:0::1/8': 'fd00::/8',
  };
  for (const [given, text] of Object.entries(spellings)) t.is(parseNetwork(given)?.text, text);
  for (const text of ['', 'db', '10.0.0', '10.0.0.0/', '10.0.0.0/33', '10.0.0.0/8/8', '::/129'])
    t.is(parseNetwork(text), undefined, text);
  t.deepEqual(['fe80::1%eth0', '10.0.0.1/32'].map(canonicalAddress), ['fe80::1', undefined]);
});

test('a network has its first and last address, and none of the other family', (t) => {
  const isMember = memberTest(['10.9.0.0/24', '10.0.0.1', 'fd00::/8']);
  t.true(['10.9.0.0', '10.9.0.255', '10.0.0.1', 'fd12::1'].every(isMember));
  t.false(['10.8.255.255', '10.9.1.0', '10.0.0.2', '::a09:1', 'db'].some(isMember));
});

test('an intention ignores unknown fields, and names what is wrong with the others', (t) => {
  const parsed = (fields: object) => intentionRecords.read(JSON.stringify({ mode: 'log', ...fields }));
  t.deepEqual(parsed({ networks: ['10.0.0.1/32'], later: 1 }), {
    value: { mode: 'log', callers: [], networks: ['10.0.0.1'] },
  });
  const problems: [object, RegExp][] = [
    [{ mode: 'deny' }, /mode must be log or enforce/],
    [{ callers: 'billing' }, /must be lists/],
    [{ callers: ['Billing'] }, /not a DNS label/],
    [{ networks: ['db'] }, /not a network/],
    [{ networks: ['0.0.0.0/0'] }, /covers everything/],
    [{ networks: ['8000::/1'] }, /covers too much/],
    [{ networks: ['10.9.0.7/24'] }, /did you mean 10.9.0.0\/24/],
  ];
  for (const [fields, problem] of problems) t.regex(JSON.stringify(parsed(fields)), problem);
});
