import test from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { ListNames } from '../../../registry/keeper/list-names.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test('the list is marked as complete only with its last names, also after a write has failed', async (t) => {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  for (let at = 0; at < 100; at++) etcd.put(`/rollcall/services/web-${at}/one`, '{}');
  const batches = [];
  let isDenied = true;
  const write = async (operations) => {
    if (isDenied) {
      isDenied = false;
      throw apiError('permissionDenied');
    }
    batches.push(operations.map(({ requestPut }) => requestPut.key.toString()));
    return [];
  };
  const context = { clock, log: silentLogger, random: seededRandom(1), prefix: '/rollcall/', service: etcd.service };
  const names = new ListNames({ ...context, term: { write } });
  await names.handle({ events: [], followsGap: false, decisions: () => ({ revision: 0, isPending: false }) });
  await clock.runFor(120_000);
  names.close();

  t.is(batches.flat().length, 101);
  t.true(batches.at(-1).includes('/rollcall/registry/names/'));
});
