// Which instance a client gets under the rules of its service.

import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import { countOf, type Registered, Registry, splitOf } from './registry.ts';

const web = { service: 'web' };

/** The instances `web/TAG-0`, `web/TAG-1`, …, each with its tag. */
function tagged(counts: Record<string, number>): Record<string, Registered> {
  const instances = Object.entries(counts).flatMap(([tag, count]) =>
    Array.from({ length: count }, (_, at) => [`web/${tag}-${at}`, { address: '10.0.0.1', tags: [tag] }]),
  );
  return Object.fromEntries(instances);
}

function ruled(instances: Record<string, Registered>, rules: object, seed = 1): Registry {
  const registry = new Registry(seed);
  registry.set(instances);
  registry.setRules({ web: rules });
  return registry;
}

function percents(ids: readonly string[]): Record<string, number> {
  const counts = Object.entries(countOf(ids.map((id) => id.split('-')[0]!)));
  return Object.fromEntries(counts.map(([tag, count]) => [tag, Math.round((100 * count) / ids.length)]));
}

/** The instances of 2,000 clients, each with its own address and header. */
function homes({ balancer }: Registry): string[] {
  return Array.from({ length: 2_000 }, (_, at) => {
    const request = { header: (name: string) => (name === 'x-user' ? `user ${at}` : undefined) };
    const attempt = balancer.pick(web, { tried: [], client: { address: `10.1.${at >> 8}.${at & 255}`, request } })!;
    attempt.closed();
    return attempt.instance.id;
  });
}

test('each tag gets its percentage, with any numbers of instances', (t) => {
  const random = seededRandom(70);
  for (const balance of ['round-robin', 'least', 'round-robin', 'least']) {
    const [canary, beta] = [1 + random.below(40), 1 + random.below(40)];
    const instances = tagged({ canary: 1 + random.below(300), beta: 1, rest: 1 + random.below(300) });
    const registry = ruled(instances, { balance, ...splitOf({ canary, beta }) });
    t.deepEqual(percents(registry.ids(1_000, { keep: true })), { canary, beta, rest: 100 - canary - beta });
  }
});

test('a split holds over many proxies that have one client each', (t) => {
  const first = (seed: number) => ruled(tagged({ canary: 1, rest: 1 }), splitOf({ canary: 10 }), seed).ids(1)[0]!;
  const { canary = 0 } = percents(Array.from({ length: 500 }, (_, seed) => first(seed)));
  t.true(canary >= 6 && canary <= 14, String(canary));
});

test('weights divide a share, the first listed tag counts, and an empty tag gives its share away', (t) => {
  const instances = { 'web/a': { tags: ['old', 'V1.2'] }, 'web/b': { weight: 3 }, 'web/c': {} };
  const registry = ruled(instances, splitOf({ 'v1.2': 10, old: 0, beta: 50 }));
  t.deepEqual(percents(registry.ids(1_000)), { a: 20, b: 60, c: 20 });
});

test('the reserve gets clients only while the listed instances fail, and hidden ones never do', (t) => {
  const registry = ruled(tagged({ green: 1, blue: 1, rest: 1 }), splitOf({ green: 100, blue: 0 }));
  t.deepEqual(percents(registry.ids(100)), { green: 100 });
  registry.refused();
  t.deepEqual(percents(registry.ids(100)), { rest: 100 });
  registry.set(tagged({ blue: 1 }));
  t.is(registry.pick(), undefined);
  t.is(registry.balancer.absence(web), 'hidden by the split');
  for (const name of [{ tag: 'blue' }, { id: 'blue-0' }])
    t.is(registry.pick({ ...web, ...name })?.instance.id, 'blue-0');
});

test('priorities choose before the split, but after its zeros', (t) => {
  const instances = {
    'web/a': { tags: ['blue'], priority: 0 },
    'web/b': {},
    'web/c': { tags: ['canary'], priority: 2 },
  };
  t.deepEqual(percents(ruled(instances, splitOf({ blue: 0, canary: 50 })).ids(100)), { b: 100 });
});

test('a service takes from the rules of all what it does not set, and keeps rules that become unreadable', (t) => {
  const registry = ruled({}, { idleTimeoutMs: 0, later: 1 });
  const common = { idleTimeoutMs: 5, balance: 'least' };
  for (const broken of ['{', { idleTimeoutMs: '1s' }, splitOf({ a: 60, b: 41 }), { split: [null] }]) {
    registry.setRules({ web: broken, '*': common });
    t.deepEqual(registry.balancer.rulesOf({ service: 'Web' }), { idleTimeoutMs: 0, balance: 'least' });
  }
  registry.setRules({ '*': common });
  t.deepEqual(registry.balancer.rulesOf(web), common);
});

