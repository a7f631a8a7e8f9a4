import test from 'ava';
import { Pace } from '../../../common/client/pace.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { RangeResponse } from '../../../common/wire/api/generated/messages.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const key = Buffer.from('k');

function paced(read: (clock: SimulatedClock) => Promise<void>, clock = new SimulatedClock(), seed = 1) {
  const calls = { reads: 0 };
  const range = async () => {
    calls.reads++;
    await read(clock);
    return RangeResponse.create();
  };
  return { clock, calls, pace: new Pace({ service: { range }, clock, random: seededRandom(seed) }) };
}

const takes = (ms: number) => (clock: SimulatedClock) => new Promise<void>((resolve) => clock.after(ms, resolve));

test('an idle cluster costs one read for all who ask at about the same time', async (t) => {
  const { calls, clock, pace } = paced(takes(5));
  await clock.outcome(Promise.all([pace.room(key), pace.room(key)]));
  await clock.outcome(pace.room(key));
  t.is(calls.reads, 1);
});

test('a cluster that is always slow is used after a while', async (t) => {
  const { clock, pace } = paced(takes(400));
  let hasRoom = false;
  void pace.room(key).then(() => (hasRoom = true));
  await clock.runFor(5_000);
  t.false(hasRoom);
  await clock.runFor(20_000);
  t.true(hasRoom);
});

test('a host that has waited for minutes still does not join a long queue, and asks less often', async (t) => {
  const { calls, clock, pace } = paced(takes(2_000));
  let hasRoom = false;
  void pace.room(key).then(() => (hasRoom = true));
  await clock.runFor(150_000);
  calls.reads = 0;
  await clock.runFor(150_000);
  t.false(hasRoom);
  t.true(calls.reads < 10, `${calls.reads} reads`);
  await clock.runFor(900_000);
  t.true(hasRoom);
});

test('an outage is reported, a denied read counts as an answer, and closing ends the wait', async (t) => {
  await t.throwsAsync(paced(() => Promise.reject(apiError('noLeader'))).pace.room(key));
  await paced(() => Promise.reject(apiError('permissionDenied'))).pace.room(key);
  const { clock, pace } = paced(takes(3_000));
  const waiting = pace.room(key);
  await clock.runFor(3_050);
  pace.close();
  await waiting;
  t.is(clock.pendingTimers, 0);
});

test('a fleet that starts within seconds keeps the queue of the cluster short, and the cluster busy', async (t) => {
  const [hosts, workMs] = [1_000, 30];
  const clock = new SimulatedClock();
  let [freeAtMs, longestMs, done] = [0, 0, 0];
  const serve = (costMs: number): Promise<void> => {
    freeAtMs = Math.max(freeAtMs, clock.monotonicMs()) + costMs;
    longestMs = Math.max(longestMs, freeAtMs - clock.monotonicMs());
    return takes(freeAtMs - clock.monotonicMs())(clock);
  };
  for (let host = 0; host < hosts; host++) {
    clock.after(host * 5, async () => {
      await paced(() => serve(0.2), clock, host + 1).pace.room(key);
      await serve(workMs);
      done++;
    });
  }
  await clock.runFor(2 * hosts * workMs);
  t.is(done, hosts);
  // Without pacing, the queue would grow to 25 s, beyond the TTL of a lease.
  t.true(longestMs < 5_000, `${longestMs} ms`);
});

test('a process that was frozen during a read does not pause for as long', async (t) => {
  const times = [600_000];
  const { clock, pace } = paced((it) => takes(times.pop() ?? 5)(it));
  let hasRoom = false;
  void pace.room(key).then(() => (hasRoom = true));
  await clock.runFor(615_000);
  t.true(hasRoom);
});
