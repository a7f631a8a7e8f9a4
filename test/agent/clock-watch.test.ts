import test from 'ava';
import { watchClock } from '../../agent/clock-watch.ts';
import { silentLogger } from '../../common/log.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';

test('a clock is wrong if no core node agrees with it', async (t) => {
  const clock = new SimulatedClock();
  const offsets: Record<string, number | undefined> = { a: undefined, b: undefined };
  const results: (string | undefined)[] = [];
  const stop = watchClock({
    clock,
    random: seededRandom(1),
    log: silentLogger,
    endpoints: () => Object.keys(offsets),
    ask: async (endpoint) => {
      const offset = offsets[endpoint];
      return offset === undefined ? {} : { clockMs: clock.wallMs() + offset };
    },
    onResult: (problem) => results.push(problem),
  });
  await clock.runFor(61_000);
  t.deepEqual(results, [], 'nobody answered');
  for (const [a, b] of [
    [-900, 120_000],
    [121_000, 120_000],
    [-30_000, undefined],
  ]) {
    Object.assign(offsets, { a, b });
    await clock.runFor(3_600_000);
  }
  t.deepEqual(results, [undefined, 'its clock lags that of b by 2m', 'its clock is 30s ahead of that of a']);
  stop();
  t.is(clock.pendingTimers, 0);
});

test('a right clock costs the cluster one question', async (t) => {
  const clock = new SimulatedClock();
  let questions = 0;
  const ask = async () => ({ clockMs: clock.wallMs() + questions++ });
  watchClock({
    clock,
    random: seededRandom(1),
    log: silentLogger,
    endpoints: () => ['a', 'b', 'c'],
    ask,
    onResult() {},
  });
  await clock.runFor(60_000);
  t.is(questions, 1);
});

test('a clock that was right at the join costs no question in the first hour, and a wrong one does', async (t) => {
  const clock = new SimulatedClock();
  const asked: number[] = [];
  for (const aheadMs of [40, 6_000]) {
    const ask = async () => {
      asked.push(aheadMs);
      return { clockMs: clock.wallMs() };
    };
    watchClock({
      clock,
      random: seededRandom(1),
      log: silentLogger,
      endpoints: () => ['a'],
      aheadMs,
      ask,
      onResult() {},
    });
  }
  await clock.runFor(60_000);
  t.deepEqual(asked, [6_000]);
  await clock.runFor(3_600_000);
  t.true(asked.includes(40));
});
