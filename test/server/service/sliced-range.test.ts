// A range that is read in slices: the result equals that of a single read, and other turns run in
// between.

import test from 'ava';
import {
  PutRequest,
  RangeRequest,
  RangeRequestSortOrder,
  RangeRequestSortTarget,
  RequestOp,
  type TxnResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { type RangeResult, readRange } from '../../../server/mvcc/mvcc-reader.ts';
import type { SlicedRead } from '../../../server/service/read-turns.ts';
import { isSliceable, readSliced } from '../../../server/service/sliced-range.ts';
import fc from '../../harness/fast-check.ts';
import { prefixEnd, TestNode, toTheEnd } from '../../harness/test-node.ts';

const name = (i: number): string => `k${String(i).padStart(5, '0')}`;
const everything = RangeRequest.create({ key: Buffer.from('k'), rangeEnd: prefixEnd('k') });

async function nodeWithKeys(count: number, valueCacheBytesMax = 1_000_000): Promise<TestNode> {
  const node = await TestNode.open({ budgets: { valueCacheBytesMax } });
  await Promise.all(Array.from({ length: count }, (_, i) => node.put(name(i), `value of ${i}`)));
  return node;
}

function workOf({ clock }: TestNode): SlicedRead {
  return { next: () => new Promise((resolve) => clock.atTurnEnd(resolve)) };
}

function sliced(node: TestNode, request: RangeRequest): Promise<RangeResult> {
  return (async () => readSliced(node.node.store, workOf(node), request))();
}

test('the response equals that of a single read, for all requests and wherever the values are', async (t) => {
  const node = await nodeWithKeys(2300, 5_000);
  for (let i = 0; i < 2300; i += 7) await node.deleteRange(name(i));
  for (let i = 0; i < 2300; i += 5) await node.put(name(i), 'again');
  const key = fc.integer({ min: 0, max: 2400 }).map((i) => Buffer.from(name(i)));
  const fields = fc.record({
    key,
    rangeEnd: fc.oneof(key, fc.constant(toTheEnd)),
    limit: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 2500 })),
    revision: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: node.revision })),
    keysOnly: fc.boolean(),
    sortTarget: fc.constantFrom(...Object.values(RangeRequestSortTarget)),
    sortOrder: fc.constantFrom(...Object.values(RangeRequestSortOrder)),
    minModRevision: fc.constantFrom(0, 0, 2000),
  });
  await fc.assert(
    fc.property(fields, async (init) => {
      const request = RangeRequest.create(init);
      t.true(isSliceable(request));
      const wanted = await readRange(node.node.store, request);
      t.deepEqual(await node.clock.outcome(sliced(node, request)), wanted);
    }),
    { numRuns: 100 },
  );
});

test('a small range is answered in the turn of its request', async (t) => {
  const node = await nodeWithKeys(500);
  const result = readSliced(node.node.store, workOf(node), everything);
  t.false(result instanceof Promise);
  t.is((result as RangeResult).kvs.length, 500);
});

test('writes between slices are not in the response', async (t) => {
  const node = await nodeWithKeys(3000);
  const reading = sliced(node, everything);
  // In this turn, before the next slices.
  const { store } = node.node;
  store.put(name(2900), Buffer.from('changed'), 0n);
  store.deleteRange({ start: name(2950), end: name(2951), single: false });
  store.put('k1', Buffer.from('new'), 0n);
  store.commit();
  const { kvs, revision, count } = await node.clock.outcome(reading);
  t.deepEqual([kvs.length, count, revision], [3000, 3000, 3001]);
  t.is(kvs[2900]!.value.toString(), 'value of 2900');
});

test('nor are writes between slices of a range in another order', async (t) => {
  const node = await nodeWithKeys(3000);
  const reading = sliced(node, { ...everything, sortOrder: RangeRequestSortOrder.DESCEND });
  const { store } = node.node;
  store.put(name(100), Buffer.from('changed'), 0n);
  store.deleteRange({ start: name(50), end: name(51), single: false });
  store.commit();
  const { kvs, count } = await node.clock.outcome(reading);
  t.deepEqual([kvs.length, count], [3000, 3000]);
  t.is(kvs[2999 - 100]!.value.toString(), 'value of 100');
  t.is(kvs[2999 - 50]!.value.toString(), 'value of 50');
});

