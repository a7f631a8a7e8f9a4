// Finding the first- or last-created contender, which each lock does. The semantics of ranges are
// tested with a model (test/server/model).

import test from 'ava';
import {
  RangeRequest,
  RangeRequestSortOrder,
  RangeRequestSortTarget,
} from '../../../common/wire/api/generated/messages.ts';
import { readRange } from '../../../server/mvcc/mvcc-reader.ts';
import fc from '../../harness/fast-check.ts';
import { prefixEnd, TestNode } from '../../harness/test-node.ts';

const everything = { key: Buffer.from('k'), rangeEnd: prefixEnd('k') };

test('with a limit of one, only the key in the answer is touched', async (t) => {
  const node = await TestNode.open();
  for (let i = 0; i < 100; i++) await node.put(`k${(i * 37) % 100}`, `value of ${i}`);
  const { store } = node.node;
  const keys = [];
  for (let i = 0; i < 100; i++) keys.push(store.keys.get(`k${i}`)!);
  for (const record of keys) record.recentlyUsed = false;
  const request = RangeRequest.create({
    ...everything,
    limit: 1,
    sortTarget: RangeRequestSortTarget.CREATE,
    sortOrder: RangeRequestSortOrder.ASCEND,
  });
  const result = await readRange(store, request);
  t.deepEqual(
    result.kvs.map(({ key }) => key.toString()),
    ['k0'],
  );
  t.true(result.more);
  t.is(result.count, 100);
  t.deepEqual(
    keys.filter(({ recentlyUsed }) => recentlyUsed).map(({ key }) => key),
    ['k0'],
  );
});

test('with a limit of one, the result is the first of the whole order, at any revision and with any filter', async (t) => {
  const node = await TestNode.open({ budgets: { valueCacheBytesMax: 500 } });
  for (let i = 0; i < 200; i++) {
    const name = `k${(i * 37) % 60}`;
    if (i % 11 === 0) await node.deleteRange(name);
    else await node.put(name, `value of ${i}`);
  }
  const bound = fc.oneof(fc.constant(0), fc.integer({ min: 1, max: node.revision }));
  const fields = fc.record({
    sortTarget: fc.constantFrom(...Object.values(RangeRequestSortTarget)),
    sortOrder: fc.constantFrom(RangeRequestSortOrder.ASCEND, RangeRequestSortOrder.DESCEND),
    revision: bound,
    minModRevision: bound,
    maxCreateRevision: bound,
  });
  await fc.assert(
    fc.property(fields, async (init) => {
      const all = await readRange(node.node.store, RangeRequest.create({ ...everything, ...init }));
      const first = await readRange(node.node.store, RangeRequest.create({ ...everything, ...init, limit: 1 }));
      t.deepEqual(first, { ...all, kvs: all.kvs.slice(0, 1), more: all.kvs.length > 1 });
    }),
    { numRuns: 200 },
  );
});
