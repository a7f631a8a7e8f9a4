// The age of a catalog and its confirmation, with watches that are late, silent or of no use.

import test from 'ava';
import { World } from './world.ts';

async function reading(t, follow: 'all' | 'used', delayMsMax = 0) {
  const world = new World();
  world.register('web', 1);
  const reader = world.reader(follow, { delayMsMax });
  t.teardown(() => world.clock.outcome(reader.registry.close()));
  await world.clock.runFor(5_000);
  await reader.ask('web');
  await world.clock.runFor(5_000);
  const confirm = (service = 'web') => world.clock.outcome(reader.home.confirm(service));
  const silence = (): void => {
    for (const stream of world.etcd.watchStreams) stream.silent = true;
  };
  return { world, ...world, ...reader, confirm, silence };
}

for (const follow of ['all', 'used'] as const) {
  test(`--follow ${follow}: a confirmed catalog has every change, however late its watches are`, async (t) => {
    const { confirm, serving, world } = await reading(t, follow, 900);
    for (let port = 2; port < 12; port++) {
      world.register('web', port);
      world.deregister('web', port - 1);
      t.notDeepEqual(serving('web'), [port]);
      await confirm();
      t.deepEqual(serving('web'), [port]);
    }
  });

  test(`--follow ${follow}: a confirmation finds a service that no list of the keeper has yet`, async (t) => {
    const { ask, confirm, world } = await reading(t, follow);
    t.deepEqual(await ask('db'), []);
    world.put('db', 5432);
    await confirm('db');
    t.deepEqual(await ask('db'), [5432]);
  });

  test(`--follow ${follow}: a silent watch fails a confirmation only if it has missed something`, async (t) => {
    const { confirm, etcd, silence, world } = await reading(t, follow);
    silence();
    etcd.put('/other', '');
    await confirm();
    world.deregister('web', 1);
    await t.throwsAsync(confirm());
  });

  test(`--follow ${follow}: the age is never less than that of a missed change`, async (t) => {
    const { clock, home, serving, silence, world } = await reading(t, follow);
    t.true(home.ageMs('web') < 20_000);
    silence();
    world.register('web', 2);
    let missedMs = 0;
    for (; serving('web').length === 1; missedMs += 500) {
      t.true(home.ageMs('web') >= missedMs, `${home.ageMs('web')} after ${missedMs} ms`);
      await clock.runFor(500);
    }
    t.true(missedMs > 5_000);
    t.true(home.ageMs('web') >= missedMs, 'the member of the new stream may have just returned from a pause');
    await clock.runFor(11_000);
    t.true(home.ageMs('web') < 20_000);
  });

  test(`--follow ${follow}: a catalog of a history that is gone is not confirmed`, async (t) => {
    const { confirm, etcd, silence } = await reading(t, follow);
    silence();
    etcd.wipe();
    await t.throwsAsync(confirm(), { message: /restored/ });
  });

  test(`--follow ${follow}: concurrent callers share a confirmation, but none that has begun`, async (t) => {
    const { calls, clock, etcd, home, serving, world } = await reading(t, follow, 50);
    etcd.put('/other', '');
    const before = calls.reads;
    await clock.outcome(Promise.all(Array.from({ length: 100 }, () => home.confirm())));
    t.is(calls.reads - before, 1);
    etcd.put('/other', '');
    const begun = home.confirm();
    await clock.runFor(1);
    world.put('web', 2);
    await clock.outcome(home.confirm('web'));
    t.deepEqual(serving('web'), [1, 2]);
    await begun;
  });
}
