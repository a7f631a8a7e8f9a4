import test from 'ava';
import { TestZone } from '../harness/zone-view.ts';

const ip6 = (digits: string) => `${[...digits].reverse().join('.')}.ip6.arpa.`;

const registry = {
  '/rollcall/nodes/host-a': '10.0.0.5',
  '/rollcall/services/web/web-1': '10.0.0.5:80',
  '/rollcall/services/web/web-2': '10.0.0.6:80',
  '/rollcall/services/api/api-2': '10.0.0.6:81',
  '/rollcall/services/sick/s': { address: '10.0.0.7', port: 1, status: 'critical' },
  '/rollcall/services/local/l': '127.0.0.1:80',
  '/rollcall/services/six/x': '[FD00:0:0::5]:80',
};

test('a registered address leads to its node or an instance, and that name back to the address', (t) => {
  const zone = new TestZone({ registry });
  const target = (name: string) => /PTR (.*)$/.exec(zone.ask(name, 'PTR').answer.join('\n'))?.[1];
  t.is(target('5.0.0.10.in-addr.arpa.'), 'host-a.node.rollcall.internal.');
  t.is(target('6.0.0.10.in-addr.arpa.'), 'api-2.api.instance.rollcall.internal.');
  t.is(target(ip6('fd000000000000000000000000000005')), 'x.six.instance.rollcall.internal.');
  t.regex(zone.ask('api-2.api.instance').answer[0]!, / A 10\.0\.0\.6$/);
  t.regex(zone.ask('host-a.node').answer[0]!, / A 10\.0\.0\.5$/);
});

test('an address whose instances do not pass has no name, but is still ours', (t) => {
  const { rcode, answer, authority } = new TestZone({ registry }).ask('7.0.0.10.in-addr.arpa.', 'PTR');
  t.deepEqual([rcode, answer, authority.length], [0, [], 1]);
});

test('all other reverse names are refused, and go to the recursor if there is one', (t) => {
  const zone = new TestZone({ registry });
  const others = ['8.0.0.10', '0.0.10', '5.0.0.010', '5.0.0.266', 'x.5.0.0.10', '0.0.0.0'];
  for (const name of [...others.map((each) => `${each}.in-addr.arpa.`), ip6('0'.repeat(32)), ip6('fd00')]) {
    t.is(zone.ask(name, 'PTR').rcode, 5, name);
  }
  zone.freshness = 'loading';
  t.is(zone.ask('5.0.0.10.in-addr.arpa.', 'PTR').rcode, 5);
});

test('the name follows the registry', (t) => {
  const zone = new TestZone({ registry });
  const name = '6.0.0.10.in-addr.arpa.';
  const target = () => zone.ask(name, 'PTR').answer.join().split(' ').at(-1);
  t.is(target(), 'api-2.api.instance.rollcall.internal.');
  zone.put('/rollcall/nodes/host-b', '10.0.0.6');
  t.is(target(), 'host-b.node.rollcall.internal.');
  zone.put('/rollcall/nodes/host-b', '10.0.0.66');
  zone.put('/rollcall/services/api/api-2', '10.0.0.77:80');
  t.is(target(), 'web-2.web.instance.rollcall.internal.');
  zone.delete('/rollcall/services/web/web-2');
  t.is(zone.ask(name, 'PTR').rcode, 5);
});
