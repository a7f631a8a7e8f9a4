// The time limits on a simulated clock. The test plays the protocol and the kernel.

import test from 'ava';
import type { Attempt } from '../../../proxy/attempts/attempt.ts';
import { Attempts } from '../../../proxy/attempts/attempts.ts';
import { type Limits, limitsFor } from '../../../proxy/attempts/limits.ts';
import type { Failure, Repeat } from '../../../proxy/attempts/work.ts';
import { patientClientsMax } from '../../../proxy/balance/room-queues.ts';
import { limitsOf } from '../../../proxy/routes/route.ts';
import { Dialogue } from '../../../proxy/sockets/dialogue.ts';
import { type Registered, Registry, splitOf } from '../routes/registry.ts';
import { routeOf } from '../routes/routed.ts';

const minuteMs = 60_000;
const ranked = { 'web/a': { priority: 1 }, 'web/b': { priority: 2 } };

/** `isFrozen`: probes get no reaction. */
function world(instances: Record<string, Registered>, isFrozen = false) {
  const probesAtMs: number[] = [];
  const registry: Registry = new Registry(1, undefined, () => {
    probesAtMs.push(registry.clock.monotonicMs());
    return isFrozen ? new Promise(() => {}) : Promise.resolve();
  });
  registry.set(instances);
  const { balancer, clock } = registry;
  const start = (settings = '', repeat: Repeat = 'unprocessed', limits?: Limits) => {
    const client = {
      opened: [] as Attempt[],
      failure: undefined as Failure | undefined,
      accepted: 0,
      awaySinceMs: Infinity,
    };
    const linkState = () => ({
      awayMs: Math.max(0, clock.monotonicMs() - client.awaySinceMs),
      bytesAccepted: client.accepted,
    });
    const link = { linkState };
    const work = {
      isRequest: repeat === 'safe',
      isClientsTurn: false,
      repeat,
      open(attempt: Attempt) {
        attempt.use(link);
        client.opened.push(attempt);
      },
      abort: (failure: Failure) => void Object.assign(client, { failure }),
      ended() {},
      record: () => ({}),
    };
    const route = routeOf(`0=web?${settings}`);
    const attempts = new Attempts({ balancer, clock, accessLog: undefined }, work, {
      target: route,
      limits: limits ?? limitsOf(route),
    });
    attempts.start();
    return Object.assign(client, { attempts, link });
  };
  /** A connection whose instance has greeted it. */
  const join = (settings = '') => {
    const client = start(settings);
    const attempt = client.opened[0]!;
    attempt.connected();
    attempt.answered();
    attempt.received(1);
    attempt.judged(undefined);
    return Object.assign(client, { attempt });
  };
  return { clock, join, probesAtMs, registry, start };
}

const idsOf = (opened: readonly Attempt[]): string => opened.map(({ assignment }) => assignment!.instance.id).join('');

test('the last candidate gets as long as TCP gives it, unless the route has a limit', async (t) => {
  const { clock, start } = world(ranked);
  const [patient, limited] = [start(), start('connect-timeout=3s')];
  await clock.runFor(127_000);
  t.deepEqual([idsOf(patient.opened), patient.failure], ['ab', undefined]);
  t.is(limited.failure?.cause, 'no connection within 3s');
  await clock.runFor(3 * minuteMs);
  t.is(patient.failure?.kind, 'no instance');
});

test('an instance that was only slow is the last candidate when the others refuse', async (t) => {
  const { clock, start } = world(ranked);
  const client = start();
  await clock.runFor(3_000);
  client.opened[1]!.lost('broken', 'refused');
  await clock.runFor(minuteMs);
  t.deepEqual([idsOf(client.opened), client.failure], ['aba', undefined]);
});

test('a client of a slow last candidate takes a new instance, and fails when the candidate is down', async (t) => {
  const { clock, registry, start } = world({ 'web/a': {} });
  const client = start();
  await clock.runFor(10_000);
  registry.set(ranked);
  await clock.runFor(5_000);
  t.is(idsOf(client.opened), 'ab');
  registry.set({});
  await clock.runFor(1_000);
  t.is(client.failure?.kind, 'no instance');
});

