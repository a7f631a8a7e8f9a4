import test from 'ava';
import { FairQueue, smallCost, turnCost } from '../../../../common/runtime/tasks/fair-queue.ts';

function fill(queue: FairQueue<string>, path: string, count: number, cost = turnCost): void {
  for (let each = 0; each < count; each++) queue.push(path.split('/'), path, cost);
}

const take = (queue: FairQueue<string>, count = queue.length): string =>
  Array.from({ length: count }, () => queue.shift()).join(' ');

test('owners get equal shares of cost, not of items', (t) => {
  const queue = new FairQueue<string>();
  fill(queue, 'a', 3, 4 * turnCost);
  fill(queue, 'b', 8);
  t.is(take(queue), 'a b b b b a b b b b a');
  t.is(queue.shift(), undefined);
});

test('the branches of an owner share its turn, also with its own items', (t) => {
  const queue = new FairQueue<string>();
  for (const path of ['proxy/x', 'proxy/y', 'proxy', 'other']) fill(queue, path, 3);
  t.is(take(queue, 6), 'proxy/x other proxy/y other proxy other');
});

test('a small item of an owner that had none goes first, but small ones do not starve the rest', (t) => {
  const queue = new FairQueue<string>();
  for (let owner = 0; owner < 100; owner++) fill(queue, `large-${owner}`, 2);
  for (let owner = 0; owner < 100; owner++) fill(queue, `small-${owner}`, 1, smallCost);
  const first = take(queue, 34).split(' ');
  t.is(first[0], 'small-0');
  t.is(first.filter((name) => name.startsWith('large')).length, 2);
});

test('the owner with the most items is known', (t) => {
  const queue = new FairQueue<string>();
  t.is(queue.longestOwner(), undefined);
  for (const item of ['b1', 'a1', 'a2']) queue.push([item[0]!, item], item);
  t.is(queue.longestOwner(), 'a');
});
