import test from 'ava';
import { MetricsRegistry } from '../../../common/metrics/metrics.ts';
import { unusedSeriesMs } from '../../../common/metrics/series-ages.ts';
import type { Assignment, Fault } from '../../../proxy/balance/assignment.ts';
import { createHttpMetrics } from '../../../proxy/http/http-metrics.ts';
import { registerInstanceMetrics } from '../../../proxy/reports/instance-metrics.ts';
import { registerServiceMetrics } from '../../../proxy/reports/status-report.ts';
import fc from '../../harness/fast-check.ts';
import { countOf, Registry } from '../routes/registry.ts';

/** The ids of `count` requests, one after the other. `faultOf` decides how each ends. */
function serve(registry: Registry, count: number, faultOf: (id: string) => Fault | undefined): string[] {
  return Array.from({ length: count }, () => {
    const attempt = registry.pick()!;
    const fault = faultOf(attempt.instance.id);
    if (fault === undefined) attempt.succeeded();
    else attempt.failed(fault, fault);
    attempt.closed();
    return attempt.instance.id;
  });
}

test('weights are shares, however many requests are open and however long each takes', async (t) => {
  const weights = fc.array(fc.integer({ min: 1, max: 100 }), { minLength: 2, maxLength: 6 });
  await fc.assert(
    fc.property(weights, fc.integer({ min: 1, max: 64 }), fc.integer(), (weights, concurrency, seed) => {
      const registry = new Registry(seed);
      const instances = Object.fromEntries(weights.map((weight, id) => [`web/${id}`, { weight, tags: [`t${id}`] }]));
      const open: Assignment[] = [];
      const ids = Array.from({ length: 1_000 }, (_, index) => {
        // Neither changes of the registry nor requests for a tag disturb the shares.
        if (index % 50 === 0) registry.set(instances);
        registry.pick({ service: 'web', tag: 't1' })!.closed();
        const attempt = registry.pick()!;
        // The first instance answers at once.
        if (attempt.instance.id === '0') attempt.closed();
        else if (open.push(attempt) >= concurrency) open.shift()!.closed();
        return attempt.instance.id;
      });
      const sum = weights.reduce((a, b) => a + b);
      const counts = countOf(ids);
      return weights.every((weight, id) => Math.abs((counts[id] ?? 0) - (1_000 * weight) / sum) <= 2);
    }),
    { seed: 1, numRuns: 25 },
  );
  t.pass();
});

test('new weights apply at once', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': { weight: 65_535 }, 'web/b': { weight: 30_000 } });
  registry.ids(5);
  registry.set({ 'web/a': { weight: 1 }, 'web/b': { weight: 1 } });
  t.true(Math.abs(countOf(registry.ids(20)).a! - 10) <= 1);
});

test('short connections are spread evenly, too, and a new instance gets its share at once, not more', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': {}, 'web/b': {} });
  t.deepEqual(countOf(registry.ids(1000)), { a: 500, b: 500 });
  registry.set({ 'web/a': {}, 'web/b': {}, 'web/c': {} });
  const counts = countOf(registry.ids(30));
  for (const id of ['a', 'b', 'c']) t.true(Math.abs(counts[id]! - 10) <= 1, JSON.stringify(counts));
});

test('weights decide the shares of open and of short connections', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': { weight: 3 }, 'web/b': { weight: 1 }, 'web/c': { weight: 0 } });
  for (const keep of [false, true]) {
    const { a = 0, b = 0, c = 0 } = countOf(registry.ids(401, { keep }));
    t.true(Math.abs(a - 300) <= 2 && Math.abs(b - 100) <= 2 && c <= 2, JSON.stringify({ keep, a, b, c }));
  }
});

test('a later priority is used only while the earlier ones are unreachable or gone', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': { priority: 1 }, 'web/b': { priority: 2 } });
  t.deepEqual(registry.ids(5, { keep: true }), ['a', 'a', 'a', 'a', 'a']);
  registry.refused();
  t.deepEqual(registry.ids(2), ['b', 'b']);
  registry.clock.advance(1_000);
  t.deepEqual(registry.ids(2), ['a', 'a']);
  registry.set({ 'web/a': { priority: 1, status: 'critical' }, 'web/b': { priority: 2 } });
  t.deepEqual(registry.ids(1), ['b']);
});

test('a draining or failing instance keeps its connections and gets no new ones', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': {}, 'web/b': {} });
  registry.ids(4, { keep: true });
  registry.set({ 'web/a': { status: 'draining' }, 'web/b': {} });
  t.deepEqual(registry.ids(3), ['b', 'b', 'b']);
  const [service] = registry.balancer.services();
  t.deepEqual(
    [...service!.loads()].map(({ instance, open }) => [instance.id, open]),
    [
      ['a', 2],
      ['b', 2],
    ],
  );
});