test('a busy server loses no client by default, even if it fails its checks', async (t) => {
  const { clock, join, registry } = world({ 'web/a': {} }, true);
  const client = join();
  client.attempt.sent(1);
  registry.set({ 'web/a': { status: 'critical' } });
  await clock.runFor(60 * minuteMs);
  t.is(client.failure, undefined);
});

test('bytes that the instance accepts keep a connection within its frozen-timeout', async (t) => {
  const { clock, join, probesAtMs } = world({ 'web/a': {} }, true);
  const client = join('frozen-timeout=5s');
  client.attempt.sent(1_000_000);
  for (let second = 0; second < 100; second++) {
    client.accepted += 10;
    await clock.runFor(1_000);
  }
  t.deepEqual([client.failure, probesAtMs], [undefined, []]);
  await clock.runFor(10_000);
  t.is(client.failure?.cause, 'instance: frozen for 5s');
});

test('a machine that is away loses its connections only when the registry says so', async (t) => {
  const ended = async (before: object, after: Record<string, Registered>, isWaiting: boolean): Promise<number> => {
    const { clock, join, registry } = world({ 'web/a': before }, true);
    const client = join();
    if (isWaiting) client.attempt.sent(1);
    client.awaySinceMs = clock.monotonicMs();
    registry.set(after);
    for (let minutes = 1; minutes <= 14; minutes++) {
      await clock.runFor(minutes === 1 ? 70_000 : minuteMs);
      if (client.failure !== undefined) return minutes;
    }
    return Infinity;
  };
  for (const isWaiting of [false, true]) {
    t.is(await ended({}, { 'web/a': {} }, isWaiting), Infinity);
    t.is(await ended({}, { 'web/a': { status: 'critical' } }, isWaiting), 1);
    t.is(await ended({}, {}, isWaiting), 1);
    t.is(await ended({ node: 'far' }, {}, isWaiting), isWaiting ? 1 : 5, 'its lease may have expired in the same loss');
  }
});

test("an instance that ignores its client's keepalive counts as a silent machine", async (t) => {
  const ends = async ({ hasKeepalive = true, status = 'critical', isAsked = true, withinMs = 10 * minuteMs }) => {
    const { clock, join, registry } = world({ 'web/a': {} });
    const client = join();
    Object.assign(client.link, { askServer: () => false, isAsked });
    if (hasKeepalive) client.attempt.askServer();
    registry.set({ 'web/a': { status } });
    await clock.runFor(withinMs);
    return client.failure !== undefined;
  };
  t.true(await ends({ withinMs: 70_000 }));
  for (const change of [{ withinMs: 55_000 }, { isAsked: false }, { status: 'passing' }, { hasKeepalive: false }]) {
    t.false(await ends(change), JSON.stringify(change));
  }
});

test('a deregistered instance keeps its connections while its machine answers', async (t) => {
  const { clock, join, registry } = world({ 'web/a': {} });
  const client = join();
  client.attempt.sent(1);
  registry.set({});
  await clock.runFor(60 * minuteMs);
  t.is(client.failure, undefined);
});

test('a safe request at an instance that stays frozen goes to another one as well', async (t) => {
  for (const isFrozen of [false, true]) {
    const { clock, start } = world(ranked, isFrozen);
    const client = start('', 'safe');
    client.opened[0]!.connected();
    client.opened[0]!.sent(1);
    await clock.runFor(62_000);
    t.deepEqual([idsOf(client.opened), client.failure], [isFrozen ? 'ab' : 'a', undefined]);
  }
});

test('a day of slow queries on one connection causes a handful of probes', async (t) => {
  const { clock, join, probesAtMs } = world({ 'web/a': {} });
  const { attempt } = join();
  for (let query = 0; query < 58; query++) {
    attempt.sent(1);
    await clock.runFor(25 * minuteMs);
    attempt.received(1);
  }
  t.true(probesAtMs.length <= 4, `${probesAtMs}`);
});

test('after slow queries, a new client that gets no answer still causes a probe at once', async (t) => {
  const { clock, join, probesAtMs, start } = world({ 'web/a': {} });
  join().attempt.sent(1);
  await clock.runFor(5 * minuteMs);
  const before = probesAtMs.length;
  const [attempt] = start().opened;
  attempt!.connected();
  attempt!.sent(1);
  await clock.runFor(2_000);
  t.is(probesAtMs.length, before + 1);
});

