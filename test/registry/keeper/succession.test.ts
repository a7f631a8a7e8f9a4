// What ends a hold besides a closed port, with a keeper and a reader over a model of etcd.

import test, { type ExecutionContext } from 'ava';
import { drainedKey, formatDrainedMark } from '../../../registry/records/drains/drained-instances.ts';
import fc from '../../harness/fast-check.ts';
import { SilentWorld } from './silent-world.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Hosts 1, 2, … have an instance of `web` each. */
async function fleet(t: ExecutionContext, ...instances: readonly Fields[]): Promise<SilentWorld> {
  const world = new SilentWorld();
  t.teardown(() => world.close());
  world.candidate();
  await world.clock.runFor(1_000);
  for (const [index, fields] of instances.entries()) {
    world.agent(index + 1, fields);
    await world.clock.runFor(1_300);
  }
  return world;
}

/** The same after all their leases have expired. */
async function silentFleet(t: ExecutionContext, ...instances: readonly Fields[]): Promise<SilentWorld> {
  const world = await fleet(t, ...instances);
  world.silence(...instances.map((_, index) => index + 1));
  await world.clock.runFor(20_000);
  return world;
}

async function web(world: SilentWorld, afterMs = 100): Promise<number[]> {
  await world.clock.runFor(afterMs);
  return world.web();
}

/** The keeper dies, and is elected again. It then sees some changes a second time. */
async function changeKeeper(world: SilentWorld): Promise<void> {
  const { lease } = [...world.etcd.rows.values()].find(({ key }) => key.toString() === '/rollcall/registry/keeper')!;
  world.etcd.leases.get(lease)!.expiresMs = 0;
  await world.clock.runFor(6_000);
}

const critical = { status: 'critical' };

test('a hold ends when another service registers its address, also one that does not pass yet', async (t) => {
  const world = await silentFleet(t, { address: 'fd00::1' }, {});
  world.agent(8, { address: 'fd00::1', port: 1, protocol: 'udp' }, 'logs');
  t.deepEqual(await web(world), [1, 2], 'UDP is another socket');
  world.agent(9, { address: 'FD00:0::1', port: 1, ...critical }, 'search');
  t.deepEqual(await web(world), [2]);
});

test('a hold does not begin if the address was taken while the lease ran out', async (t) => {
  for (const hasNewKeeper of [false, true]) {
    const world = await fleet(t, {});
    world.silence(1);
    world.agent(9, { port: 1 }, 'search');
    if (hasNewKeeper) await changeKeeper(world);
    t.deepEqual(await web(world, 16_000), []);
    t.false(world.etcd.history.some(({ kv }) => kv?.key.includes('/held/')));
  }
});

test('services that have shared an address do not end the holds of each other', async (t) => {
  const world = await fleet(t, {});
  world.etcd.put('/rollcall/services/alias/a', '10.0.0.1:1');
  await world.clock.runFor(40_000);
  world.agent(9, { port: 1 }, 'admin');
  world.silence(1, 9);
  t.deepEqual(await web(world, 20_000), [1]);
  world.agent(9, { port: 1 }, 'admin');
  t.deepEqual(await web(world), [1]);
});

test('a hold ends when a standby begins to serve, or a new instance does', async (t) => {
  const world = await fleet(t, {}, critical);
  world.silence(1);
  t.deepEqual(await web(world, 20_000), [1]);
  world.write(2);
  t.deepEqual(await web(world), [2]);
  await world.clock.runFor(40_000);
  world.silence(2);
  await world.clock.runFor(20_000);
  await changeKeeper(world);
  world.agent(1, critical);
  t.deepEqual(await web(world), [2]);
  world.write(1);
  t.deepEqual(await web(world), [1], 'the first one takes over again');
});

test('a standby that begins to serve ends the hold of its primary, whatever their tags', async (t) => {
  const world = await fleet(t, { tags: ['zone-1'] }, { tags: ['zone-2'], ...critical });
  world.silence(1);
  t.deepEqual(await web(world, 20_000), [1]);
  world.write(2, { tags: ['zone-2'] });
  t.deepEqual(await web(world), [2]);
});

test('an instance that returns is a successor only if it takes over a tag of the held one', async (t) => {
  const world = await silentFleet(t, { tags: ['primary', 'zone-1'] }, { tags: ['replica', 'zone-2'] });
  world.agent(2, { tags: ['replica', 'zone-2'] });
  t.deepEqual(await web(world), [1, 2]);
  world.write(2, { tags: ['replica', 'zone-2', 'v2'] });
  t.deepEqual(await web(world), [1, 2]);
  world.write(2, { tags: ['primary', 'zone-2'] });
  t.deepEqual(await web(world), [2]);
});

test('a successor with the tags of one of several held instances ends only that hold', async (t) => {
  const world = await silentFleet(t, { tags: ['primary'] }, { tags: ['replica'] });
  world.agent(3, { tags: ['primary'] });
  t.deepEqual(await web(world), [2, 3]);
});

test('holds end when there are as many successors as instances are missing', async (t) => {
  const world = await silentFleet(t, {}, {}, {}, {});
  world.agent(1);
  world.deadPorts.add(2);
  await world.clock.runFor(4_000);
  world.agent(5);
  world.agent(6);
  t.deepEqual(await web(world), [1, 3, 4, 5, 6]);
  world.agent(7);
  t.deepEqual(await web(world), [1, 5, 6, 7]);
});

test('an instance that moves to another port ends its own hold only', async (t) => {
  const world = await silentFleet(t, { node: 'host-1', localId: 'web' }, { node: 'host-2', localId: 'web' });
  const moved = { node: 'host-1', localId: 'web', address: '10.0.0.1', port: 9 };
  world.etcd.put('/rollcall/services/web/host-1~web~2', JSON.stringify(moved));
  t.deepEqual(await web(world), [2, 9]);
});

