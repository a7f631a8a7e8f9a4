import test from 'ava';
import { LeaseClock } from '../../../server/lease/lease-clock.ts';

test('lease time stands still during a pause, and while renewals wait', (t) => {
  let nowMs = 0;
  const clock = new LeaseClock({ monotonicMs: () => nowMs });
  const lookAt = (ms: number, waitedMs = 0): number => {
    nowMs = ms;
    clock.look(waitedMs);
    return clock.monotonicMs();
  };
  t.deepEqual([lookAt(200), lookAt(25_200)], [200, 700]);
  t.deepEqual([lookAt(25_400, 600), lookAt(25_600, 800), lookAt(25_800), lookAt(26_000)], [900, 900, 900, 1_100]);
  t.is(clock.stoppedMs, 24_900);
});

test('lease time goes on while renewals are confirmed late, and each wait counts as half a second', (t) => {
  let nowMs = 0;
  const clock = new LeaseClock({ monotonicMs: () => nowMs });
  for (let rounds = 1; nowMs < 10_000; nowMs += 250) clock.look(1_000, rounds++);
  t.is(clock.monotonicMs(), 5_000);
  // The majority is lost.
  for (; nowMs < 20_000; nowMs += 250) clock.look(2_000, 40);
  t.is(clock.monotonicMs(), 5_125);
});
