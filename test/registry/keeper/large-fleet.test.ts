// What the keeper does because a fleet is large, or its cluster busy.

import test from 'ava';
import { TransportError } from '../../../common/wire/grpc/transport-error.ts';
import { jitterRecord, keeperRecord } from '../../../registry/records/keeper/keeper-keys.ts';
import { World } from '../follow/world.ts';

test('all readers learn over which time to spread their reports, and rarely of a change', async (t) => {
  const world = new World();
  world.keeper();
  const readers = [world.reader('all'), world.reader('used')];
  const told = async () => {
    await world.clock.runFor(5_000);
    return [...readers.map(({ registry }) => registry.jitterMs), world.etcd.rows.get(jitterRecord.key())?.version];
  };
  const leases = Array.from({ length: 400 }, (_, port) => world.register(`s${port}`, port + 1));
  t.deepEqual(await told(), [0, 0, undefined]);
  for (let port = 401; port <= 600; port++) leases.push(world.register(`s${port}`, port));
  t.deepEqual(await told(), [4_096, 4_096, 1]);
  for (const lease of leases.splice(400)) world.expire(lease);
  t.deepEqual(await told(), [4_096, 4_096, 1]);
  for (const lease of leases.splice(100)) world.expire(lease);
  t.deepEqual(await told(), [0, 0, undefined]);
});

for (const [awayMs, survives, isSame] of [
  [5_000, true, true],
  [5_000, false, false],
  [12_000, true, false],
] as const) {
  test(`after ${awayMs} ms without the cluster and ${survives ? 'with' : 'without'} its lease, it ${isSame ? 'keeps' : 'ends'} its term`, async (t) => {
    const world = new World();
    const { clock, etcd } = world;
    const keeper = world.keeper();
    await clock.runFor(5_000);
    const { createRevision, lease } = etcd.rows.get(keeperRecord.key())!;
    etcd.down = new TransportError('connection refused', true);
    etcd.cut();
    // A new leader gives every lease its whole TTL.
    if (survives) etcd.leases.get(lease)!.expiresMs = clock.monotonicMs() + awayMs + 3_000;
    await clock.runFor(awayMs);
    t.is(keeper.isKeeper, awayMs < 9_000);
    etcd.down = undefined;
    await clock.runFor(20_000);
    t.deepEqual(
      [keeper.isKeeper, etcd.rows.get(keeperRecord.key())!.createRevision === createRevision],
      [true, isSame],
    );
  });
}
