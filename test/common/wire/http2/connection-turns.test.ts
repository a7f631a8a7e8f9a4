import test from 'ava';
import { ConnectionTurns } from '../../../../common/wire/http2/connection-turns.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

class BusyClock extends SimulatedClock {
  busyMs = 0;

  override monotonicMs(): number {
    return super.monotonicMs() + this.busyMs;
  }
}

test('thousands of small chunks are spread over short turns, and renewals wait for none of them', async (t) => {
  const clock = new BusyClock();
  const turns = new ConnectionTurns(clock);
  let done = 0;
  for (let chunk = 0; chunk < 5_000; chunk++) {
    turns.forChunk(200).run(() => {
      clock.busyMs += 0.5;
      done++;
    });
  }
  t.true(clock.busyMs <= 11, `the first turn took ${clock.busyMs} ms`);
  t.true(turns.forChunk(24).hasRoom());
  t.true(turns.forChunk(4_000).hasRoom(), 'large chunks have turns of their own');
  await clock.settle();
  t.is(done, 5_000);
});
