// The alarm for a service that has callers and no instance.

import test from 'ava';
import { retirementRecords } from '../../../registry/records/reports/empty-services.ts';
import { KeptStore } from '../keeper/kept-store.ts';
import { day, hour, minute, UsageWorld } from './usage-world.ts';

async function fleet() {
  const world = new UsageWorld();
  const alarms = { now: [] as readonly string[] };
  const startKeeper = () => world.startKeeper((names) => Object.assign(alarms, { now: names }));
  world.register('Db', '1');
  const [keeper, host] = [startKeeper(), await world.startHost('h1')];
  return {
    world,
    alarms,
    keeper,
    host,
    startKeeper,
    ask: (ms: number, from = host) => world.repeat(ms, 2_000, () => from.ask('db.service')),
    retire: () =>
      world.etcd.put('/rollcall/usage/retired/db', retirementRecords.format({ atMs: world.clock.wallMs() })),
    story: () => world.errorEntries('service').map(({ cause, event }) => `${event}: ${cause}`),
  };
}

const begun = 'no-instance: it has no instance, but has callers on h1';

test('the alarm begins with the loss of the last instance, and ends with the next one', async (t) => {
  const { alarms, ask, story, world } = await fleet();
  await ask(10_000);
  world.deregister('Db', '1');
  await ask(15_000);
  t.deepEqual(alarms.now, ['Db']);
  const { revision } = world.etcd;
  await ask(hour);
  t.true(world.etcd.revision - revision <= 3, 'a steady alarm writes nothing but the end of the old use');
  world.register('db', '2');
  await ask(5_000);
  t.deepEqual(alarms.now, []);
  t.deepEqual(story(), [begun, 'no-instance-ended: it has an instance again']);
  t.deepEqual(world.rowsBelow('/rollcall/usage/vacant/'), []);
});

test('a short restart, a service without callers and names that never existed raise none', async (t) => {
  const { ask, host, story, world } = await fleet();
  world.register('idle', '1');
  await ask(10_000);
  world.deregister('idle', '1');
  world.deregister('Db', '1');
  await ask(2_000);
  world.register('Db', '1');
  let count = 0;
  await world.repeat(2 * minute, 500, () => [host.ask('dbb.service'), host.ask(`x${count++}.service`)]);
  t.deepEqual(story(), []);
});

test('a caller that comes later raises it, restarts keep it, and it ends after the last caller', async (t) => {
  const { alarms, ask, host, keeper, startKeeper, story, world } = await fleet();
  world.deregister('Db', '1');
  await world.clock.runFor(hour);
  await world.repeat(15_000, 2_000, () => host.request({ service: 'db' }));
  t.deepEqual(story(), [begun]);
  await world.clock.outcome(keeper.close());
  t.deepEqual(alarms.now, []);
  startKeeper();
  await host.stop();
  await ask(3 * minute, await world.startHost('h1'));
  t.deepEqual([alarms.now, story()], [['Db'], [begun]]);
  await world.clock.runFor(25 * minute);
  t.deepEqual(story(), [begun, 'no-instance-ended: no host asks for it any more']);
});

test('a loss is found although no keeper saw it, or none listed it', async (t) => {
  for (const isListed of [true, false]) {
    const { alarms, ask, keeper, startKeeper, world } = await fleet();
    await ask(10_000);
    await world.clock.outcome(keeper.close());
    world.deregister('Db', '1');
    if (!isListed) for (const key of ['names/Db', 'progress']) world.etcd.delete(`/rollcall/registry/${key}`);
    startKeeper();
    await ask(minute);
    t.is(alarms.now.join().toLowerCase(), 'db');
  }
});

test('a flood of names does not hide a lost service', async (t) => {
  const { alarms, ask, host, world } = await fleet();
  await ask(10_000);
  let count = 0;
  const flood = (ms: number) =>
    world.repeat(ms, 2_500, () => {
      for (let each = 0; each < 70; each++) host.ask(`x${count++}.service`);
      host.ask('db.service');
    });
  await flood(10_000);
  world.deregister('Db', '1');
  await flood(25 * minute);
  t.deepEqual(alarms.now, ['Db']);
});

test('a retirement ends the alarm or prevents it, until a new instance registers', async (t) => {
  const { ask, retire, story, world } = await fleet();
  retire();
  await ask(10_000);
  world.deregister('Db', '1');
  await ask(minute);
  t.deepEqual(story(), []);
  world.register('Db', '1');
  world.deregister('Db', '1');
  await ask(minute);
  t.deepEqual(story(), [begun]);
  retire();
  await ask(5_000);
  t.deepEqual(story(), [begun, 'no-instance-ended: it was retired']);
});

test('an instance that returns after its lease has expired does not end a retirement', async (t) => {
  const store = await KeptStore.start(t);
  const [first, second] = [store.lease('a'), store.lease('a')];
  store.register('web/a', first);
  store.etcd.put('/rollcall/usage/retired/web', retirementRecords.format({ atMs: store.clock.wallMs() }));
  await store.settle();
  await store.expire(first);
  store.register('web/a', second);
  await store.settle();
  store.deregister('web/a');
  await store.clock.runFor(minute);
  t.true(store.etcd.rows.has('/rollcall/usage/retired/web'));
  store.register('web/a', second);
  await store.clock.runFor(minute);
  t.false(store.etcd.rows.has('/rollcall/usage/retired/web'));
});

test('a vacancy and its retirement are forgotten after 35 days, but not after a jump of the clock', async (t) => {
  const { retire, world } = await fleet();
  world.deregister('Db', '1');
  retire();
  await world.clock.runFor(minute);
  const stored = () => ['vacant', 'retired'].map((list) => world.rowsBelow(`/rollcall/usage/${list}/`).length);
  t.deepEqual(stored(), [1, 1]);
  const wallMs = world.clock.wallMs.bind(world.clock);
  world.clock.wallMs = () => wallMs() + 36 * day;
  await world.clock.runFor(3 * hour);
  t.deepEqual(stored(), [1, 1]);
  for (const lease of world.etcd.leases.values()) Object.assign(lease, { ttl: 1e9, expiresMs: 1e15 });
  world.clock.pause(35 * day);
  await world.clock.runFor(minute);
  t.deepEqual(stored(), [0, 0]);
});