test('a serving instance that changes its port, or restarts, is no successor', async (t) => {
  const world = await fleet(t, {}, {}, {});
  world.silence(1, 2);
  t.deepEqual(await web(world, 20_000), [1, 2, 3]);
  world.agent(2);
  const moved = (port: number): string => `/rollcall/services/web/host-3~web~${port}`;
  const put = (port: number) => world.etcd.put(moved(port), JSON.stringify({ address: '10.0.0.1', port }), 3n);
  put(8);
  t.deepEqual(await web(world), [1, 2, 3, 8]);
  world.etcd.delete(world.keyOf(3));
  world.etcd.delete(moved(8));
  t.deepEqual(await web(world), [1, 2]);
  put(9);
  t.deepEqual(await web(world), [1, 2, 9]);
  world.agent(4);
  t.deepEqual(await web(world), [2, 4, 9]);
});

test('agents that return from an outage end no other holds, in any order and under any keeper', async (t) => {
  const step = fc.record({ isRestarted: fc.boolean(), hasNewKeeper: fc.boolean() });
  const steps = fc.array(step, { minLength: 2, maxLength: 2 });
  const property = fc.property(
    fc.shuffledSubarray([1, 2, 3], { minLength: 2, maxLength: 2 }),
    steps,
    async (hosts, how) => {
      const world = await silentFleet(t, {}, {}, {});
      for (const [index, { isRestarted, hasNewKeeper }] of how.entries()) {
        // A restarted agent has no result of its checks at first.
        world.agent(hosts[index]!, isRestarted ? critical : {});
        await world.clock.runFor(100);
        if (hasNewKeeper) await changeKeeper(world);
        world.write(hosts[index]!);
        t.deepEqual(await web(world), [1, 2, 3]);
      }
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 20 });
});

test('a hold ends when the instance fails its check as often as that allows, and at least twice', async (t) => {
  const check = { kind: 'http', method: 'GET', path: '/', headers: { host: 'web' } };
  const checked = (port: number, fall: number) => ({ holdChecks: [{ ...check, port, fall }] });
  const world = await silentFleet(t, checked(1, 1), checked(2, 4), {});
  world.failingPorts.add(1);
  await world.clock.runFor(3_000);
  world.failingPorts.clear();
  t.deepEqual(await web(world, 3_000), [1, 2, 3]);
  world.failingPorts.add(1).add(2).add(3);
  t.deepEqual(await web(world, 6_100), [2, 3]);
  t.deepEqual(await web(world, 6_000), [3]);
});

test('an instance can opt out of holds, by its field or by its meta', async (t) => {
  const world = await silentFleet(t, { dropExpired: true }, { meta: { drop_expired: 'true' } }, {});
  t.deepEqual(world.web(), [3]);
});

test('the end of a drain makes no successor of an instance that was passing all along', async (t) => {
  const world = await fleet(t, {}, {});
  const mark = drainedKey('web', 'host-2~web~1');
  world.etcd.put(mark, formatDrainedMark(1));
  world.silence(1);
  t.deepEqual(await web(world, 20_000), [1]);
  world.write(2);
  await world.clock.runFor(100);
  world.etcd.delete(mark);
  t.deepEqual(await web(world), [1, 2]);
});

test('a new keeper counts what the last one has just held among the instances that went silent', async (t) => {
  const world = await fleet(t, {}, {}, {});
  world.silence(1, 2, 3);
  while (world.heldKeys.length === 0) await world.clock.runFor(100);
  const held = world.heldKeys.map((key) => Number(/host-(\d)/.exec(key)![1]));
  const [next, last] = [1, 2, 3].filter((host) => !held.includes(host));
  world.agent(last!);
  world.etcd.leases.get(BigInt(next!))!.expiresMs += 7_000;
  await changeKeeper(world);
  t.deepEqual(await web(world, 6_000), [1, 2, 3]);
});

const role = (status: string, ...fixed: string[]) => ({
  tags: status === 'passing' ? [...fixed, 'primary'] : fixed,
  tagChecks: [{ id: 'http', status, tag: 'primary' }],
});
const primaries = (world: SilentWorld) =>
  world.catalog
    .service('web')!
    .byTag('primary')
    .serving.map(({ instance }) => instance.port);

test('a held instance keeps the tag of its check until another instance has it, and never gets it back', async (t) => {
  for (const hasNewKeeper of [false, true]) {
    const world = await silentFleet(t, role('passing', 'rack-1'), role('critical', 'rack-2'));
    t.deepEqual(primaries(world), [1]);
    if (hasNewKeeper) await changeKeeper(world);
    world.agent(2, role('passing', 'rack-2'));
    t.deepEqual(await web(world, 1_000), [1, 2]);
    t.deepEqual(primaries(world), [2]);
    world.write(2, role('critical', 'rack-2'));
    await world.clock.runFor(5_000);
    t.deepEqual(primaries(world), []);
    world.agent(1, role('passing', 'rack-1'));
    await world.clock.runFor(1_000);
    t.deepEqual(primaries(world), [1]);
  }
});

test('a held instance loses a tag that another instance got while its lease ran out, but no fixed tag', async (t) => {
  const world = await fleet(t, role('passing', 'blue'), role('critical'), role('critical'), role('critical', 'blue'));
  world.silence(1, 2, 3);
  world.write(4, role('passing', 'blue'));
  t.deepEqual(await web(world, 20_000), [1, 2, 3, 4]);
  t.deepEqual(primaries(world), [4]);
  t.is(world.catalog.service('web')!.byTag('blue').size, 2);
});
