import assert from 'node:assert/strict';
import test from 'ava';
import { type KeyRange, rangeContains } from '../../../server/mvcc/key-range.ts';
import type { Watcher } from '../../../server/watch/watcher.ts';
import { WatcherIndex } from '../../../server/watch/watcher-index.ts';
import fc from '../../harness/fast-check.ts';

/** The index uses only a watcher's range and group. */
const watcherOf = (range: KeyRange): Watcher => ({ range }) as Watcher;

const text = fc.string({ unit: fc.constantFrom('a', '/', '0', ':', '\0'), minLength: 1, maxLength: 3 });
const range: fc.Arbitrary<KeyRange> = fc.oneof(
  text.map((start) => ({ start, end: null, single: true })),
  text.map((start) => ({ start, end: null, single: false })),
  text.map((start) => ({ start, end: `${start}\0`, single: false })),
  text.map((name) => ({ start: `${name.slice(1)}/`, end: `${name.slice(1)}0`, single: false })),
  fc.record({ start: text, end: text, single: fc.constant(false) }),
);

test('a key finds exactly the watchers whose range contains it, each once', async (t) => {
  const property = fc.property(
    fc.array(range, { maxLength: 20 }),
    fc.array(fc.nat({ max: 19 })),
    text,
    (ranges, removed, key) => {
      const index = new WatcherIndex();
      const watchers = ranges.map(watcherOf);
      for (const watcher of watchers) index.add(watcher);
      const gone = new Set(removed.map((i) => watchers[i]));
      for (const watcher of gone) if (watcher !== undefined) index.remove(watcher);
      const found: Watcher[] = [];
      index.visit(key, ({ watchers }) => found.push(...watchers));
      const expected = watchers.filter((watcher) => !gone.has(watcher) && rangeContains(watcher.range, key));
      assert.equal(found.length, expected.length);
      assert.deepEqual(new Set(found).size, expected.length);
      for (const watcher of expected) assert.ok(found.includes(watcher));
    },
  );
  await t.notThrowsAsync(fc.assert(property, { numRuns: 500 }));
});

test('ranges whose concatenated bounds are equal are distinguished', (t) => {
  const index = new WatcherIndex();
  const ab = watcherOf({ start: 'a', end: 'b:c', single: false });
  const abc = watcherOf({ start: 'a:b', end: 'c', single: false });
  const open = watcherOf({ start: 'a', end: null, single: false });
  for (const watcher of [ab, abc, open]) index.add(watcher);
  index.remove(ab);
  const found: Watcher[] = [];
  index.visit('b', ({ watchers }) => found.push(...watchers));
  t.is(found.length, 2);
  t.true(found.includes(abc) && found.includes(open));
});

test('a directory of any length is found', (t) => {
  const index = new WatcherIndex();
  for (let length = 0; length < 300; length++)
    index.add(watcherOf({ start: `${'/'.repeat(length)}/`, end: `${'/'.repeat(length)}0`, single: false }));
  let found = 0;
  index.visit('/'.repeat(280), () => found++);
  t.is(found, 280);
});
