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

for (const others of [1, 7, 300]) {
  test(`beside ${others} instances, a canary has its share of the first records and of the SRV weights`, (t) => {
    const zone = zoneWith(others, { canary: 5 });
    const first = Array.from({ length: 1_000 }, () => zone.ask('web.service').answer.slice(0, 1)).filter(has);
    t.true(Math.abs(first.length - 50) <= 10, String(first.length));
    const { answer } = zone.ask('_web._tcp.service', 'SRV');
    const weight = (records: readonly string[]) => records.reduce((sum, it) => sum + Number(it.split(' ').at(-3)), 0);
    t.is(Math.round((1_000 * weight(answer.filter((it) => has([it])))) / weight(answer)), 50);
  });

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
  const found = (type: string) => [...plain, ...others].filter((name) => has(zone.ask(name, type).answer));
  for (const type of ['A', 'SRV']) t.deepEqual(found(type), [...plain, ...others]);
  zone.put('/rollcall/routing/rules/web', splitOf({ canary: 0 }));
  zone.resolver.update();
  for (const type of ['A', 'SRV']) t.deepEqual(found(type), others);
});

test('no cache keeps address records whose order carries a split, weights or priorities', (t) => {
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