test('after many slow requests, new clients that pile up still cause a probe', async (t) => {
  const { clock, probesAtMs, start } = world({ 'web/a': {} });
  const ask = (): Attempt => {
    const [attempt] = start().opened;
    attempt!.connected();
    attempt!.sent(1);
    return attempt!;
  };
  for (let count = 0; count < 5; count++) {
    const attempt = ask();
    await clock.runFor(9_000);
    attempt.received(1);
    attempt.judged(undefined);
    await clock.runFor(9_000);
  }
  t.is(probesAtMs.length, 2);
  for (let count = 0; count < 4; count++) ask();
  await clock.runFor(2_000);
  t.is(probesAtMs.length, 3);
});

test('a rule reaches open connections, counts from its own change, and gives way to a route', async (t) => {
  const { clock, join, registry } = world({ 'web/a': {} });
  const [plain, exempt] = [join(), join('idle-timeout=0')];
  await clock.runFor(10 * minuteMs);
  registry.setRules({ web: { idleTimeoutMs: minuteMs } });
  await clock.runFor(59_000);
  t.is(plain.failure, undefined);
  registry.setRules({ web: { idleTimeoutMs: minuteMs, connectTimeoutMs: 5 } });
  await clock.runFor(4_000);
  t.deepEqual([plain.failure?.kind, exempt.failure], ['idle', undefined]);
});

test("a rule raises the host's response timeout, also for an instance that looks frozen", async (t) => {
  const { clock, registry, start } = world({ 'web/a': {} }, true);
  registry.setRules({ web: { responseTimeoutMs: minuteMs, hedgeAfterMs: 1 } });
  const clients = [start('', 'safe', limitsFor('request', { responseTimeoutMs: 5_000 })), start()];
  for (const { opened } of clients) {
    opened[0]!.connected();
    opened[0]!.sent(1);
  }
  await clock.runFor(59_000);
  t.is(clients[0]!.failure, undefined);
  await clock.runFor(minuteMs);
  t.deepEqual(
    clients.map(({ failure }) => failure?.kind),
    ['timeout', undefined],
  );
});

test('unmatched-timeout leaves a reserve alone, resets clients of a hidden instance, and moves a safe request', async (t) => {
  const { clock, join, registry, start } = world({ 'web/a': { tags: ['blue'] }, 'web/b': { tags: ['green'] } });
  const split = (percents: Record<string, number>) =>
    registry.setRules({ web: { unmatchedTimeoutMs: 1_000, ...splitOf(percents) } });
  split({ blue: 100 });
  const [plain, named, request] = [join(), join('tag=blue'), start('', 'safe', limitsFor('request'))];
  request.opened[0]!.connected();
  split({ green: 100 });
  await clock.runFor(10_000);
  t.is(plain.failure, undefined);
  split({ green: 100, blue: 0 });
  await clock.runFor(2_500);
  t.deepEqual(
    [plain.failure?.kind, named.failure, request.failure, idsOf(request.opened)],
    ['broken', undefined, undefined, 'ab'],
  );
});

test('unmatched-timeout spares the clients that a drain waits for, unless the instance has also lost its tag', async (t) => {
  const { clock, join, registry, start } = world({ 'web/a': { tags: ['primary'] } });
  registry.setRules({ web: { unmatchedTimeoutMs: 1_000 } });
  const [idle, waiting, ofTag] = [join(), join(), join('tag=primary')];
  const dialogue = new Dialogue({ isAsked: true });
  for (const { attempt } of [waiting, ofTag]) attempt.joined(dialogue);
  const request = start('', 'safe', limitsFor('request'));
  request.opened[0]!.connected();
  request.opened[0]!.answered();
  const cut = () => [idle, waiting, ofTag, request].map(({ failure }) => failure !== undefined);

  registry.set({ 'web/a': { tags: ['primary'], status: 'draining' } });
  await clock.runFor(10_000);
  t.deepEqual(cut(), [true, false, false, false]);
  const checks = ['_service_maintenance:a', 'listens'].map((id) => ({ id, name: id, status: 'critical' }));
  registry.set({ 'web/a': { tags: ['primary'], status: 'critical', checks } });
  await clock.runFor(10_000);
  t.deepEqual(cut(), [true, false, false, false]);
  registry.set({ 'web/a': { status: 'draining' } });
  await clock.runFor(2_500);
  t.deepEqual(cut(), [true, false, true, false]);
  dialogue.isAsked = false;
  await clock.runFor(2_500);
  t.deepEqual(cut(), [true, true, true, false]);
});

