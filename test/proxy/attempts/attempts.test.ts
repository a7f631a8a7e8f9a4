// The attempt loop on a simulated clock. The test plays the protocol.

import test from 'ava';
import { Gate } from '../../../network/intentions/gate.ts';
import { emptyPlan } from '../../../network/intentions/plan.ts';
import type { AccessRecord } from '../../../proxy/access-log.ts';
import type { Attempt } from '../../../proxy/attempts/attempt.ts';
import { Attempts } from '../../../proxy/attempts/attempts.ts';
import type { Limits } from '../../../proxy/attempts/limits.ts';
import type { Failure, Repeat } from '../../../proxy/attempts/work.ts';
import fc from '../../harness/fast-check.ts';
import { type Registered, Registry } from '../routes/registry.ts';

const minuteMs = 60_000;
const defaults: Limits = { connectMs: 1_000, hedgeMs: 0, responseMs: 0, idleMs: 0, frozenMs: 0, unmatchedMs: 0 };
const ranked = { 'web/a': { priority: 1 }, 'web/b': { priority: 2 }, 'web/c': { priority: 3 } };

interface Started {
  readonly attempts: Attempts;
  readonly opened: Attempt[];
  readonly cancelled: Attempt[];
  readonly lines: AccessRecord[];
  failure?: Failure;
}

/** `isAccepted`: each instance accepts the connection and gets the request at once. */
function start(registry: Registry, repeat: Repeat, limits: Partial<Limits> = {}, isAccepted = true): Started {
  const { balancer, clock } = registry;
  const accessLog = { write: (line: AccessRecord) => void started.lines.push(line) };
  const work = {
    isRequest: true,
    isClientsTurn: false,
    repeat,
    open(attempt: Attempt) {
      started.opened.push(attempt);
      attempt.onCancel(() => void started.cancelled.push(attempt));
      if (!isAccepted) return;
      attempt.connected();
      attempt.sent(1);
    },
    abort(failure: Failure) {
      started.failure = failure;
    },
    ended() {},
    record: () => ({}),
  };
  const plan = { target: { service: 'web' }, limits: { ...defaults, ...limits } };
  const attempts = new Attempts({ balancer, clock, accessLog }, work, plan);
  const started: Started = { attempts, opened: [], cancelled: [], lines: [] };
  attempts.start();
  return started;
}

/** `isFrozen`: probes get no reaction. */
function registryOf(instances: Record<string, Registered>, isFrozen = false): Registry {
  const registry = new Registry(1, undefined, () => (isFrozen ? new Promise(() => {}) : Promise.resolve()));
  registry.set(instances);
  return registry;
}

const idsOf = (opened: readonly Attempt[]): string => opened.map(({ assignment }) => assignment!.instance.id).join('');

/** `web` has `a` and `b` here, and fails over to `c` in dc2. */
function withStandIn(answers) {
  const registry = registryOf({ 'web/a': { priority: 1 }, 'web/b': { priority: 2 } });
  const { balancer, clock, resolver } = registry;
  const far = registryOf({ 'web/c': {} });
  far.pick().instance.datacenter = 'dc2';
  const resolve = resolver.resolve.bind(resolver);
  resolver.resolve = (...given) => {
    const [near, { tier }] = [resolve(...given), far.resolver.resolve(...given)];
    const remote = Object.assign(tier, { datacenter: 'dc2', place: { isHome: false } });
    return { ...near, ranked: [near.tier, remote] };
  };
  const world = { registry, outcome: '' };
  const work = {
    isRequest: true,
    repeat: 'safe',
    open(attempt: Attempt) {
      world.outcome = idsOf([attempt]);
      attempt.connected();
    },
    abort: ({ kind }) => Object.assign(world, { outcome: kind }),
    ended() {},
    record: () => ({}),
  };
  const gate = new Gate({ onRefused() {} });
  gate.set({ plan: emptyPlan, machine: { addresses: [] }, intentions: new Map() });
  const context = {
    balancer,
    clock,
    gate: Object.assign(gate, answers),
  };
  const begin = () => new Attempts(context, work, { target: { service: 'web' }, limits: defaults });
  return Object.assign(world, { begin });
}

test('our intention decides about a stand-in of another datacenter, also in the next process', async (t) => {
  let refusing = '';
  const world = withStandIn({
    refusalOf: (_sender, _place, { id }) => (refusing.includes(id) ? 'no' : undefined),
    refusalOfStandIn: () => (refusing === 'ab' ? 'no' : undefined),
  });
  const outcomeIfRefusedAt = (ids: string) => {
    refusing = ids;
    world.begin().start();
    return world.outcome;
  };
  t.deepEqual(['a', 'ab'].map(outcomeIfRefusedAt), ['b', 'denied']);
  for (const _ of 'ab') world.registry.refused();
  t.deepEqual(['ab', ''].map(outcomeIfRefusedAt), ['denied', 'c'], 'the proxy now avoids both of ours');
  const [first, next] = [world.begin(), world.begin()];
  first.start();
  await next.resume(JSON.parse(JSON.stringify(first.save())));
  refusing = 'ab';
  for (const open of [first, next]) {
    world.outcome = '';
    open.askGate();
    t.is(world.outcome, 'denied');
  }
});

