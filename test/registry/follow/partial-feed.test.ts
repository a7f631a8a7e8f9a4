import test from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { TransportError } from '../../../common/wire/grpc/transport-error.ts';
import { standingOf } from '../../../network/virtual/name-standing.ts';
import { FollowedService } from '../../../registry/follow/followed-service.ts';
import { isSmall } from '../../../registry/follow/registry-size.ts';
import { stepsPerTurn } from '../../../registry/follow/sliced-loads.ts';
import { drainProgress } from '../../../registry/presence/drain-progress.ts';
import { putSuccessor } from '../../../registry/publish/successor-put.ts';
import { drainedKey, formatDrainedMark } from '../../../registry/records/drains/drained-instances.ts';
import { minuteMs, World } from './world.ts';

async function started({ hasKeeper = true } = {}) {
  const world = new World();
  world.put('web', 1);
  world.put('db', 2);
  world.put('Order.API', 3);
  const keeper = hasKeeper ? world.keeper() : undefined;
  await world.clock.runFor(5_000);
  const reader = world.reader('used');
  await world.clock.runFor(100);
  return { world, keeper, reader, clock: world.clock, etcd: world.etcd };
}

function cut({ etcd }: World): void {
  etcd.down = new TransportError('connection refused', true);
  etcd.cut();
}

test('the keeper lists the services that exist, and writes only when one comes or goes', async (t) => {
  const { world, clock, etcd } = await started();
  t.deepEqual(world.names, ['', 'Order.API', 'db', 'web']);
  world.put('web', 4);
  etcd.delete('/rollcall/services/db/i2');
  world.put('cache', 5);
  await clock.runFor(100);
  t.deepEqual(world.names, ['', 'Order.API', 'cache', 'web']);
  t.is(etcd.rows.get('/rollcall/registry/names/web')?.version, 1);
  etcd.delete('/rollcall/registry/names/web');
  await clock.runFor(100);
  t.true(world.names.includes('web'));
});

test('a service is read at its first use, once for all who ask, and others cost nothing', async (t) => {
  const { world, reader, clock } = await started();
  t.is(reader.home.freshness, 'live');
  t.deepEqual([...reader.catalog.services()], []);
  t.is(reader.resolver.resolve({ service: 'web' }).kind, 'pending');
  t.deepEqual(await reader.ask('web'), [1]);
  t.deepEqual(await reader.ask('order-api'), [3]);
  const before = { ...reader.calls };
  for (let port = 10; port < 100; port++) world.put('db', port);
  await clock.runFor(100);
  t.deepEqual(reader.calls, before);
  world.put('web', 4);
  world.put('WEB', 5);
  await clock.runFor(100);
  t.deepEqual(reader.serving('web'), [1, 4, 5]);
});

test('the index of a service covers deletions from before its first use', async (t) => {
  const { world, reader, etcd } = await started();
  world.put('web', 4);
  const revision = etcd.delete('/rollcall/services/web/i4');
  await reader.ask('web');
  t.true(reader.catalog.serviceRevision('web') >= revision);
});

test('without a keeper, a plain put is found', async (t) => {
  const { world, reader, clock } = await started({ hasKeeper: false });
  t.deepEqual(await reader.ask('web'), [1]);
  t.deepEqual(await reader.ask('new'), []);
  world.put('new', 7);
  await clock.runFor(1_000);
  t.deepEqual(await reader.ask('new'), [7]);
});

test('a client that waits for a service is woken when it appears', async (t) => {
  const { world, reader, clock } = await started();
  t.deepEqual(await reader.ask('new'), []);
  let seen: number[] = [];
  reader.resolver.subscribe({ service: 'new' }, () => (seen = reader.serving('new')));
  world.put('new', 7);
  await clock.runFor(100);
  t.deepEqual(seen, [7]);
});

test('random names cause few reads and one watch, and hide no service', async (t) => {
  const { reader, clock, etcd } = await started();
  await reader.ask('web');
  const [{ reads }, watches] = [reader.calls, etcd.watches];
  for (let second = 0; second < 10; second++) {
    for (let count = 0; count < 10_000; count++) void reader.resolver.resolve({ service: `random-${second}-${count}` });
    await clock.runFor(1_000);
  }
  t.true(reader.calls.reads - reads <= 150);
  t.is(etcd.watches, watches + 1);
  t.deepEqual(reader.home.subscriptions.topics(), [{ service: 'web' }]);
  t.deepEqual([await reader.ask('web'), await reader.ask('db')], [[1], [2]]);
});

