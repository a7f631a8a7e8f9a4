import { execFileSync } from 'node:child_process';
import test from 'ava';
import { TransientListeners, TransientMap } from '../../../common/runtime/transient-map.ts';
import fc from '../../harness/fast-check.ts';

const mapUrl = new URL('../../../common/runtime/transient-map.ts', import.meta.url).href;

/**
 * A few keys with many collisions (3, 24 and 37 share a slot), and some that differ only in the
 * bits above 32.
 */
const numbers = fc.oneof(fc.constantFrom(3, 24, 37, 13, 2 ** 32 + 3), fc.nat(40), fc.maxSafeNat());
const bigints = fc.oneof(
  fc.constantFrom(3n, 24n, 37n, (1n << 63n) + 3n),
  fc.bigInt({ min: 0n, max: (1n << 64n) - 1n }),
);

test('displaced keys move up after a deletion, so that they are always found', (t) => {
  const map = new TransientMap<number, string>();
  for (const key of [3, 24, 37]) map.set(key, `value of ${key}`);
  t.true(map.delete(3));
  t.is(map.get(3), undefined);
  t.is(map.get(24), 'value of 24');
  t.is(map.get(37), 'value of 37');
  t.false(map.delete(3));
  t.is(map.size, 2);
});

for (const [name, keys] of [
  ['number', numbers],
  ['bigint', bigints],
] as const) {
  test(`with ${name} keys it holds what a Map holds`, async (t) => {
    const step = fc.record({
      action: fc.constantFrom('set', 'set', 'delete', 'clear'),
      key: keys as fc.Arbitrary<number>,
    });
    const steps = fc.array(step, { maxLength: 400, size: 'max' });
    await fc.assert(
      fc.property(steps, (taken) => {
        const map = new TransientMap<number, number>();
        const model = new Map<number, number>();
        for (const [value, { action, key }] of taken.entries()) {
          if (action === 'set') {
            map.set(key, value);
            model.set(key, value);
          } else if (action === 'delete') t.is(map.delete(key), model.delete(key));
          else if (value % 50 === 0) {
            map.clear();
            model.clear();
          }
          t.is(map.get(key), model.get(key));
          t.is(map.size, model.size);
        }
        const inOrder = (entries: Iterable<[number, number]>) => [...entries].sort(([, a], [, b]) => a - b);
        t.deepEqual(inOrder(map.entries()), inOrder(model));
        t.deepEqual(
          map.values().sort((a, b) => a - b),
          [...model.values()].sort((a, b) => a - b),
        );
      }),
    );
  });
}

test('it grows and shrinks, and may change while its values are iterated', (t) => {
  const map = new TransientMap<number, number>();
  for (let key = 0; key < 10_000; key++) map.set(key, key);
  for (const value of map.values()) if (value % 100 !== 0) map.delete(value);
  t.deepEqual(
    map.values().sort((a, b) => a - b),
    Array.from({ length: 100 }, (_, i) => i * 100),
  );
});

/**
 * How much the old generation grows while 10 MB of values go through a map that holds fifty at a
 * time.
 */
function survivingBytes(makeMap: string): number {
  const code = `
    import { getHeapSpaceStatistics } from 'node:v8';
    import { TransientMap } from ${JSON.stringify(mapUrl)};
    const map = ${makeMap};
    const oldSpace = () => getHeapSpaceStatistics().find((space) => space.space_name === 'old_space').space_used_size;
    const put = (key) => {
      map.set(key, new Array(60).fill(key));
      map.delete(key - 50);
    };
    for (let key = 1; key < 20_000; key++) put(key);
    gc();
    const before = oldSpace();
    for (let key = 20_000; key < 40_000; key++) put(key);
    console.log(oldSpace() - before);`;
  // With a heap this large, no full collection interferes; values must start in the young
  // generation.
  const heap = ['--max-semi-space-size=1', '--initial-old-space-size=256', '--no-allocation-site-pretenuring'];
  const flags = ['--expose-gc', ...heap, '--input-type=module'];
  return Number(execFileSync(process.execPath, [...flags, '--eval', code], { encoding: 'utf8' }));
}

test('unlike in a Map, deleted values are not kept alive by later ones', (t) => {
  const transient = survivingBytes('new TransientMap()');
  const native = survivingBytes('new Map()');
  t.log(`old generation grew by ${transient} bytes, with a Map by ${native}`);
  t.true(transient < 100_000);
  t.true(native > 1_000_000, 'V8 has learnt it: its Map would do');
});

test('a listener that another one removes or adds is not told of that change', (t) => {
  const listeners = new TransientListeners();
  let told = 0;
  const removals = [1, 2, 3].map(() =>
    listeners.add(() => {
      told++;
      for (const remove of removals) remove();
      listeners.add(() => (told += 10));
    }),
  );
  listeners.tell();
  t.is(told, 1);
  listeners.tell();
  t.is(told, 11);
});
