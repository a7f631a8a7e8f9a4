import assert from 'node:assert/strict';
import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import type { KeyRange } from '../../../server/mvcc/key-range.ts';
import { SortedKeys } from '../../../server/mvcc/sorted-keys.ts';
import fc from '../../harness/fast-check.ts';

function visited(keys: SortedKeys, range: KeyRange, limit = Number.POSITIVE_INFINITY): string[] {
  const found: string[] = [];
  keys.visit(range, (record) => {
    found.push(record.key);
    return found.length < limit;
  });
  return found;
}

function walkedInBlocks(keys: SortedKeys, from: string): string[] {
  const found: string[] = [];
  for (let key = from; ;) {
    const block = keys.blockFrom(key);
    if (block.length === 0) return found;
    found.push(...block.map((record) => record.key));
    key = `${block.at(-1)!.key}\0`;
  }
}

const everything: KeyRange = { start: '', end: null, single: false };
const keyText = fc.string({ unit: fc.constantFrom('a', 'b', '\u00ff', '\0'), maxLength: 8 });

test('few keys: all operations agree with a sorted array', async (t) => {
  const step = fc.record({ remove: fc.boolean(), key: keyText });
  const steps = fc.array(step, { maxLength: 80 });
  const property = fc.property(
    steps,
    fc.integer({ min: 2, max: 9 }),
    keyText,
    fc.option(keyText),
    (steps, max, start, end) => {
      const keys = new SortedKeys(max);
      const plain = new Set<string>();
      for (const { remove, key } of steps) {
        if (remove) {
          keys.delete(key);
          plain.delete(key);
        } else {
          const record = keys.getOrInsert(key);
          assert.equal(keys.getOrInsert(key), record);
          plain.add(key);
        }
      }
      const sorted = [...plain].sort();
      assert.equal(keys.size, sorted.length);
      assert.deepEqual(visited(keys, everything), sorted);
      assert.equal(keys.get(start)?.key, plain.has(start) ? start : undefined);
      assert.deepEqual(visited(keys, { start, end: null, single: true }), plain.has(start) ? [start] : []);
      const inRange = sorted.filter((key) => key >= start && (end === null || key < end));
      assert.deepEqual(visited(keys, { start, end, single: false }), inRange);
      assert.equal(keys.count({ start, end, single: false }), inRange.length);
      assert.deepEqual(
        walkedInBlocks(keys, start),
        sorted.filter((key) => key >= start),
      );
    },
  );
  await t.notThrowsAsync(fc.assert(property, { numRuns: 1_000 }));
});

for (const order of ['random', 'ascending', 'descending'] as const) {
  test(`many keys, inserted in ${order} order: blocks split and become empty, and the order is kept`, (t) => {
    const random = seededRandom(7);
    const keys = new SortedKeys();
    const plain = new Set<string>();
    const name = (n: number): string => String(n).padStart(5, '0');
    for (let i = 0; i < 6000; i++) {
      const n = order === 'random' ? random.below(20_000) : order === 'ascending' ? i : 6000 - i;
      keys.getOrInsert(name(n));
      plain.add(name(n));
    }
    for (const key of [...plain]) {
      if (random.below(10) > 0 || (key >= '01000' && key < '03000')) {
        keys.delete(key);
        plain.delete(key);
      }
    }
    for (let i = 0; i < 500; i++) {
      const key = name(random.below(20_000));
      keys.getOrInsert(key);
      plain.add(key);
    }
    const sorted = [...plain].sort();
    t.is(keys.size, sorted.length);
    t.deepEqual(visited(keys, everything), sorted);
    t.deepEqual(walkedInBlocks(keys, ''), sorted);
    for (let i = 0; i < 300; i++) {
      const [start, end] = [name(random.below(20_000)), name(random.below(20_000))];
      const inRange = sorted.filter((key) => key >= start && key < end);
      t.deepEqual(visited(keys, { start, end, single: false }), inRange);
      t.is(keys.get(start)?.key, plain.has(start) ? start : undefined);
    }
  });
}

test('a visit ends when its visitor returns false', (t) => {
  const keys = new SortedKeys();
  for (let i = 0; i < 2000; i++) keys.getOrInsert(`k${i}`);
  t.deepEqual(visited(keys, everything, 3), ['k0', 'k1', 'k10']);
});

test('a tally agrees with a walk, at each revision and after each change', async (t) => {
  const steps = fc.array(
    fc.record({ key: keyText, isPut: fc.boolean(), start: keyText, end: keyText, back: fc.nat(5) }),
    {
      minLength: 30,
    },
  );
  await fc.assert(
    fc.property(steps, (all) => {
      const keys = new SortedKeys(3);
      for (const [index, { key, isPut, start, end, back }] of all.entries()) {
        const record = keys.getOrInsert(key);
        record.pushHistory();
        Object.assign(record, { modRevision: index + 1, version: isPut ? 1 : 0 });
        for (const range of [everything, { start, end, single: false }, { start: key, end: null, single: true }]) {
          const revision = index + 1 - back;
          const changes = visited(keys, range).flatMap((each) => keys.get(each).at(revision)?.main ?? []);
          const { count, newestRevision } = keys.tally(range, revision).tally;
          assert.deepEqual([count, newestRevision], [changes.length, Math.max(0, ...changes)]);
          const { tally, rest } = keys.tally(range, revision, 2);
          const others = rest === undefined ? 0 : keys.tally({ ...range, start: rest }, revision).tally.count;
          assert.equal(tally.count + others, count);
        }
      }
    }),
  );
  t.pass();
});