test('least passes over a busy instance, and follows the weights among equals', (t) => {
  const registry = ruled({ 'web/a': { weight: 3 }, 'web/b': {}, 'web/c': { weight: 0 } }, { balance: 'least' });
  t.deepEqual(percents(registry.ids(400)), { a: 75, b: 25 });
  registry.pick({ ...web, id: 'a' });
  t.deepEqual(percents(registry.ids(100)), { b: 100 });
  t.deepEqual(countOf(registry.ids(399, { keep: true })), { a: 299, b: 100 });
});

for (const balance of ['source', 'header:X-User']) {
  test(`with ${balance}, all proxies agree, and clients move only to what has gained a share`, (t) => {
    const registry = ruled(tagged({ a: 4 }), { balance });
    let before = homes(registry);
    t.deepEqual(homes(ruled(tagged({ a: 4 }), { balance }, 2)), before);
    registry.set(tagged({ a: 4, b: 1 }));
    for (const rules of [{}, splitOf({ b: 20 }), splitOf({ b: 40 })]) {
      registry.setRules({ web: { balance, ...rules } });
      const now = homes(registry);
      const moved = countOf(now.filter((id, at) => id !== before[at]));
      before = now;
      // The first split draws the clients of the tag again.
      if (rules.split?.[0].percent === 20) continue;
      t.deepEqual(Object.keys(moved), ['b-0']);
      t.true(Math.abs(moved['b-0']! - 400) < 60, JSON.stringify(moved));
    }
  });
}

test('clients without the header take turns', (t) => {
  t.deepEqual(percents(ruled(tagged({ a: 1, b: 1 }), { balance: 'header:X-User' }).ids(100)), { a: 50, b: 50 });
});

for (const balance of ['round-robin', 'least', 'source']) {
  test(`with ${balance}, a slow start raises the share from the arrival of an instance on`, async (t) => {
    const registry = ruled(tagged({ old: 1 }), { balance, slowStartMs: 60_000 });
    registry.set(tagged({ old: 1, young: 1 }));
    for (const [ms, expected] of [
      [6_000, 9],
      [24_000, 33],
      [30_000, 50],
    ] as const) {
      await registry.clock.runFor(ms);
      const { young = 0 } = percents(homes(registry));
      t.true(Math.abs(young - expected) <= 3, `${young} instead of ${expected}`);
    }
  });
}

test('a new proxy takes the age of instances from their records', (t) => {
  const since = new Registry().clock.wallMs() - 15_000;
  const registry = ruled({ 'web/old': {}, 'web/young': { since } }, { slowStartMs: 60_000 });
  t.deepEqual(percents(registry.ids(500)), { old: 80, young: 20 });
});

test('the protocol of a rule applies only to instances that name none', (t) => {
  const isHttp = (protocol: string, own?: string) =>
    ruled({ 'web/a': { protocol: own } }, { protocol }).balancer.isHttp(web);
  t.deepEqual([isHttp('http'), isHttp('grpc'), isHttp('tcp', 'http')], [true, true, true]);
  t.deepEqual([isHttp('tcp'), isHttp('http', 'https')], [false, false]);
});

test('a hidden instance changes neither the protocol nor the ports of the others', (t) => {
  const portsWith = (name, port) => [
    { name: 'web', port: 8080, isDefault: true },
    { name, port },
  ];
  const instances = {
    'web/stable': { port: 8080, protocol: 'grpc', ports: portsWith('metrics', 9001) },
    'web/other': { port: 8080, tags: ['canary'], ports: portsWith('redirect', 80) },
    'web/moved': { port: 8080, tags: ['canary'], ports: portsWith('metrics', 9002) },
  };
  const registry = ruled(instances, splitOf({ canary: 0 }));
  const { balancer } = registry;
  t.deepEqual([balancer.isHttp(web), balancer.isGrpc(web)], [true, true]);
  t.is(registry.pick({ ...balancer.atPort(web, 80)(), id: 'other' }).instance.port, 80);
  t.deepEqual(
    [80, 9002].map((port) => registry.pick(balancer.atPort(web, port)()).instance.port),
    [8080, 9001],
  );
});
