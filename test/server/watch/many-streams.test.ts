// A change that thousands of streams get is handed over in many turns, and later changes pass it.

import test from 'ava';
import { PutRequest } from '../../../common/wire/api/generated/messages.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';

test('a change for one stream does not wait for an earlier one for all, and nobody misses any', async (t) => {
  const node = await TestNode.open();
  const crowd = Array.from({ length: 2_000 }, () => node.watch('common'));
  const single = node.watch('rare');
  await node.clock.settle();
  const valuesOf = ({ received }: typeof single) =>
    received.flatMap(({ events }) => events.map(({ kv }) => `${kv!.value}`));
  const served = () => crowd.filter((stream) => valuesOf(stream).length > 0).length;
  const put = (key: string, value: string) =>
    node.service.put(PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) }), testCall);
  put('common', '1');
  while (served() === 0) await node.clock.turn();
  put('rare', 'x');
  put('common', '2');
  for (let before = served(); valuesOf(single).length === 0; before = served()) {
    await node.clock.turn();
    t.true(served() - before <= 200);
  }
  t.true(served() < crowd.length / 2, `${served()} streams came first`);
  await node.clock.settle();
  t.deepEqual(new Set(crowd.map((stream) => valuesOf(stream).join())), new Set(['1,2']));
});

test('a compaction in between ends the watches that are still behind it', async (t) => {
  const node = await TestNode.open();
  const crowd = Array.from({ length: 2_000 }, () => node.watch('common'));
  await node.clock.settle();
  const revision = node.revision + 2;
  for (const value of ['1', '2'])
    node.service.put(PutRequest.create({ key: Buffer.from('common'), value: Buffer.from(value) }), testCall);
  await node.compact(revision);
  await node.clock.settle();
  const outcomes = crowd.map(({ received }) =>
    received.at(-1)!.compactRevision === revision ? 'compacted' : received.flatMap(({ events }) => events).length,
  );
  t.deepEqual(new Set(outcomes), new Set([2, 'compacted']));
});

test('many changes with a few readers each reach them all in the turn of their entry', async (t) => {
  const node = await TestNode.open();
  const keys = Array.from({ length: 100 }, (_, i) => `service-${i}`);
  const readers = keys.flatMap((key) => Array.from({ length: 9 }, () => node.watch(key)));
  await node.clock.settle();
  const served = () => readers.filter(({ received }) => received.some(({ events }) => events.length > 0)).length;
  for (const key of keys) node.service.put(PutRequest.create({ key: Buffer.from(key) }), testCall);
  while (served() === 0) await node.clock.turn();
  t.is(served(), readers.length);
});

test('a change for all streams does not wait for a watcher that reads the disk', async (t) => {
  const node = await TestNode.open({ budgets: { recentEventsMax: 4096 } });
  await node.put('old', '1');
  await node.clock.settle();
  const crowd = Array.from({ length: 2_000 }, () => node.watch('common'));
  node.gates.hold('getMany');
  const far = node.watch('old', { startRevision: 2 });
  await node.clock.settle();
  const countOf = ({ received }: typeof far) => received.flatMap(({ events }) => events).length;
  await node.put('common', '1');
  await node.clock.settle();
  t.deepEqual([new Set(crowd.map(countOf)), countOf(far)], [new Set([1]), 0]);
  node.gates.open('getMany');
  await node.clock.settle();
  t.is(countOf(far), 1);
});

test('periodic progress reaches every stream once in each period, and few at a time', async (t) => {
  const node = await TestNode.open();
  const crowd = Array.from({ length: 1_000 }, () => node.watch('quiet', { progressNotify: true }));
  const counts = () => crowd.map(({ received }) => received.filter(({ created }) => !created).length);
  await node.clock.runFor(599_000);
  while (!counts().includes(1)) await node.clock.runFor(1_000);
  t.true(counts().filter((count) => count > 0).length < 100);
  await node.clock.runFor(300_000);
  t.deepEqual(new Set(counts()), new Set([1]));
  await node.clock.runFor(600_000);
  t.deepEqual(new Set(counts()), new Set([2]));
});
