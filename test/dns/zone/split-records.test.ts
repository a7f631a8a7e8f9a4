import test from 'ava';
import { splitOf } from '../../proxy/routes/registry.ts';
import { manyInstances, TestZone } from '../harness/zone-view.ts';

const canary = '10.9.9.9';

function zoneWith(others: number, percents: Record<string, number>): TestZone {
  const registry = {
    ...manyInstances('web', others, { protocol: 'http' }),
    '/rollcall/services/web/new': { address: canary, port: 9, protocol: 'http', tags: ['canary'] },
    '/rollcall/routing/rules/web': splitOf(percents),
  };
  return new TestZone({ registry });
}

const has = (records: readonly string[]): boolean => records.some((it) => it.includes(canary) || it.includes(' new.'));
// The decoder shows the data of SVCB records in hex.
const isCanary = (record: string): boolean => has([record]) || record.includes('0a090909');

for (const others of [1, 7, 300]) {
  test(`beside ${others} instances, a canary has its share of the first records and of the SRV weights`, (t) => {
    const zone = zoneWith(others, { canary: 5 });
    const first = Array.from({ length: 1_000 }, () => zone.ask('web.service').answer.slice(0, 1)).filter(has);
    t.true(Math.abs(first.length - 50) <= 10, String(first.length));
    const { answer } = zone.ask('_web._tcp.service', 'SRV');
    const weight = (records: readonly string[]) => records.reduce((sum, it) => sum + Number(it.split(' ').at(-3)), 0);
    t.is(Math.round((1_000 * weight(answer.filter((it) => has([it])))) / weight(answer)), 50);
  });

  for (const type of ['A', 'SVCB']) {
    test(`beside ${others} instances, each answer to ${type} has one side of a split, as often as its share says`, (t) => {
      const zone = zoneWith(others, { canary: 10 });
      const answers = Array.from({ length: 300 }, () => zone.ask('web.service', type));
      const ofCanary = answers.filter(({ answer }) => answer.some(isCanary));
      t.true(Math.abs(ofCanary.length - 30) <= 3, String(ofCanary.length));
      t.true(ofCanary.every(({ answer }) => answer.length === 1));
      t.deepEqual([...new Set(answers.flatMap(({ answer }) => answer.map((it) => it.split(' ')[1])))], ['0']);
      // Whether a client draws again over TCP must not depend on its side.
      t.is(new Set(answers.map(({ flags }) => flags.includes('tc'))).size, 1);
    });
  }

  test(`a reserve of ${others} instances is never first, and has addresses only while it is in use`, (t) => {
    const zone = zoneWith(others, { canary: 100 });
    for (let at = 0; at < 100; at++)
      t.true(has(zone.ask('web.service', 'SRV', { from: `10.1.0.${at}` }).answer.slice(0, 1)));
    t.is(zone.ask('web.service').answer.length, 1);
    zone.delete('/rollcall/services/web/new');
    t.true(zone.ask('web.service').answer.length >= Math.min(others, 20));
  });
}

test('a zero hides an instance from every plain name, also in cached answers, and from no other', (t) => {
  const zone = zoneWith(1, { canary: 50 });
  const plain = ['web.service', '_web._tcp.service', '_http._tcp.web.service', 'web.service.dc1'];
  const others = ['canary.web.service', '_web._canary.service', '_canary._tcp.web.service', 'new.web.instance'];
  const answers = (name: string, type: string) => [1, 2, 3].flatMap(() => zone.ask(name, type).answer);
  const found = (type: string) => [...plain, ...others].filter((name) => has(answers(name, type)));
  for (const type of ['A', 'SRV']) t.deepEqual(found(type), [...plain, ...others]);
  zone.put('/rollcall/routing/rules/web', splitOf({ canary: 0 }));
  zone.resolver.update();
  for (const type of ['A', 'SRV']) t.deepEqual(found(type), others);
});

test('no cache keeps the addresses of instances with a split, weights or priorities', (t) => {
  const ttlOf = (zone: TestZone, type = 'A') => Number(zone.ask('web.service', type).answer[0]!.split(' ')[1]);
  const beside = (fields) =>
    new TestZone({
      registry: { ...manyInstances('web', 2), '/rollcall/services/web/new': { address: canary, port: 9, ...fields } },
    });
  for (const zone of [zoneWith(2, { canary: 5 }), beside({ weight: 9 }), beside({ priority: 9 })]) {
    t.is(ttlOf(zone), 0);
    t.is(ttlOf(zone, 'SRV'), 5);
  }
  t.is(ttlOf(beside({})), 5);
});