test('without a keeper, a name beyond the budget is an error, not an absence', async (t) => {
  const { reader } = await started({ hasKeeper: false });
  for (let count = 0; count < 200; count++) void reader.resolver.resolve({ service: `random-${count}` });
  t.is(reader.resolver.resolve({ service: 'web' }).kind, 'unavailable');
});

test('during an outage, used services are answered, and others are errors', async (t) => {
  const { world, reader, clock, etcd } = await started();
  await reader.ask('web');
  cut(world);
  await clock.runFor(10_000);
  t.is(reader.home.freshness, 'stale');
  t.deepEqual([await reader.ask('web'), await reader.ask('db'), await reader.ask('nope')], [[1], undefined, undefined]);
  t.false(await reader.has('everything'));
  etcd.down = undefined;
  await clock.runFor(20_000);
  t.is(reader.home.freshness, 'live');
  t.deepEqual(await reader.ask('db'), [2]);
});

test('a service is dropped after a day without use, unless it is named in the settings', async (t) => {
  const world = new World();
  for (const [port, name] of ['web', 'db', 'cache'].entries()) world.put(name, port + 1);
  const reader = world.reader('used', { followServices: ['cache'] });
  await world.clock.runFor(100);
  t.deepEqual(reader.serving('cache'), [3]);
  await reader.ask('web');
  await reader.ask('db');
  const { version } = reader.resolver;
  // Timers are late after a pause, which spares the test a day of them.
  world.clock.pause(12 * 60 * minuteMs);
  await world.clock.runFor(minuteMs);
  t.not(reader.resolver.version, version, 'cached answers are made again');
  await reader.ask('web');
  world.clock.pause(13 * 60 * minuteMs);
  await world.clock.runFor(2 * minuteMs);
  t.deepEqual(['web', 'db', 'cache'].map(reader.serving), [[1], [], [3]]);
  t.deepEqual(await reader.ask('db'), [2]);
});

test('everything is followed while somebody asks for it, without a gap for used services', async (t) => {
  const { world, reader, clock } = await started();
  await reader.ask('web');
  const seen = new Set<number>();
  reader.registry.onChange(() => seen.add(reader.serving('web').length));
  t.true(await reader.has('everything'));
  t.is([...reader.catalog.services()].length, 3);
  await reader.ask('db');
  await clock.runFor(17 * minuteMs);
  t.deepEqual([...reader.catalog.services()].map(({ name }) => name).sort(), ['db', 'web']);
  t.deepEqual([...seen], [1]);
  world.put('db', 9);
  await clock.runFor(100);
  t.deepEqual(reader.serving('db'), [2, 9]);
});

test('while a large registry is taken in, used services are answered, and others wait for all their instances', async (t) => {
  const { world, reader, clock, etcd } = await started();
  const many = Array.from(
    { length: 1.5 * stepsPerTurn },
    (_, i) => [`/rollcall/services/big/i${i}`, `10.0.0.1:${i + 1}`] as const,
  );
  for (let first = 0; first < many.length; first += 100) etcd.putAll(many.slice(first, first + 100));
  world.put('web', 4);
  etcd.put(drainedKey('web', 'i4'), formatDrainedMark(1));
  await reader.ask('web');
  const seen = new Set<string>();
  let big: Promise<number | undefined> | undefined;
  const atTurnEnd = clock.atTurnEnd.bind(clock);
  clock.atTurnEnd = (task) =>
    atTurnEnd(() => {
      if (reader.home.isLoading) {
        seen.add(`${reader.resolver.resolve({ service: 'web' }).kind} ${reader.serving('web')}`);
        if (reader.catalog.service('big') !== undefined && big === undefined) {
          big = reader.resolver.settle({ service: 'big' }).then(() => reader.catalog.service('big')?.size);
          world.put('db', 5);
        }
      }
      task();
    });
  t.true(await reader.has('everything'));
  await clock.runFor(100);
  t.deepEqual([...seen], ['found 1']);
  t.is(await big, many.length);
  t.deepEqual(reader.serving('db'), [2, 5]);
});

