// What a reader of a part costs the cluster does not depend on how many others there are.

import test from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { addressOctets } from '../../../common/host/address-octets.ts';
import type { Need } from '../../../registry/catalog/source.ts';
import { drainProgress } from '../../../registry/presence/drain-progress.ts';
import { drainedKey, formatDrainedMark } from '../../../registry/records/drains/drained-instances.ts';
import { keeperRecord } from '../../../registry/records/keeper/keeper-keys.ts';
import { settled } from '../../../registry/resolve/resolution.ts';
import { World } from './world.ts';

async function fleet() {
  const world = new World();
  const leases = [1, 2, 3, 4].map((port) => world.register('web', port));
  world.put('Order.API', 5);
  const node = (number: number, address = `10.1.0.${number}`): number =>
    world.etcd.put(`/rollcall/nodes/host-${number}`, JSON.stringify({ name: `host-${number}`, address, meta: {} }));
  for (const number of [1, 2, 3, 4]) node(number);
  const keeper = world.keeper();
  await world.clock.runFor(5_000);
  const reader = world.reader('used');
  await reader.ask('web');
  /** The reads and events that a change costs the reader. */
  const costOf = async (change: () => unknown, afterMs = 10_000) => {
    const before = { ...reader.calls };
    await change();
    await world.clock.runFor(afterMs);
    return { reads: reader.calls.reads - before.reads, events: reader.calls.events - before.events };
  };
  const catalogFor = async (need: Need) => {
    const listing = await world.clock.outcome(settled((mayWait) => reader.resolver.list(need, undefined, mayWait)));
    return listing.kind === 'found' ? listing.catalog : undefined;
  };
  return { world, keeper, leases, node, reader, costOf, catalogFor };
}

test('other services and nodes come and go without an event', async (t) => {
  const { world, node, reader, costOf } = await fleet();
  t.true(await reader.has({ node: 'host-1' }));
  const cost = await costOf(() => {
    for (let number = 10; number < 50; number++) {
      world.register(`other-${number}`, number);
      node(number);
    }
    world.deregister('other-10', 10);
  });
  t.deepEqual(cost, { reads: 0, events: 0 });
  node(1, '10.2.0.1');
  await world.clock.runFor(10);
  t.deepEqual(
    [...reader.catalog.nodes()].map(({ address }) => address),
    ['10.2.0.1'],
  );
});

test('a deregistration, an expiry without a hold, and a drain with its end cost no read', async (t) => {
  const { world, leases, reader, costOf } = await fleet();
  const mark = (port: number): string => drainedKey('web', world.slotOf(port));
  const steps: readonly (readonly [() => unknown, readonly number[]])[] = [
    [() => world.etcd.put(mark(1), formatDrainedMark(1)), [2, 3, 4]],
    [() => world.deregister('web', 1), [2, 3, 4]],
    [() => world.expire(leases[1]!), [3, 4]],
    [() => world.etcd.put(mark(3), formatDrainedMark(1)), [4]],
    [() => world.etcd.delete(mark(3)), [3, 4]],
  ];
  for (const [change, ports] of steps) {
    const { reads } = await costOf(change, 200);
    t.deepEqual([reads, reader.serving('web')], [0, ports]);
  }
  t.like(await costOf(() => {}), { reads: 0 });
});

test('a deregistration is applied within seconds although the keeper has died', async (t) => {
  const { world, keeper, reader, costOf } = await fleet();
  await world.clock.outcome(keeper.close());
  world.etcd.put(keeperRecord.key(), '{"keepsIndexes":true}');
  await world.clock.runFor(100);
  t.like(await costOf(() => world.deregister('web', 1), 3_100), { reads: 1 });
  t.deepEqual(reader.serving('web'), [2, 3, 4]);
});

test('other spellings are found, also new ones', async (t) => {
  const { world, reader } = await fleet();
  t.deepEqual(await reader.ask('order-api'), [5]);
  world.put('WEB', 6);
  await world.clock.runFor(100);
  t.deepEqual(reader.serving('web'), [1, 2, 3, 4, 6]);
});

test('a node in another spelling is found in the list of all, which then has the changes', async (t) => {
  const { world, node, catalogFor, reader } = await fleet();
  t.is([...(await catalogFor({ node: 'host-1', isTyped: true }))!.nodes()].length, 1);
  t.is((await catalogFor({ node: 'HOST-2', isTyped: true }))?.node('HOST-2')?.address, '10.1.0.2');
  node(1, '10.2.0.1');
  world.etcd.delete('/rollcall/nodes/host-2');
  await world.clock.runFor(10);
  t.deepEqual([...reader.catalog.nodes()].map(({ address }) => address).sort(), ['10.1.0.3', '10.1.0.4', '10.2.0.1']);
});

test('an address is looked up without following anything, and its hint moves with its record', async (t) => {
  const { world, node, catalogFor, reader } = await fleet();
  const at = async (text: string) => {
    const address = addressOctets(text)!;
    const catalog = await catalogFor({ address });
    return [...catalog!.at(address)].map((it) => (it.kind === 'node' ? it.node.name : it.member.instance.port));
  };
  const { watches } = world.etcd;
  t.deepEqual([await at('10.1.0.2'), await at('10.0.0.1'), await at('10.9.9.9')], [['host-2'], [5, 1, 2, 3, 4], []]);
  node(2, '10.9.9.9');
  await world.clock.runFor(3_000);
  t.deepEqual([await at('10.1.0.2'), await at('10.9.9.9')], [[], ['host-2']]);
  t.deepEqual([world.etcd.watches, reader.registry.isWhole], [watches, false]);
  t.false(Object.keys(world.etcd.values).some((key) => key.includes('/addresses/0a010002/')));
});

test('one answer only reads its nodes, and the next one has them read again and watched', async (t) => {
  const { world, node, reader, costOf, catalogFor } = await fleet();
  const addressNow = async () => (await catalogFor({ node: 'host-1', glance: {} }))?.node('host-1')?.address;
  t.is(await addressNow(), '10.1.0.1');
  t.true(reader.home.isUnwatched('host-1'));
  t.deepEqual(await costOf(() => node(1, '10.2.0.1'), 1), { reads: 0, events: 0 });
  t.is(await addressNow(), '10.2.0.1');
  t.false(reader.home.isUnwatched('host-1'));
  await costOf(() => node(1, '10.3.0.1'));
  t.is(reader.catalog.node('host-1')?.address, '10.3.0.1');
  t.truthy(await catalogFor({ node: 'host-2', glance: {} }));
  await costOf(() => world.etcd.delete('/rollcall/nodes/host-2'));
  t.is((await catalogFor({ node: 'host-2', glance: {} }))?.node('host-2'), undefined);
});

test('a drain waits for a reader that has just begun to use its service, although its record lacks that', async (t) => {
  const { world, reader } = await fleet();
  await world.clock.runFor(5_000);
  world.register('db', 7);
  await reader.ask('order-api');
  await world.clock.runFor(1_100);
  t.deepEqual(await reader.ask('db'), [7]);
  const instances = [{ service: 'db', slot: world.slotOf(7) }] as never;
  const revision = world.etcd.put(drainedKey('db', world.slotOf(7)), formatDrainedMark(1));
  const progress = () => drainProgress(world.etcd.service, { instances, revision }, outgoingCall());
  t.like(await progress(), { confirmed: 0, missing: ['dns on a'] });
  await world.clock.runFor(2_000);
  t.like(await progress(), { confirmed: 1, missing: [] });
});