/** Every address that `web` has in twenty answers. */
function addressesOf(zone: TestZone, type = 'A', name = 'web.service'): string[] {
  const records = Array.from({ length: 20 }, () => zone.ask(name, type).answer).flat();
  return [...new Set(records.map((it) => it.split(' ').at(-1)))].sort();
}

function zoneOf(instances, percents?, hosts?): TestZone {
  const keys = Object.entries(instances).map(([id, it]) => [`/rollcall/services/web/${id}`, { port: 80, ...it }]);
  const rules = percents && { '/rollcall/routing/rules/web': splitOf(percents) };
  return new TestZone({ registry: { ...Object.fromEntries(keys), ...rules }, hosts });
}

test('a standby has an SRV record, and an address only while no better instance is available', (t) => {
  const zone = zoneOf({ main: { address: '10.0.0.1' }, standby: { address: '10.0.0.2', priority: 2 } });
  t.deepEqual(addressesOf(zone), ['10.0.0.1']);
  t.is(zone.ask('web.service', 'SRV').answer.length, 2);
  zone.put('/rollcall/services/alias/a', { address: 'web.service.rollcall.internal', port: 80 });
  t.deepEqual(addressesOf(zone, 'A', 'alias.service'), ['10.0.0.1']);
  zone.put('/rollcall/services/web/main', { address: '10.0.0.1', port: 80, status: 'critical' });
  t.deepEqual(addressesOf(zone), ['10.0.0.2']);
});

test('a standby, a reserve or a canary does not get the clients that prefer its address family', (t) => {
  const main = { address: '10.0.0.1', tags: ['stable'] };
  for (const zone of [
    zoneOf({ main, other: { address: 'fd00::2', priority: 2 } }),
    zoneOf({ main, other: { address: 'fd00::2' } }, { stable: 100 }),
    zoneOf({ main, other: { address: 'fd00::2', tags: ['canary'] } }, { canary: 10 }),
  ]) {
    t.deepEqual([addressesOf(zone), addressesOf(zone, 'AAAA')], [['10.0.0.1'], []]);
    zone.delete('/rollcall/services/web/main');
    t.deepEqual([addressesOf(zone), addressesOf(zone, 'AAAA')], [[], ['fd00::2']]);
  }
});

test('a standby stands in for a host name without an address, and not for one that is being looked up', (t) => {
  const instances = { main: { address: 'db.example.com' }, standby: { address: '10.0.0.2', priority: 2 } };
  t.deepEqual(addressesOf(zoneOf(instances, undefined, { 'db.example.com': ['10.0.0.1'] })), ['10.0.0.1']);
  t.deepEqual(addressesOf(zoneOf(instances, undefined, { 'db.example.com': [] })), ['10.0.0.2']);
  t.is(zoneOf(instances).ask('web.service').rcode, 2);
});

test('instances with a warning are answered while none passes, unless the policy says skip', (t) => {
  const zone = zoneOf({ busy: { address: '10.0.0.1', status: 'warning' }, fine: { address: '10.0.0.2' } });
  t.deepEqual(addressesOf(zone), ['10.0.0.2']);
  zone.delete('/rollcall/services/web/fine');
  for (const [policy, addresses] of [
    [{ failbackMs: 1 }, ['10.0.0.1']],
    [{ warning: 'skip' }, []],
  ]) {
    t.deepEqual(addressesOf(zone), ['10.0.0.1']);
    zone.put('/rollcall/routing/policies/web', policy);
    zone.resolver.update();
    t.deepEqual(addressesOf(zone), addresses);
  }
});

test('two services with one DNS label never share an answer, whichever comes or goes first', (t) => {
  const zone = new TestZone({
    registry: { '/rollcall/services/a.b/1': { address: '10.0.0.1', port: 80, tags: ['v1'] } },
  });
  const answers = () => ['a-b.service', 'v1.a-b.service'].map((name) => addressesOf(zone, 'A', name));
  const resolved = (service: string) =>
    zone.resolver.resolve({ service }, false).tier.selection.serving.map(({ instance }) => instance.address);
  t.deepEqual(answers(), [['10.0.0.1'], ['10.0.0.1']]);
  zone.put('/rollcall/services/a:b/1', { address: '10.0.0.3', port: 80, tags: ['v1'] });
  t.deepEqual(answers(), [['10.0.0.1'], ['10.0.0.1']]);
  zone.put('/rollcall/services/A-b/1', { address: '10.0.0.2', port: 80 });
  t.deepEqual(answers(), [['10.0.0.2'], []]);
  t.deepEqual(['a.b', 'a-B', 'a:b', 'a b'].map(resolved), [['10.0.0.1'], ['10.0.0.2'], ['10.0.0.3'], []]);
  zone.delete('/rollcall/services/A-b/1');
  t.deepEqual(answers(), [[], []]);
});