test('all watches of a host are on one stream, and a busy cluster delays its start but no first use', async (t) => {
  const { world, clock, etcd, keeper, reader: first } = await started();
  await clock.outcome(Promise.all([keeper!.close(), first.registry.close()]));
  const { range } = etcd.service;
  let readMs = 1_000;
  etcd.service.range = async (request, call) => {
    await new Promise<void>((resolve) => clock.after(readMs, resolve));
    return range(request, call);
  };
  const reader = world.reader('used', { followServices: ['web'] });
  await clock.runFor(20_000);
  t.deepEqual([reader.home.freshness, etcd.watches], ['loading', 0]);
  readMs = 1;
  await clock.runFor(15_000);
  readMs = 1_000;
  t.deepEqual(await reader.ask('db'), [2]);
  await clock.runFor(100);
  t.deepEqual(
    [...etcd.watchStreams].filter(({ watches }) => watches.size > 1).map(({ watches }) => watches.size),
    [12],
  );
});

for (const follow of ['all', 'used'] as const) {
  test(`--follow ${follow} changes to another member at once, and returns from an outage when the cluster has room`, async (t) => {
    const { world, clock, etcd } = await started({ hasKeeper: false });
    const { home: feed } = world.reader(follow);
    await clock.runFor(1_000);
    const { range } = etcd.service;
    let readMs = 2_000;
    etcd.service.range = async (request, call) => {
      await new Promise<void>((resolve) => clock.after(readMs, resolve));
      return range(request, call);
    };
    etcd.cut();
    await clock.runFor(100);
    t.is(feed.freshness, 'live');
    cut(world);
    await clock.runFor(10_000);
    etcd.down = undefined;
    await clock.runFor(20_000);
    t.is(feed.freshness, 'stale');
    readMs = 1;
    await clock.runFor(20_000);
    t.is(feed.freshness, 'live');
  });
}

test('auto follows all of a small registry, and does not flap at the border', async (t) => {
  const { world, clock } = await started();
  const reader = world.reader('auto');
  await clock.runFor(100);
  t.deepEqual(reader.serving('db'), [2]);
  t.deepEqual(
    [20_000, 20_001].map((count) => isSmall(count, undefined)),
    [true, false],
  );
  t.deepEqual([isSmall(21_000, true), isSmall(19_000, false)], [true, false]);
  t.deepEqual([isSmall(23_000, true), isSmall(17_000, false)], [false, true]);
});

function putLarge({ etcd }: World, from: number, count: number): void {
  const value = JSON.stringify({ address: '10.0.0.1', port: 1, padding: 'x'.repeat(48 * 1024) });
  for (let at = from; at < from + count; at++) etcd.put(`/rollcall/services/report/i${at}`, value);
}

test('auto stops reading a registry of few but large records, and follows all again when they are gone', async (t) => {
  const { world, clock, etcd } = await started({ hasKeeper: false });
  putLarge(world, 0, 1_100);
  const reader = world.reader('auto');
  await clock.runFor(100);
  t.deepEqual([await reader.ask('web'), reader.catalog.service('report')], [[1], undefined]);
  await clock.runFor(62 * minuteMs);
  t.deepEqual([reader.serving('web'), reader.catalog.service('db')], [[1], undefined]);
  for (let at = 0; at < 1_100; at++) etcd.delete(`/rollcall/services/report/i${at}`);
  await clock.runFor(62 * minuteMs);
  t.deepEqual(reader.serving('db'), [2]);
});

test('auto follows only what is used as soon as the registry has too many bytes', async (t) => {
  const { world, clock } = await started({ hasKeeper: false });
  const reader = world.reader('auto');
  await clock.runFor(100);
  await reader.ask('web');
  // Records that are replaced count once.
  for (let round = 0; round < 2; round++) putLarge(world, 0, 400);
  await clock.runFor(2_000);
  t.deepEqual(reader.serving('db'), [2]);
  putLarge(world, 400, 400);
  await clock.runFor(2_000);
  t.deepEqual([reader.serving('web'), reader.catalog.service('report')], [[1], undefined]);
});

