import test from 'ava';
import { createLeaseKeeper } from '../../../common/client/lease-keeper.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test('an overloaded cluster gets few grants, and the lease follows when it has room', async (t) => {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  etcd.down = apiError('tooManyRequests');
  const parts = { clock, random: seededRandom(1), log: silentLogger };
  const keeper = createLeaseKeeper(etcd.service, { ...parts, ttlSeconds: 15, onGranted: () => {}, onLost: () => {} });
  await clock.runFor(60_000);
  t.true(etcd.calls.length <= 12, `${etcd.calls.length} grants`);
  etcd.down = undefined;
  await clock.runFor(16_000);
  t.not(keeper.leaseId, undefined);
  keeper.close();
});
