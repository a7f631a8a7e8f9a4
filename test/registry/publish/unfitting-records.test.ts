import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { UnfittingRecords } from '../../../registry/publish/unfitting-records.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test('few of many refused records are sent again, until one changes or there is room', async (t) => {
  const clock = new SimulatedClock();
  const records = new UnfittingRecords({ clock, random: seededRandom(1) });
  const keys = Array.from({ length: 200 }, (_, at) => `key ${at}`);
  const pass = async ({ hasRoom = false, essence = 'passing' } = {}) => {
    let sent = 0;
    const put = async () => {
      sent++;
      if (!hasRoom) throw apiError('noSpace');
    };
    for (const key of keys) await records.send(key, { essence }, put).catch(() => {});
    return sent;
  };
  t.is(await pass(), 200);
  await clock.runFor(1_000);
  t.true((await pass()) < 20);
  t.is(await pass({ essence: 'critical' }), 200);
  await clock.runFor(10_000);
  await pass({ essence: 'critical', hasRoom: true });
  t.is(await pass({ essence: 'critical', hasRoom: true }), 200);
});
