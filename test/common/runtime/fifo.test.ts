import assert from 'node:assert/strict';
import test from 'ava';
import { Fifo } from '../../../common/runtime/fifo.ts';
import fc from '../../harness/fast-check.ts';

test('items come out in the order in which they went in', async (t) => {
  const step = fc.oneof(fc.array(fc.nat(), { maxLength: 5 }), fc.constant('take' as const));
  const property = fc.property(fc.array(step), (steps) => {
    const queue = new Fifo<number>();
    const plain: number[] = [];
    for (const each of steps) {
      if (each === 'take') assert.equal(queue.shift(), plain.shift());
      else {
        queue.pushAll(each);
        plain.push(...each);
      }
      assert.equal(queue.length, plain.length);
    }
  });
  await t.notThrowsAsync(fc.assert(property));
});

test('half a million items go through at once', (t) => {
  const queue = new Fifo<number>();
  queue.pushAll(Array.from({ length: 500_000 }, (_, i) => i));
  let sum = 0;
  for (let item = queue.shift(); item !== undefined; item = queue.shift()) sum += item;
  t.is(sum, (500_000 * 499_999) / 2);
});
