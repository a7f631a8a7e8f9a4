import test from 'ava';
import { SharedTurns, turnMsMax } from '../../../../common/runtime/tasks/shared-turns.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

/** A clock that advances while jobs run. */
class BusyClock extends SimulatedClock {
  busyMs = 0;

  override monotonicMs(): number {
    return super.monotonicMs() + this.busyMs;
  }
}

test('a turn takes jobs for some milliseconds; the others wait for the next turns, in order', async (t) => {
  const clock = new BusyClock();
  const turns = new SharedTurns(clock);
  const done: number[] = [];
  for (let i = 0; i < 6; i++) {
    turns.run(() => {
      clock.busyMs += turnMsMax / 2;
      done.push(i);
    });
  }
  t.deepEqual(done, [0, 1]);
  const seen: number[] = [];
  while (done.length < 6) {
    await clock.turn();
    seen.push(done.length);
  }
  t.deepEqual(done, [0, 1, 2, 3, 4, 5]);
  t.true(seen.length >= 2, `all were done after ${seen.length} turns`);
});

test('slices of two jobs alternate', async (t) => {
  const clock = new SimulatedClock();
  const shared = new SharedTurns(clock);
  const log: string[] = [];
  const job = async (name: string): Promise<void> => {
    for (let slice = 0; slice < 3; slice++) {
      await shared.next();
      log.push(name);
    }
  };
  void job('a');
  void job('b');
  await clock.settle();
  t.deepEqual(log, ['a', 'b', 'a', 'b', 'a', 'b']);
});

test('a job that throws does not keep the others from running', async (t) => {
  const clock = new SimulatedClock();
  const turns = new SharedTurns(clock);
  let ran = false;
  turns.runLater(() => {
    throw new Error('a mistake');
  });
  turns.runLater(() => {
    ran = true;
  });
  await t.throwsAsync(() => clock.settle(), { message: 'a mistake' });
  await clock.settle();
  turns.runLater(() => {});
  await clock.settle();
  t.true(ran);
});

test('a long queue gets its share in each turn, as far as that takes no more than 100 ms', async (t) => {
  const jobsOfOneTurn = async (waiting: number, jobMs: number) => {
    const clock = new BusyClock();
    const turns = new SharedTurns(clock, 1, 1 / 32);
    for (let i = 0; i < waiting; i++) turns.runLater(() => (clock.busyMs += jobMs));
    await clock.turn();
    const beforeMs = clock.busyMs;
    await clock.turn();
    return (clock.busyMs - beforeMs) / jobMs;
  };
  t.is(await jobsOfOneTurn(100, 0.5), 20);
  t.is(await jobsOfOneTurn(3_320, 0.5), 100);
  t.is(await jobsOfOneTurn(3_320, 5), 20);
});

test('waiting jobs get their share of the time that other work takes, up to a tenth of a second', async (t) => {
  const jobsPerTurn = async (otherMs) => {
    const clock = new BusyClock();
    const turns = new SharedTurns(clock, 1, 0, 1 / 2);
    let done = 0;
    for (let job = 0; job < 10_000; job++)
      turns.runLater(() => ([clock.busyMs, done] = [clock.busyMs + 1 / 8, done + 1]));
    for (let turn = 0; turn < 4; turn++) {
      [clock.busyMs, done] = [clock.busyMs + otherMs, 0];
      await clock.turn();
    }
    return done;
  };
  const [alone, beside, starved] = [await jobsPerTurn(0), await jobsPerTurn(100), await jobsPerTurn(5_000)];
  t.deepEqual([alone, Math.round(beside / 10), starved], [64, 32, 640]);
});