test('a client that may get no stand-in gets an avoided instance', (t) => {
  const world = withStandIn({ refusalOf() {}, refusalOfStandIn: () => 'no' });
  for (const _ of 'ab') world.registry.refused();
  world.begin().start();
  t.regex(world.outcome, /^[ab]$/);
});

test('what is repeated depends on the work and on how its instance has failed', (t) => {
  const expected = {
    safe: { broken: 'ab', timeout: 'ab', stale: 'aa', declined: 'aa' },
    idempotent: { broken: 'ab', timeout: 'a', stale: 'aa', declined: 'aa' },
    unprocessed: { broken: 'a', timeout: 'a', stale: 'a', declined: 'aa' },
    never: { broken: 'a', timeout: 'a', stale: 'a', declined: 'a' },
  } as const;
  for (const repeat of ['safe', 'idempotent', 'unprocessed', 'never'] as const) {
    for (const loss of ['broken', 'timeout', 'stale', 'declined'] as const) {
      const { opened } = start(registryOf(ranked), repeat);
      opened[0]!.lost(loss, loss);
      t.is(idsOf(opened), expected[repeat][loss], `${repeat}, ${loss}`);
    }
  }
});

test('whatever happens, work is delivered twice at most, ends once, and leaves nothing open', async (t) => {
  const kinds = ['connect', 'broken', 'timeout', 'stale', 'declined', 'wait', 'answer'] as const;
  const steps = fc.array(fc.record({ kind: fc.constantFrom(...kinds), which: fc.nat(1) }), {
    maxLength: 30,
    size: 'max',
  });
  const repeats = fc.constantFrom<Repeat>('safe', 'idempotent', 'unprocessed');
  await fc.assert(
    fc.property(steps, repeats, fc.constantFrom(0, 200), (steps, repeat, hedgeMs) => {
      const registry = registryOf(Object.fromEntries([...'abcdef'].map((id) => [`web/${id}`, {}])));
      const { attempts, opened, cancelled, lines } = start(registry, repeat, { hedgeMs, responseMs: 2_000 }, false);
      let declined = 0;
      for (const { kind, which } of steps) {
        const open = opened.filter((attempt) => !cancelled.includes(attempt));
        t.true(open.length <= (hedgeMs > 0 && repeat === 'safe' ? 2 : 1));
        const attempt = open[which % open.length];
        if (attempt === undefined) break;
        if (kind === 'wait') registry.clock.advance(700);
        else if (kind === 'connect') attempt.connected();
        else if (kind !== 'answer') attempt.lost(kind, kind);
        else if (attempt.isConnected) attempt.answered();
        if (kind === 'declined' && attempt.isConnected) declined++;
      }
      attempts.finish();
      const deliveries = opened.filter(({ isConnected }) => isConnected).length - declined;
      t.true(deliveries <= (repeat === 'unprocessed' ? 1 : 2));
      t.is(cancelled.length, opened.length);
      t.is(lines.length, 1);
      const [service] = registry.balancer.services();
      t.deepEqual([service!.open, ...new Set(Array.from(service!.loads(), ({ requests }) => requests))], [0, 0]);
    }),
    { seed: 1, numRuns: 300 },
  );
});

test('a service that breaks every request gets few of them twice, and refusals cost no budget', (t) => {
  const registry = registryOf({ 'web/a': {}, 'web/b': {}, 'web/c': {} });
  let deliveries = 0;
  for (let count = 0; count < 1_000; count++) {
    const { opened } = start(registry, 'safe');
    for (const attempt of opened) attempt.lost('broken', 'reset');
    deliveries += opened.length;
  }
  t.true(deliveries <= 1_120, `${deliveries}`);
  const { opened, lines } = start(registry, 'unprocessed', {}, false);
  for (const attempt of opened) attempt.lost('broken', 'refused');
  t.like(lines[0], { attempts: 3, problem: 'no instance: unreachable: refused' });
});

