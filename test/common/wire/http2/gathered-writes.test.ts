import test from 'ava';
import { ConnectionTurns } from '../../../../common/wire/http2/connection-turns.ts';
import { gatherMsMax } from '../../../../common/wire/http2/gathered-writes.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

function server(connections: number, writeMs: number) {
  const clock = new SimulatedClock();
  const turns = new ConnectionTurns(clock);
  const seen = { writes: 0 };
  const writers = Array.from({ length: connections }, () => () => {
    seen.writes++;
    clock.pause(writeMs);
  });
  const eventForAll = () => {
    for (const write of writers) turns.gathered.add(write);
  };
  return { clock, turns, seen, eventForAll };
}

for (const [writeMs, pauseMs] of [
  [0.1, 120],
  [10, gatherMsMax],
] as const) {
  test(`after 300 writes of ${writeMs} ms, the events of ${pauseMs} ms share one write for each connection`, async (t) => {
    const { clock, seen, eventForAll } = server(300, writeMs);
    eventForAll();
    await clock.settle();
    for (let event = 0; event < 10; event++) eventForAll();
    await clock.runFor(pauseMs - 1);
    t.is(seen.writes, 300);
    await clock.runFor(2);
    t.is(seen.writes, 600);
    await clock.runFor(10_000);
    t.deepEqual([seen.writes, clock.pendingTimers], [600, 0]);
  });
}

test('neither a few connections nor cheap rounds wait', async (t) => {
  for (const [connections, writeMs] of [
    [7, 5],
    [20, 0.01],
  ] as const) {
    const { clock, seen, eventForAll } = server(connections, writeMs);
    for (const round of [1, 2, 3]) {
      eventForAll();
      await clock.settle();
      t.is(seen.writes, round * connections);
    }
  }
});

test('an answer passes a round that is being written', async (t) => {
  const { clock, turns, seen, eventForAll } = server(300, 1);
  eventForAll();
  await clock.turn();
  turns.writes.push(() => t.true(seen.writes < 30));
  await clock.settle();
});
