import test from 'ava';
import type { Message } from '../../../server/raft/message.ts';
import { LeaderPatience } from '../../../server/replica/leader-patience.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

/** For how long a silent leader is excused, after stalls of this member that are each followed by a calm. */
function excusedMs(stallsMs: number[], calmMs = 0): number {
  const clock = new SimulatedClock();
  const patience = new LeaderPatience({ clock, electionMs: 1_000, tickMs: 100 });
  const tick = (ms: number): void => {
    clock.advance(ms);
    patience.tick();
  };
  tick(100);
  for (const stallMs of stallsMs) {
    tick(100 + stallMs);
    for (let ms = 0; ms < calmMs; ms += 100) tick(100);
  }
  patience.heard(1n);
  let ms = 0;
  for (; patience.drops({ kind: 'preVote', from: 2n } as Message); ms += 100) tick(100);
  return ms;
}

test('a member excuses its leader for twice its own longest stall, within limits', (t) => {
  t.deepEqual(
    [0, 200, 300, 800, 2_500, 25_000].map((stallMs) => excusedMs([stallMs])),
    [0, 0, 1_600, 2_600, 3_000, 0],
  );
});

test('a stall is forgotten after ten minutes', (t) => {
  t.deepEqual([excusedMs([800], 590_000), excusedMs([800], 610_000)], [2_600, 0]);
});

test('a shorter stall counts once a longer one before it is forgotten', (t) => {
  t.deepEqual([excusedMs([800, 500], 200_000), excusedMs([800, 500], 400_000)], [2_600, 2_000]);
});