test('one connection tries each instance once, and each pause after a failure is longer, up to a limit', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': {}, 'web/b': {} });
  const first = registry.pick()!;
  first.failed('unreachable', 'connection refused');
  const second = registry.pick({ service: 'web' }, [first.load])!;
  t.not(second.instance.id, first.instance.id);
  t.is(registry.pick({ service: 'web' }, [first.load, second.load]), undefined);
  t.is(registry.balancer.absence({ service: 'web' }), 'unreachable');

  const [service] = registry.balancer.services();
  const load = [...service!.loads()].find(({ instance }) => instance.id === first.instance.id)!;
  const pauses: number[] = [];
  for (let failure = 0; failure < 12; failure++) {
    const pauseMs = load.pauseLeftMs(registry.clock.monotonicMs());
    pauses.push(pauseMs);
    t.deepEqual(countOf(registry.ids(5)), { [second.instance.id]: 5 });
    registry.clock.advance(pauseMs);
    const trials = [1, 2, 3, 4, 5, 6].map(() => registry.pick()!).filter((attempt) => attempt.load === load);
    t.is(trials.length, 1, 'one connection tries the instance again after its pause');
    trials[0]!.failed('unreachable', 'connection refused');
  }
  t.true(pauses[0]! >= 500 && pauses[0]! <= 1_000);
  t.true(pauses.every((pause) => pause <= 30_000) && pauses.at(-1)! >= 15_000);
  t.deepEqual(service!.failures.list()[0], {
    atMs: registry.clock.wallMs(),
    instance: first.instance.id,
    address: `${first.host}:80`,
    cause: 'connection refused',
  });
});

test('failures at the same time lengthen the pause only once', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': {} });
  const attempts = Array.from({ length: 100 }, () => registry.pick()!);
  registry.clock.advance(10);
  for (const attempt of attempts) attempt.failed('unreachable', 'connection refused');
  const [service] = registry.balancer.services();
  const [load] = service!.loads();
  t.is(load!.failed, 100);
  t.true(load!.pauseLeftMs(registry.clock.monotonicMs()) <= 1_000);
});

test('if every instance has failed, all are used as usual', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': {}, 'web/b': {}, 'web/c': {} });
  serve(registry, 3, () => 'unreachable');
  const counts = countOf(serve(registry, 30, () => 'unreachable'));
  for (const id of ['a', 'b', 'c']) t.true(Math.abs(counts[id]! - 10) <= 1, JSON.stringify(counts));
  registry.clock.advance(1_000);
  t.is(new Set(registry.ids(4)).size, 3, 'that has not lengthened their pauses');
});

test('a run of errors or broken connections that the peers do not have is evidence', (t) => {
  for (const [fault, run] of [
    ['error', 5],
    ['broken', 3],
    ['timeout', 1],
  ] as const) {
    const registry = new Registry();
    registry.set({ 'web/a': {}, 'web/b': {} });
    t.is(countOf(serve(registry, 100, (id) => (id === 'a' ? fault : undefined))).a, run, fault);
    registry.clock.advance(1_000);
    t.is(countOf(serve(registry, 100, (id) => (id === 'a' ? fault : undefined))).a, 1, 'one request tries it');
    registry.clock.advance(2_000);
    t.true(countOf(registry.ids(100)).a! >= 49, 'a good answer ends it');
  }
});

test('errors that all instances have, and single ones, move no traffic', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': {}, 'web/b': {} });
  t.deepEqual(countOf(serve(registry, 100, () => 'error')), { a: 50, b: 50 });
  t.deepEqual(countOf(registry.ids(100)), { a: 50, b: 50 });
  registry.set({ 'web/a': { priority: 1 }, 'web/b': { priority: 2 } });
  let count = 0;
  t.deepEqual(countOf(serve(registry, 100, () => (count++ % 2 === 0 ? 'broken' : undefined))), { a: 100 });
  t.deepEqual(registry.log.lines, []);
});

test('repetitions are a tenth of the requests, and one a second', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': {}, 'web/b': {} });
  const spend = (): number => {
    for (let count = 0; ; count++) {
      const attempt = registry.balancer.pick({ service: 'web' }, { tried: [] }, true);
      if (attempt === undefined) return count;
      attempt.closed();
    }
  };
  t.is(spend(), 20);
  registry.ids(505);
  t.is(spend(), 50);
  registry.clock.advance(7_000);
  registry.ids(1);
  t.is(spend(), 7);
});

test('tags select instances, and an absence has its reason', (t) => {
  const registry = new Registry();
  t.like(registry.balancer.absence({ service: 'web' }), { cause: 'unread' });
  registry.set({ 'web/a': { tags: ['V1.2'] }, 'web/b': {}, 'db/a': { status: 'critical' } });
  const tagged = { service: 'Web', tag: 'v1.2' };
  t.deepEqual(
    [1, 2, 3].map(() => registry.pick(tagged)?.instance.id),
    ['a', 'a', 'a'],
  );
  t.deepEqual(
    [1, 2, 3].map(() => registry.pick({ service: 'web', id: 'B' })?.instance.id),
    ['b', 'b', 'b'],
  );
  t.is(registry.pick({ service: 'web', id: 'v1-2' }), undefined);
  t.is(registry.pick({ service: 'db' }), undefined);
  t.is(registry.balancer.absence({ service: 'db' }), 'not passing');
  t.is(registry.balancer.absence({ service: 'web', tag: 'x' }), 'not registered');
  t.is(registry.balancer.absence({ service: 'nix' }), 'not registered');
});