test('a read of the newest revision that a compaction interrupts continues at the then newest one', async (t) => {
  const node = await nodeWithKeys(3000);
  const reading = sliced(node, everything);
  const pinned = sliced(node, { ...everything, revision: 3001 });
  // In this turn, before the next slices.
  const { store } = node.node;
  store.put(name(2900), Buffer.from('changed'), 0n);
  store.commit();
  store.compact(store.currentRevision);
  const { kvs, revision } = await node.clock.outcome(reading);
  t.is(revision, 3002);
  t.is(kvs[2900]!.value.toString(), 'changed');
  await t.throwsAsync(node.clock.outcome(pinned), {
    message: 'etcdserver: mvcc: required revision has been compacted',
  });
});

test('all ranges of a read-only transaction have the same revision, large or not', async (t) => {
  const node = await nodeWithKeys(3000);
  const { store } = node.node;
  const ops = [
    everything,
    everything,
    { ...everything, countOnly: true },
    { ...everything, rangeEnd: Buffer.alloc(0) },
  ];
  const success = ops.map((requestRange) => RequestOp.create({ requestRange }));
  const reading = node.txn({ success });
  await node.clock.turn();
  store.put('k', Buffer.from('new'), 0n);
  store.commit();
  const counts = ({ responses }: TxnResponse): unknown[] =>
    responses.map(({ responseRange }) => [responseRange!.count, responseRange!.header?.revision]);
  t.deepEqual(counts(await reading), [
    [3000, 3001],
    [3000, 3001],
    [3000, 3001],
    [0, 3001],
  ]);
  // If a compaction interrupts it, it starts again.
  const again = node.txn({ success });
  await node.clock.turn();
  store.put('k', Buffer.from('newer'), 0n);
  store.commit();
  store.compact(store.currentRevision);
  t.deepEqual(counts(await again), [
    [3001, 3003],
    [3001, 3003],
    [3001, 3003],
    [1, 3003],
  ]);
});

test('a sort by value takes many turns', async (t) => {
  const node = await nodeWithKeys(4000);
  let turns = 0;
  const work = {
    next: (bytes: number) =>
      workOf(node)
        .next(bytes)
        .then(() => void turns++),
  };
  const order = { sortTarget: RangeRequestSortTarget.VALUE, sortOrder: RangeRequestSortOrder.DESCEND };
  const reading = (async () => readSliced(node.node.store, work, { ...everything, ...order, limit: 1 }))();
  t.is((await node.clock.outcome(reading)).kvs[0]!.value.toString(), 'value of 999');
  t.true(turns >= 4, `${turns} turns`);
});

test('a transaction that writes is refused without effect if its ranges would stop the member', async (t) => {
  const node = await nodeWithKeys(2000);
  const order = { sortTarget: RangeRequestSortTarget.VALUE, sortOrder: RangeRequestSortOrder.DESCEND };
  const sort = RequestOp.create({ requestRange: { ...everything, ...order, limit: 1 } });
  const put = RequestOp.create({ requestPut: PutRequest.create({ key: Buffer.from('z') }) });
  const sorts = Array.from({ length: 30 }, () => sort);
  const { revision } = node;
  await t.throwsAsync(async () => node.txn({ success: [put, ...sorts] }), { message: /too many keys together/ });
  t.is(node.revision, revision);
  t.is((await node.txn({ success: [put, sort, sort] })).responses.length, 3);
  t.is((await node.txn({ success: sorts })).responses.length, 30);
});

test('each page of a listing has the count of its revision, whatever is written or listed meanwhile', async (t) => {
  const node = await nodeWithKeys(50);
  const { store } = node.node;
  const listings = [everything, { ...everything, rangeEnd: Buffer.from(name(30)) }].map((all) => ({
    ...all,
    limit: 7,
  }));
  const pinned = listings.map((request) => ({ ...request, revision: node.revision }));
  for (let page = 0; page < 4; page++) {
    for (const request of [...pinned, ...listings]) {
      const result = await node.clock.outcome(sliced(node, request));
      t.deepEqual(result, await readRange(store, request));
      request.key = Buffer.from(`${result.kvs.at(-1)!.key}\0`);
    }
    await node.deleteRange(name(29 + page));
  }
});
