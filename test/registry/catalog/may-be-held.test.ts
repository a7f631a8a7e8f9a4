import test from 'ava';
import { graceMs, mayBeHeld } from '../../../registry/catalog/may-be-held.ts';

const seen = { kind: 'instance', revision: 20, isUnseen: false };
const unseen = { ...seen, isUnseen: true };
const read = (leases) => ({ kind: 'read', revision: 20, leases });
const [empty, unkept] = [{ kind: 'empty name' }, { kind: 'stale list' }];

test('an instance may be held until the keeper has decided, or the reader has lost its patience', (t) => {
  const table = [
    [seen, { decided: 19 }, true],
    [seen, { decided: 20 }, false],
    [seen, { decided: Number.NaN }, true],
    [read(1), { decided: 10, leaseCount: 2 }, true],
    [read(2), { decided: 10, leaseCount: 2 }, false],
    [read(1), { decided: 20, leaseCount: 2 }, false],
    [read(1), { decided: 10 }, false],
    [empty, { decided: 99 }, true],
    [unkept, { decided: 99, state: 'expected' }, true],
    [unkept, { decided: 0 }, false],
  ];
  for (const [gap, facts, expected] of table) {
    const keeper = { state: 'current', ...facts };
    t.is(mayBeHeld(gap, keeper, 0.9), expected, JSON.stringify([gap, keeper]));
    t.false(mayBeHeld(gap, keeper, 1));
  }
});

test('a reader waits longest for an instance that it has, while there is a keeper', (t) => {
  const seconds = (gap) => ['none', 'no room', 'expected', 'current'].map((state) => graceMs(gap, state) / 1000);
  t.deepEqual(seconds(seen), [10, 10, 600, 600]);
  t.deepEqual(seconds(unseen), [10, 10, 600, 6]);
  for (const gap of [read(1), empty, unkept]) t.deepEqual(seconds(gap), [10, 10, 60, 60]);
  t.is(
    graceMs(seen, 'no room', () => true),
    600_000,
  );
});