test('after a wipe of the cluster, answers and revisions are those of the new one', async (t) => {
  const { world, reader, clock, etcd } = await started({ hasKeeper: false });
  for (let port = 10; port < 30; port++) world.put('web', port);
  await reader.ask('web');
  etcd.wipe();
  etcd.cut();
  world.put('web', 7);
  await clock.runFor(20_000);
  t.deepEqual(await reader.ask('web'), [7]);
  t.true(reader.catalog.revision <= etcd.revision);
});

test('a drain waits for the readers of its service only', async (t) => {
  const { world, reader, clock, etcd } = await started();
  const other = world.reader('used', { node: 'b' });
  await clock.runFor(100);
  await Promise.all([reader.ask('web'), other.ask('db')]);
  // They have listed their services by then.
  await clock.runFor(2_100);
  etcd.put(drainedKey('web', 'i1'), formatDrainedMark(1));
  // The command gives the revision of its last mark, which may be that of another service.
  const revision = etcd.put(drainedKey('cache', 'i1'), formatDrainedMark(1));
  const progress = () =>
    drainProgress(etcd.service, { instances: [{ service: 'web', slot: 'i1' }], revision }, outgoingCall({}));
  t.like(await progress(), { confirmed: 0, missing: ['dns on a'] });
  await clock.runFor(100);
  t.like(await progress(), { confirmed: 1, missing: [] });
  t.deepEqual(reader.serving('web'), []);
});

test('in whatever order watches deliver, a held instance has no gap and a drained one does not return', async (t) => {
  for (let seed = 1; seed <= 25; seed++) {
    const world = new World(seed);
    const { clock, etcd } = world;
    world.keeper();
    let lease = world.register('web', 1);
    world.register('db', 2);
    etcd.put(drainedKey('db', world.slotOf(2)), formatDrainedMark(1));
    await clock.runFor(5_000);
    const reader = world.reader('used', { delayMsMax: 300 });
    await clock.runFor(1_000);
    t.deepEqual([await reader.ask('web'), await reader.ask('db')], [[1], []]);
    const seen = new Set<string>();
    reader.registry.onChange(() => seen.add(`${reader.serving('web')} ${reader.serving('db')}`));
    world.deregister('db', 2);
    for (let round = 0; round < 5; round++) {
      world.expire(lease);
      await clock.runFor(world.random.below(600));
      lease = world.register('web', 1);
      await clock.runFor(world.random.below(600));
    }
    await clock.runFor(2_000);
    t.deepEqual([...seen], ['1 '], `seed ${seed}`);
  }
});

test('a partial and a full reader settle on the same instances', async (t) => {
  for (let seed = 1; seed <= 25; seed++) {
    const world = new World(seed);
    const { clock, etcd, random } = world;
    world.keeper();
    world.deadPorts.add(1);
    const [full, partial] = [world.reader('all'), world.reader('used', { delayMsMax: 300 })];
    await clock.runFor(5_000);
    const leases = new Map<number, bigint>();
    const changes = [
      (port: number) => leases.set(port, world.register('web', port)),
      (port: number) => leases.set(port, world.register('web', port)),
      (port: number) => world.deregister('web', port),
      (port: number) => world.expire(leases.get(port) ?? 0n),
      (port: number) => etcd.put(drainedKey('web', world.slotOf(port)), formatDrainedMark(1)),
      (port: number) => etcd.delete(drainedKey('web', world.slotOf(port))),
      () => partial.resolver.resolve({ service: 'web' }),
    ];
    for (let step = 0; step < 60; step++) {
      void changes[random.below(changes.length)]!(1 + random.below(3));
      await clock.runFor(random.below(200));
    }
    await clock.runFor(15_000);
    await partial.ask('web');
    const [has, wanted] = [partial, full].map((reader) => reader.members('web').toSorted((a, b) => a.port - b.port));
    t.deepEqual(has, wanted, `seed ${seed}`);
  }
});

test('a reader becomes live if the first keeper makes a read needless that it still waits for', async (t) => {
  const world = new World();
  const { service } = world.etcd;
  const { range } = service;
  const isOfNames = ({ key }: { key: Buffer }) => key.toString() === '/rollcall/registry/names/';
  service.range = (request, call) => (isOfNames(request) ? new Promise(() => {}) : range(request, call));
  world.put('web', 1);
  const reader = world.reader('used');
  await world.clock.runFor(1_000);
  service.range = range;
  world.keeper();
  await world.clock.runFor(3_000);
  t.is(reader.home.freshness, 'live');
  t.deepEqual(await reader.ask('web'), [1]);
});