test("a route's own max-connections comes before the rule", async (t) => {
  const { clock, registry, start } = world({ 'web/a': {} });
  registry.setRules({ web: { maxConnections: 1 } });
  const clients = [start(), start(), start('max-connections=5')];
  clients[0]!.opened[0]!.connected();
  clients[2]!.opened[0]!.connected();
  await clock.runFor(131_000);
  t.deepEqual(
    clients.map(({ failure }) => failure?.kind),
    [undefined, 'full', undefined],
  );
});

test('connections that hang at a failed instance leave max-connections to its successor', (t) => {
  for (const old of [{}, { 'web/a': { status: 'critical' } }]) {
    const { join, registry, start } = world({ 'web/a': {} });
    registry.setRules({ web: { maxConnections: 1 } });
    join();
    registry.set({ ...old, 'web/b': {} });
    t.deepEqual(
      [start(), start()].map(({ opened }) => opened.length),
      [1, 0],
    );
  }
});

test('at max-connections, one client gets the place of a connection that is just ending', async (t) => {
  const { clock, join, registry, start } = world({ 'web/a': {} });
  registry.setRules({ web: { maxConnections: 1 } });
  const [ending, ...next] = [join(), start(), start()];
  await clock.runFor(100);
  ending.attempt.lost('stale', 'closed');
  await clock.runFor(500);
  t.deepEqual(
    next.map(({ failure, opened }) => failure?.kind ?? opened.length),
    [1, 0],
  );
});

test('at max-connections, clients get places in the order of their arrival, until their connect-timeout', async (t) => {
  const { clock, join, registry, start } = world({ 'web/a': {} });
  registry.setRules({ web: { maxConnections: 1 } });
  const [holder, gone, first, hasty, second] = [join(), start(), start(), start('connect-timeout=3s'), start()];
  const states = () => [first, hasty, second].map(({ failure, opened }) => failure?.kind ?? opened.length);
  await clock.runFor(60_000);
  gone.attempts.finish();
  holder.attempts.finish();
  const late = start();
  t.deepEqual([gone.opened, states(), late.opened], [[], [1, 'full', 0], []]);
  first.attempts.finish();
  await clock.runFor(2);
  t.deepEqual([states(), late.opened], [[1, 'full', 1], []]);
  registry.setRules({ web: { maxConnections: 2 } });
  await clock.runFor(300);
  t.deepEqual([late.opened.length, registry.balancer.queues.isEmpty], [1, true]);
});

test('the queue at max-connections has a limit', async (t) => {
  const { clock, join, registry, start } = world({ 'web/a': {} });
  registry.setRules({ web: { maxConnections: 1 } });
  join();
  const clients = Array.from({ length: patientClientsMax + 2 }, () => start());
  await clock.runFor(600);
  t.deepEqual(
    clients.filter(({ failure }) => failure?.kind === 'full'),
    clients.slice(-2),
  );
});

test('frozen-timeout also ends a gRPC call whose instance never finishes the handshake', async (t) => {
  const { clock, registry, start } = world({ 'web/a': {} });
  registry.setRules({ web: { frozenTimeoutMs: 2_000 } });
  const call = start('', 'unprocessed', limitsFor('call'));
  await clock.runFor(3_000);
  t.is(call.failure?.kind, 'no instance');
});

test('a request does not wait for a frozen instance after its hedge has failed', async (t) => {
  const { clock, start } = world({ 'web/a': {}, 'web/b': {} }, true);
  const client = start('', 'safe');
  client.opened[0].connected();
  client.opened[0].sent(1);
  for (let tick = 0; tick < 900 && client.opened.length === 1; tick++) await clock.runFor(100);
  client.opened[1].connected();
  t.false(client.attempts.discards(client.opened[1], 404));
  t.true(client.attempts.discards(client.opened[1], 503));
  await clock.runFor(2_000);
  t.is(client.failure?.kind, 'timeout');
});