test('a host name is replaced by its addresses in turn, and left to the system until they are known', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': { address: 'db.example' } });
  const host = () => {
    const attempt = registry.pick()!;
    attempt.opened();
    attempt.closed();
    return attempt.host;
  };
  t.is(host(), 'db.example');
  registry.hosts.set('db.example', ['10.1.0.1', '10.1.0.2']);
  t.deepEqual([host(), host()].sort(), ['10.1.0.1', '10.1.0.2']);
});

test('memory follows the registry, however often instances and services change', (t) => {
  const registry = new Registry();
  for (let round = 0; round < 1_000; round++) {
    registry.set({ [`web/${round}`]: { port: 1 + round }, [`s${round}/a`]: {} });
    registry.ids(1);
    registry.pick({ service: `s${round}` })?.closed();
  }
  const services = [...registry.balancer.services()];
  t.true(services.length < 200, `${services.length} services`);
  const web = services.find(({ service }) => service === 'web')!;
  t.true([...web.loads()].length < 40);
  t.is(web.total, 1_000);
});

test('whatever happens, an instance is found while one passes, and the counts add up', async (t) => {
  const step = fc.record({ kind: fc.constantFrom('open', 'close', 'fail', 'wait', 'change'), which: fc.nat(50) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), fc.integer(), (steps, seed) => {
      const registry = new Registry(seed);
      const ids = ['a', 'b', 'c', 'd'];
      const change = (which: number) =>
        registry.set(
          Object.fromEntries(ids.map((id, i) => [`web/${id}`, { status: i === which % 4 ? 'passing' : 'draining' }])),
        );
      change(0);
      const open = new Set<NonNullable<ReturnType<Registry['pick']>>>();
      for (const { kind, which } of steps) {
        const some = [...open][which % Math.max(1, open.size)];
        if (kind === 'change') change(which);
        else if (kind === 'wait') registry.clock.advance(which * 100);
        else if (kind === 'open') {
          const attempt = registry.pick();
          if (attempt === undefined) return false;
          if (which % 2 === 0) attempt.opened();
          open.add(attempt);
        } else if (some !== undefined) {
          if (kind === 'fail') some.failed('broken', 'reset');
          some.closed();
          open.delete(some);
        }
      }
      const counted = [...registry.balancer.services()].reduce((sum, service) => sum + service.open, 0);
      return counted === open.size;
    }),
  );
  t.pass();
});

test('an instance without a port gets no connections', (t) => {
  const registry = new Registry();
  registry.set({ 'web/a': { port: 0 }, 'web/b': {}, 'db/a': { port: 0 } });
  t.deepEqual(new Set(registry.ids(6)), new Set(['b']));
  t.is(registry.pick({ service: 'db' }), undefined);
  t.is(registry.balancer.absence({ service: 'db' }), 'no port');
});

test('the metrics of a proxy name a new service after a thousand have gone, and then forget those', async (t) => {
  const [registry, metrics] = [new Registry(), new MetricsRegistry()];
  const { balancer, clock } = registry;
  registerServiceMetrics(metrics, balancer, clock);
  const observe = registerInstanceMetrics(metrics, balancer, clock);
  const http = createHttpMetrics(metrics, { clock, exists: (service) => balancer.isInUseAnywhere(service) });
  const request = (service: string) => {
    const attempt = registry.pick({ service })!;
    attempt.succeeded();
    observe([...balancer.services()].at(-1)!, 1);
    http.finished(service, 200);
    return attempt;
  };
  const previews = Array.from({ length: 1_010 }, (_, at) => `pr-${at}`);
  registry.set(Object.fromEntries(previews.map((name) => [`${name}/a`, { address: '10.0.0.1' }])));
  const open = request(previews[0]!);
  for (const name of previews.slice(1)) request(name).closed();
  await clock.advance(1_000);
  registry.set({ 'shop/a': {} });
  request('shop').closed();

  const names = (): string[] => [...new Set(metrics.text().match(/(?<=service=")[^"]+/g))];
  const metricsOf = (name: string) => new Set(metrics.text().match(new RegExp(`^\\w+(?={.*"${name}")`, 'gm')));
  t.is(metricsOf('shop').size, 13);
  await clock.advance(unusedSeriesMs);
  t.deepEqual(names(), ['pr-0', 'shop']);
  t.deepEqual(metricsOf('pr-0'), metricsOf('shop'));
  open.closed();
  await clock.advance(unusedSeriesMs);
  t.deepEqual(names(), ['shop']);
});

test('a service forgets the tags of instances that have gone', (t) => {
  const registry = new Registry();
  const deploy = (number: number) => {
    registry.set({ [`web/i${number}`]: { tags: [`v${number}`] } });
    registry.pick({ service: 'web', tag: `v${number}` })!.closed();
  };
  for (let number = 0; number < 200; number++) deploy(number);
  const [service] = registry.balancer.services();
  t.true(service!.tagCount <= 20, String(service!.tagCount));
});
