import test from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { DeniedCallers } from '../../../network/intentions/denied-callers.ts';
import { deniedKeptMs } from '../../../registry/records/intentions/guard-records.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function opened() {
  const lines: string[] = [];
  const log = { ...silentLogger, warn: (line: string) => void lines.push(line) };
  const sightings = new DeniedCallers({ clock: new SimulatedClock(), log, random: seededRandom(1) });
  const see = (service: string, user: number, lastMs = 0): boolean =>
    sightings.record({ service, kind: 'user', who: String(user), name: '', callers: [], wasRefused: true, lastMs });
  return { lines, see, sightings };
}

test('a flood of refused callers costs bounded entries and lines, and leaves room for other services', (t) => {
  const { lines, see, sightings } = opened();
  for (let user = 0; user < 20_000; user++) see(`flooded-${user % 5}`, user);
  t.true(sightings.all.length <= 405);
  t.is(sightings.all.filter(({ kind }) => kind === 'overflow').length, 5);
  t.is(lines.length, 10);
  t.false(see('flooded-0', 20_000));
  t.true(see('db', 7));
  t.like(sightings.all.at(-1), { service: 'db', who: '7' });
});

test('a sighting ends a day after its last time, or with its intention', (t) => {
  const { see, sightings } = opened();
  t.deepEqual([see('db', 1), see('db', 2), see('db', 2, 5), see('web', 3, 5)], [true, true, false, true]);
  sightings.sweep(deniedKeptMs, (service) => service === 'db');
  t.deepEqual(
    sightings.all.map(({ who }) => who),
    ['2'],
  );
});
