import test from 'ava';
import { AnswerRests } from '../../../agent/api/catalog-waits.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test('only the question with a costly answer rests, for four times its cost and 250 ms at most', async (t) => {
  const clock = new SimulatedClock();
  const rests = new AnswerRests(clock);
  for (const [costMs, restMs] of [
    [1, 0],
    [20, 80],
    [5_000, 250],
  ] as const) {
    rests.build('web', () => clock.pause(costMs));
    t.is(rests.of('db'), undefined);
    const builtMs = clock.monotonicMs();
    await clock.outcome(Promise.resolve(rests.of('web')));
    t.is(clock.monotonicMs() - builtMs, restMs);
    t.is(rests.of('web'), undefined);
  }
});
