import assert from 'node:assert/strict';
import test from 'ava';
import { KeyRecord } from '../../../server/mvcc/key-record.ts';
import { ValueCache, valueOverheadBytes } from '../../../server/mvcc/value-cache.ts';
import fc from '../../harness/fast-check.ts';

const cost = (value: Buffer): number => (value.length === 0 ? 0 : value.length + valueOverheadBytes);

/**
 * Applies steps. After each, the memory must be within the limit, and each cached value must be the
 * newest.
 */
function follow(steps: readonly { kind: string; key: number; bytes: number }[], bytesMax: number): void {
  const cache = new ValueCache(bytesMax);
  const records = Array.from({ length: 16 }, (_, i) => new KeyRecord(String(i)));
  const newest = new Map<KeyRecord, Buffer>();
  const views: { view: Buffer; copy: Buffer }[] = [];
  for (const [i, { kind, key, bytes }] of steps.entries()) {
    const record = records[key]!;
    if (kind === 'use') {
      record.recentlyUsed = true;
      const view = record.value;
      if (view !== null) views.push({ view, copy: Buffer.from(view) });
    } else if (kind === 'drop') {
      cache.drop(record);
      assert.equal(record.value, null);
    } else {
      const value = Buffer.alloc(bytes, i);
      newest.set(record, value);
      cache.set(record, value);
    }
    assert.ok(cache.bytes <= bytesMax, `${cache.bytes} of ${bytesMax} bytes are taken`);
    const held = records.flatMap((each) => each.value ?? []);
    assert.ok(cache.bytes >= held.reduce((sum, each) => sum + cost(each), 0));
    for (const each of records) if (each.value !== null) assert.deepEqual(each.value, newest.get(each));
  }
  for (const { view, copy } of views) assert.deepEqual(view, copy);
}

const step = (bytesMax: number) =>
  fc.record({
    kind: fc.constantFrom('set', 'set', 'set', 'use', 'drop'),
    key: fc.nat({ max: 15 }),
    bytes: fc.oneof(fc.nat({ max: 12 }), fc.nat({ max: bytesMax })),
  });

for (const bytesMax of [0, 40, 200, 5_000, 300_000]) {
  test(`the limit of ${bytesMax} bytes is never exceeded, and cached values are the newest of their keys`, async (t) => {
    const steps = fc.array(step(bytesMax), { maxLength: 400, size: 'max' });
    await t.notThrowsAsync(
      fc.assert(
        fc.property(steps, (each) => follow(each, bytesMax)),
        { numRuns: 150 },
      ),
    );
  });
}

/** Room for this many values of 8 bytes, each in its own slab. */
const roomFor = (values: number): ValueCache => new ValueCache(values * (8 + valueOverheadBytes));
const value8 = Buffer.alloc(8, 1);

test('a value that was used since it was written gets a second chance', (t) => {
  const cache = roomFor(2);
  const [used, unused, newcomer] = [new KeyRecord('a'), new KeyRecord('b'), new KeyRecord('c')];
  cache.set(used, value8);
  cache.set(unused, value8);
  used.recentlyUsed = true;
  cache.set(newcomer, value8);
  t.not(used.value, null);
  t.is(unused.value, null);
  t.not(newcomer.value, null);
});

test('values among many overwritten ones stay cached, and do not keep the memory of those', (t) => {
  const mebibyte = 1024 * 1024;
  const cache = new ValueCache(256 * mebibyte);
  const value = Buffer.alloc(256, 7);
  const survivors: KeyRecord[] = [];
  const hot = Array.from({ length: 16 }, (_, i) => new KeyRecord(`hot${i}`));
  let peak = 0;
  for (let i = 0; i < 400_000; i++) {
    if (i % 64 === 0) {
      survivors.push(new KeyRecord(String(i)));
      cache.set(survivors.at(-1)!, value);
    } else cache.set(hot[i % 16]!, value);
    peak = Math.max(peak, cache.bytes);
  }
  t.true(survivors.every((record) => record.value?.equals(value)));
  const live = (survivors.length + hot.length) * (256 + valueOverheadBytes);
  t.true(peak <= (4 / 3) * live + 6 * mebibyte, `${peak} bytes for ${live} of values`);
});

test('if the values exceed the limit, those in use stay cached', (t) => {
  const mebibyte = 1024 * 1024;
  const cache = new ValueCache(8 * mebibyte);
  const value = Buffer.alloc(1_000, 7);
  const records = Array.from({ length: 20_000 }, (_, i) => new KeyRecord(String(i)));
  for (const [i, record] of records.entries()) {
    cache.set(record, value);
    for (const often of records.slice(0, 400)) often.recentlyUsed = true;
    if (i % 1000 === 0) t.true(cache.bytes <= 8 * mebibyte);
  }
  const kept = records.filter((record) => record.value !== null);
  t.true(records.slice(0, 400).every((record) => record.value !== null));
  t.true(kept.length > 0.8 * ((8 * mebibyte) / 1_032), `${kept.length} values are kept`);
});