test('in whatever order watches deliver, a drained process is not returned under its new name', async (t) => {
  for (let seed = 1; seed <= 20; seed++) {
    const world = new World(seed);
    const { clock, etcd } = world;
    const [slot, value] = [world.slotOf(1), JSON.stringify({ address: '10.0.0.1', port: 1, node: 'host-1' })];
    world.register('old', 1);
    world.register('new', 2);
    etcd.put(drainedKey('old', slot), formatDrainedMark(1));
    const reader = world.reader('used', { delayMsMax: 500 });
    await reader.ask('new');
    await clock.runFor(5_000);
    const seen = new Set<string>();
    reader.registry.onChange(() => seen.add(String(reader.serving('new'))));
    const record = { key: `/rollcall/services/new/${slot}`, value, leaseId: 0n };
    await clock.outcome(putSuccessor(etcd.service, record, `/rollcall/services/old/${slot}`));
    await clock.runFor(5_000);
    t.deepEqual([[...seen], reader.members('new').length], [['2'], 2], `seed ${seed}`);
  }
});

test('a drained instance that arrives by a snapshot is not shown before its mark', async (t) => {
  const { clock, etcd, random } = new World();
  const [mirrors, keys] = [[], []];
  new FollowedService({
    ...{ name: 'web', prefix: '/rollcall/', service: etcd.service, clock, random, holdsExpired: false },
    ...{ keeperState: () => 'current', hasLabel: () => false, label() {}, listings: () => [], mayRead: () => true },
    open: (options) => mirrors.push(options) && { revision: 1 },
    onChange: (events) => keys.push(...events.map(({ kv }) => String(kv.key))),
  });
  for (const { onSnapshot } of mirrors) onSnapshot([], 1);
  etcd.put(drainedKey('web', 'i1'), formatDrainedMark(1));
  const key = '/rollcall/services/web/i1';
  const [createRevision, modRevision] = [etcd.put(key, '10.0.0.1:1'), etcd.put(key, '10.0.0.1:1')];

  mirrors[0].onSnapshot([{ key: Buffer.from(key), value: Buffer.from('10.0.0.1:1'), createRevision, modRevision }]);
  await clock.runFor(100);

  t.deepEqual(keys, [drainedKey('web', 'i1'), key]);
});

test('whether a virtual name exists is known without following its service', async (t) => {
  const { world, reader, clock, etcd } = await started();
  const whole = world.reader('all');
  const store = (Name: string, Service: string, Type = '') =>
    etcd.put(`/rollcall/routing/queries/${Name}`, JSON.stringify({ Name, Service: { Service }, Template: { Type } }));
  store('books', 'gone');
  store('release-', 'web', 'name_prefix_match');
  store('old-', 'gone', 'name_prefix_match');
  await clock.runFor(1_000);
  t.is(standingOf(reader, { service: 'web' }), 'unread');
  await clock.runFor(1_000);
  for (const [name, standing, ofPart = standing] of [
    [{ service: 'web' }, 'exists'],
    [{ service: 'order-api' }, 'exists'],
    [{ service: 'gone' }, 'departed'],
    [{ service: 'web', tag: 'gone' }, 'departed', 'exists'],
    [{ service: 'web', id: 'i1' }, 'exists'],
    [{ service: 'web', id: 'gone' }, 'departed', 'exists'],
    [{ service: 'web', portName: 'gone' }, 'departed', 'exists'],
    [{ service: 'web', datacenter: 'gone' }, 'departed'],
    [{ service: 'books', isQuery: true }, 'exists'],
    [{ service: 'gone', isQuery: true }, 'departed'],
    [{ service: 'release-1', isQuery: true }, 'matched'],
    [{ service: 'old-1', isQuery: true }, 'departed'],
  ] as const) {
    t.deepEqual([standingOf(whole, name), standingOf(reader, name)], [standing, ofPart], JSON.stringify(name));
  }
  await clock.runFor(1_000);
  t.deepEqual([...reader.catalog.services()], []);
});
