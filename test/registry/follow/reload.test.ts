// A reader that has to read the registry again cannot see why an instance is missing from it.

import test from 'ava';
import { TransportError } from '../../../common/wire/grpc/transport-error.ts';
import { keeperRecord } from '../../../registry/records/keeper/keeper-keys.ts';
import { World } from './world.ts';

/** Three instances of `web`, a reader that has them, and a keeper that `stall` keeps from deciding. */
async function started(follow: 'all' | 'used') {
  const world = new World();
  const { clock, etcd } = world;
  const leases = [1, 2, 3].map((port) => world.register('web', port));
  const keeper = world.keeper();
  await clock.runFor(5_000);
  const reader = world.reader(follow);
  await reader.ask('web');
  return {
    world,
    leases,
    reader,
    /** As if the keeper had just died: its key stays, and says that it has caught up. */
    async stall(): Promise<void> {
      await clock.outcome(keeper.close());
      etcd.put(keeperRecord.key(), '{"name":"keeper"}');
      await clock.runFor(100);
    },
    /** The reader learns of the change from a snapshot. */
    async unseen(change: () => void): Promise<void> {
      etcd.down = new TransportError('connection refused', true);
      etcd.cut();
      change();
      etcd.put('/other', '');
      etcd.compact(etcd.revision);
      etcd.down = undefined;
      await clock.runFor(2_000);
    },
  };
}

for (const follow of ['all', 'used'] as const) {
  test(`--follow ${follow} keeps instances that a snapshot lacks until the next keeper holds them`, async (t) => {
    const { world, leases, reader, stall, unseen } = await started(follow);
    await stall();
    await unseen(() => {
      for (const lease of leases.slice(1)) world.expire(lease);
    });
    t.deepEqual([reader.home.freshness, reader.serving('web')], ['live', [1, 2, 3]]);
    world.etcd.put(keeperRecord.key(), '{"name":"next","isCatchingUp":true}');
    await world.clock.runFor(20_000);
    t.deepEqual(reader.serving('web'), [1, 2, 3]);
  });

  test(`--follow ${follow} drops them after seconds if a current keeper says nothing`, async (t) => {
    const { world, leases, reader, stall, unseen } = await started(follow);
    await stall();
    await unseen(() => world.expire(leases[2]!));
    await world.clock.runFor(8_000);
    t.deepEqual(reader.serving('web'), [1, 2]);
  });

  test(`--follow ${follow} does not deny a service whose last instances it drops while the name is listed`, async (t) => {
    const { world, leases, reader, stall, unseen } = await started(follow);
    await stall();
    await unseen(() => {
      for (const lease of leases) world.expire(lease);
    });
    await world.clock.runFor(8_000);
    t.is(await reader.ask('web'), undefined);
    world.etcd.put(keeperRecord.key(), '{"name":"next"}');
    world.etcd.delete(keeperRecord.key());
    world.keeper();
    await world.clock.runFor(70_000);
    t.not(await reader.ask('web'), undefined);
  });

  test(`--follow ${follow} drops an instance at once that a living agent has deregistered`, async (t) => {
    const { world, reader, stall, unseen } = await started(follow);
    await stall();
    await unseen(() => world.deregister('web', 3));
    t.deepEqual(reader.serving('web'), [1, 2]);
  });
}
