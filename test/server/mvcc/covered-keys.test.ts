import assert from 'node:assert/strict';
import test from 'ava';
import { CoveredKeys } from '../../../server/mvcc/covered-keys.ts';
import { type KeyRange, rangeContains } from '../../../server/mvcc/key-range.ts';
import fc from '../../harness/fast-check.ts';

test('the worked example: ranges that touch become one', (t) => {
  const covered = new CoveredKeys();
  covered.add({ start: 'b', end: 'd', single: false });
  covered.add({ start: 'a', end: null, single: true });
  covered.add({ start: 'c', end: 'f', single: false });
  t.deepEqual(
    ['', 'a', 'a\0', 'aa', 'b', 'd', 'e', 'ez', 'f'].filter((key) => covered.has(key)),
    ['a', 'b', 'd', 'e', 'ez'],
  );
});

test('a range is covered only without a gap', (t) => {
  const covered = new CoveredKeys();
  const range = (start: string, end: string | null): KeyRange => ({ start, end, single: false });
  covered.add(range('b', 'd'));
  covered.add(range('d', 'f'));
  covered.add(range('x', null));
  covered.add({ start: 'g', end: null, single: true });
  t.true(covered.covers(range('b', 'f')));
  t.true(covered.covers(range('c', 'e')));
  t.true(covered.covers(range('y', null)));
  t.true(covered.covers(range('g', 'g\0')));
  t.true(covered.covers({ start: 'g', end: null, single: true }));
  for (const [start, end] of [
    ['a', 'c'],
    ['b', 'g'],
    ['b', null],
    ['e', 'y'],
    ['g', 'ga'],
    ['f', 'f'],
  ] as const) {
    t.false(covered.covers(range(start, end)), `${start} ${end}`);
  }
});

test('a key is covered if one of the ranges contains it', async (t) => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b', 'c', '\0'), maxLength: 3 });
  const range: fc.Arbitrary<KeyRange> = fc.oneof(
    text.map((start) => ({ start, end: null, single: true })),
    { weight: 3, arbitrary: fc.record({ start: text, end: text, single: fc.constant(false) }) },
    text.map((start) => ({ start, end: null, single: false })),
  );
  const property = fc.property(fc.array(range, { maxLength: 12 }), fc.array(text), (ranges, keys) => {
    const covered = new CoveredKeys();
    for (const each of ranges) covered.add(each);
    const candidates = [...keys, ...ranges.flatMap(({ start, end }) => [start, `${start}\0`, end ?? ''])];
    for (const key of candidates) {
      assert.equal(
        covered.has(key),
        ranges.some((each) => rangeContains(each, key)),
      );
    }
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 1000 }));
});
