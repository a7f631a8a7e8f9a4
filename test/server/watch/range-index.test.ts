import test from 'ava';
import { type KeyRange, rangeContains } from '../../../server/mvcc/key-range.ts';
import { type Indexed, RangeIndex } from '../../../server/watch/range-index.ts';
import fc from '../../harness/fast-check.ts';

const range = (start: string, end: string | null): KeyRange => ({ start, end, single: false });

function found(index: RangeIndex<Indexed>, key: string): string[] {
  const ranges: string[] = [];
  index.visit(key, (item) => ranges.push(`[${item.range.start}, ${item.range.end ?? ''})`));
  return ranges.sort();
}

/** Enough other ranges to make the index rebuild its tree, none of which match. */
function fill(index: RangeIndex<Indexed>): Indexed[] {
  const items = Array.from({ length: 200 }, (_, i) => ({ range: range(`~${i}`, `~${i}\0`) }));
  for (const item of items) index.add(item);
  return items;
}

test('the ranges that contain a key are found, including nested and open-ended ones', (t) => {
  const index = new RangeIndex<Indexed>();
  for (const [start, end] of [
    ['a', 'c'],
    ['b', 'z'],
    ['d', 'e'],
    ['b', null],
  ] as const) {
    index.add({ range: range(start, end) });
  }
  for (const round of ['new', 'in the tree']) {
    t.deepEqual(found(index, 'b'), ['[a, c)', '[b, )', '[b, z)'], round);
    t.deepEqual(found(index, 'c'), ['[b, )', '[b, z)'], round);
    t.deepEqual(found(index, 'dd'), ['[b, )', '[b, z)', '[d, e)'], round);
    t.deepEqual(found(index, 'y'), ['[b, )', '[b, z)'], round);
    t.deepEqual(found(index, 'z'), ['[b, )'], round);
    t.deepEqual(found(index, 'A'), [], round);
    if (round === 'new') fill(index);
  }
});

test('after any additions and removals, a lookup finds the same ranges as a comparison with each', async (t) => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b', 'c'), maxLength: 3 });
  const step = fc.oneof(
    { weight: 3, arbitrary: fc.record({ start: text, end: fc.option(text), remove: fc.constant(undefined) }) },
    { weight: 2, arbitrary: fc.record({ start: fc.constant(''), end: fc.constant(null), remove: fc.nat() }) },
  );
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 60 }),
      fc.array(text, { maxLength: 10 }),
      fc.boolean(),
      (steps, keys, big) => {
        const index = new RangeIndex<Indexed>();
        const all: Indexed[] = [];
        const others = big ? fill(index) : [];
        for (const { start, end, remove } of steps) {
          if (remove === undefined) {
            const item = { range: range(start, end) };
            index.add(item);
            all.push(item);
          } else if (all.length > 0) index.remove(all.splice(remove % all.length, 1)[0]!);
        }
        // Enough of them to make the index rebuild its tree without the removed ones.
        for (const other of others) index.remove(other);
        for (const key of keys) {
          const seen = new Set<Indexed>();
          index.visit(key, (item) => {
            if (seen.has(item)) throw new Error('visited twice');
            seen.add(item);
          });
          const expected = all.filter((item) => rangeContains(item.range, key));
          if (seen.size !== expected.length || expected.some((item) => !seen.has(item))) {
            throw new Error(`${key}: ${seen.size} found of ${expected.length}`);
          }
        }
      },
    ),
    { numRuns: 300 },
  );
  t.pass();
});

test('a lookup among many ranges checks few of them', (t) => {
  const index = new RangeIndex<Indexed>();
  let looked = 0;
  for (let i = 0; i < 10_000; i++) {
    const start = String(i).padStart(5, '0');
    index.add({
      get range() {
        looked++;
        return range(start, `${start}~`);
      },
    });
  }
  looked = 0;
  t.is(found(index, '04711').length, 1);
  // The new ranges beside the tree, a path through it, and the range that is found.
  t.true(looked < 10_000 / 32 + 64 + 2 * 20, `${looked} looked at`);
});