test('only safe work is hedged, on one more instance, and the first answer wins', async (t) => {
  const registry = registryOf(ranked);
  const hedged = start(registry, 'safe', { hedgeMs: 100 });
  const others = [start(registry, 'safe'), start(registry, 'idempotent', { hedgeMs: 100 })];
  await registry.clock.runFor(minuteMs);
  t.deepEqual(
    [hedged, ...others].map(({ opened }) => idsOf(opened)),
    ['ab', 'a', 'a'],
  );
  hedged.opened[0]!.answered();
  t.is(idsOf(hedged.cancelled), 'b');
});

test('a client may wait for a running instance as long as it likes, and others still go there', async (t) => {
  const registry = registryOf(ranked);
  const started = start(registry, 'safe', { frozenMs: minuteMs });
  for (let second = 0; second < 200; second++) {
    await registry.clock.runFor(1_000);
    t.deepEqual(registry.ids(1), ['a']);
  }
  t.is(started.failure, undefined);
});

test('a frozen instance gets no clients while there are others, and loses those that wait', async (t) => {
  const registry = registryOf(ranked, true);
  const [waiting, quiet] = [1, 2].map(() => start(registry, 'unprocessed', { frozenMs: minuteMs })) as [
    Started,
    Started,
  ];
  for (const { opened } of [waiting, quiet]) {
    opened[0]!.answered();
    opened[0]!.received(1);
  }
  await registry.clock.runFor(10 * minuteMs);
  t.deepEqual(registry.ids(1), ['a']);
  waiting.opened[0]!.sent(1);
  await registry.clock.runFor(4_000);
  t.deepEqual(registry.ids(2), ['b', 'b']);
  await registry.clock.runFor(50_000);
  t.is(waiting.failure, undefined);
  await registry.clock.runFor(10 * minuteMs);
  t.is(waiting.lines[0]!.problem, 'instance: frozen for 1m');
  t.is(quiet.failure, undefined);
  t.is(registry.log.of('warn', 'an instance is frozen: using the others').length, 1);
  t.deepEqual(registry.ids(1), ['b']);
  registry.set({ 'web/a': {} });
  t.deepEqual(registry.ids(1), ['a'], 'the only one is used');
});

test('an instance that answers clients is not frozen, although it ignores probes', async (t) => {
  const registry = registryOf(ranked, true);
  const { opened } = start(registry, 'safe');
  await registry.clock.runFor(5_000);
  opened[0]!.received(1);
  await registry.clock.runFor(minuteMs);
  t.deepEqual(registry.ids(1), ['a']);
});

test('a safe request leaves an instance only if that is frozen and has failed its checks', async (t) => {
  for (const isFrozen of [false, true]) {
    const registry = registryOf(ranked, isFrozen);
    const all = (['safe', 'idempotent'] as const).map((repeat) => start(registry, repeat, { responseMs: minuteMs }));
    await registry.clock.runFor(10_000);
    t.is(idsOf(all[0]!.opened), 'a');
    registry.set({ ...ranked, 'web/a': { status: 'critical' } });
    await registry.clock.runFor(10_000);
    t.deepEqual(
      all.map(({ opened }) => idsOf(opened)),
      [isFrozen ? 'ab' : 'a', 'a'],
    );
  }
});

test('a connection ends when its instance has not matched for the whole limit', async (t) => {
  const registry = registryOf(ranked);
  const [limited, usual] = [start(registry, 'unprocessed', { unmatchedMs: 5_000 }), start(registry, 'unprocessed')];
  for (const status of ['critical', 'passing', 'critical']) {
    registry.set({ ...ranked, 'web/a': { status } });
    await registry.clock.runFor(4_900);
  }
  t.is(limited.lines.length, 0);
  await registry.clock.runFor(600);
  t.is(limited.failure?.cause, 'the instance no longer matches');
  t.is(usual.failure, undefined);
});

test('a lack of descriptors is no evidence against an instance, and the client learns of the limit', (t) => {
  const registry = registryOf(ranked);
  const started = start(registry, 'safe', {}, false);
  for (const attempt of started.opened) attempt.failed(Object.assign(new Error('connect EMFILE'), { code: 'EMFILE' }));
  t.deepEqual(started.failure, { kind: 'full', cause: 'connect EMFILE' });
  t.deepEqual(registry.log.of('warn', 'cannot reach an instance: using the others'), []);
  t.deepEqual(registry.ids(1), ['a']);
});

test('a hedge that gives up its place while it connects is no evidence against its instance', async (t) => {
  const registry = registryOf(ranked);
  registry.setRules({ web: { maxConnections: 2 } });
  const hedged = start(registry, 'safe', { hedgeMs: 100 }, false);
  hedged.opened[0]!.connected();
  await registry.clock.runFor(200);
  t.is(idsOf(start(registry, 'unprocessed').opened), 'a');
  t.is(idsOf(hedged.cancelled), 'b');
  t.is(hedged.opened[1]!.assignment!.load.failed, 0);
});
