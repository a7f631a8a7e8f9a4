import test from 'ava';
import { Backlog } from '../../../../common/runtime/tasks/backlog.ts';
import { inSteps, type Steps } from '../../../../common/runtime/tasks/steps.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

test('long work takes about ten milliseconds of each turn', async (t) => {
  const clock = new SimulatedClock();
  let done = 0;
  function* work(): Steps<string> {
    for (; done < 25; yield) {
      done++;
      clock.pause(1);
    }
    return 'result';
  }
  const result = inSteps(work(), clock);
  t.is(done, 10);
  await clock.turn();
  t.is(done, 20);
  t.is(await clock.outcome(result), 'result');
});

test('a backlog runs its jobs in order, as many in a turn as their time allows', async (t) => {
  const clock = new SimulatedClock();
  const backlog = new Backlog(clock);
  const done: number[] = [];
  for (let job = 0; job < 1_000; job++) backlog.push(() => clock.pause(done.push(job) <= 40 ? 1 : 0));
  await clock.turn();
  t.is(done.length, 16);
  await clock.turn();
  await clock.turn();
  t.deepEqual(done, [...Array(1_000).keys()]);
});
