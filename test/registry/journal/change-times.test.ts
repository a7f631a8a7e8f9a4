import test from 'ava';
import { ChangeTimes, narrowed } from '../../../registry/journal/change-times.ts';

function writer(lostMs: number) {
  const now = { ms: 1_000_000 };
  return { now, times: new ChangeTimes({ wallMs: () => now.ms }, lostMs) };
}

test('what is read late happened between the loss of touch and now', (t) => {
  const { now, times } = writer(400_000);
  t.true(times.regained(50));
  t.deepEqual(times.of(50), { firstMs: 400_000, atMs: 1_000_000 });
  t.deepEqual(times.of(51), { firstMs: 1_000_000, atMs: 1_000_000 });
  now.ms = 2_000_000;
  times.lost(51);
  now.ms = 2_100_000;
  t.true(times.regained(60));
  t.deepEqual(times.of(55), { firstMs: 2_000_000, atMs: 2_100_000 });
});

test('a gap goes on if touch is lost again before everything has been read', (t) => {
  const { now, times } = writer(1_000_000);
  times.regained(10);
  times.lost(10);
  now.ms += 60_000;
  times.regained(20);
  times.lost(15);
  now.ms += 60_000;
  times.regained(30);
  t.is(times.of(20).firstMs, 1_000_000);
});

test('a short absence, or a watch that only needed a new token, is no gap', (t) => {
  const { now, times } = writer(995_000);
  t.false(times.regained(10));
  t.is(times.of(10).firstMs, 1_000_000);
  now.ms += 3_600_000;
  t.false(times.regained(20));
  t.is(times.of(15).firstMs, now.ms);
});

test('since when an instance has its status narrows the span', (t) => {
  const span = { firstMs: 100, atMs: 200 };
  t.deepEqual(narrowed(span, 150, true), { firstMs: 150, atMs: 150 });
  t.deepEqual(narrowed(span, 150, false), { firstMs: 150, atMs: 200 });
  for (const sinceMs of [undefined, 99, 201]) t.deepEqual(narrowed(span, sinceMs, true), span);
});
