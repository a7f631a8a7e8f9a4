// A range response that encodes itself equals one that is created from messages.

import test from 'ava';
import { RangeRequest, RangeRequestSortTarget, RangeResponse } from '../../../common/wire/api/generated/messages.ts';
import { decode, encode } from '../../../common/wire/protobuf/codec.ts';
import { orSelfEncoded } from '../../../common/wire/protobuf/self-encoded.ts';
import { IndexedRange, readIndexed } from '../../../server/mvcc/indexed-range.ts';
import { readRange } from '../../../server/mvcc/mvcc-reader.ts';
import fc from '../../harness/fast-check.ts';
import { prefixEnd, TestNode } from '../../harness/test-node.ts';

const header = { clusterId: 7n, memberId: 2n ** 63n + 1n, revision: 300, raftTerm: 2 };
const codec = orSelfEncoded(RangeResponse);

test('a response written from the index equals the one made from messages, whatever the range contains', async (t) => {
  const node = await TestNode.open({ budgets: { valueCacheBytesMax: 20_000 } });
  const { store } = node.node;
  const lease = 2n ** 62n;
  await node.grant(100, lease);
  for (let i = 0; i < 300; i++) {
    // Keys with all bytes, and some long ones; values that are empty, small and large.
    const key = Buffer.concat([Buffer.from(`k${(i * 37) % 90}`), Buffer.alloc(i % 7 === 0 ? 60 : 1, i)]);
    const value = Buffer.alloc([0, 3, 200][i % 3]!, i);
    if (i % 11 === 0) await node.deleteRange(`k${i % 90}`, { rangeEnd: prefixEnd(`k${i % 90}`) });
    else await node.put('', '', { key, value, lease: i % 5 === 0 ? lease : 0n });
  }
  let indexed = 0;
  const requests = fc.record({
    from: fc.integer({ min: 0, max: 89 }),
    revision: fc.oneof(fc.constant(0), fc.integer({ min: node.revision - 20, max: node.revision })),
    limit: fc.constantFrom(0, 1, 5, 100),
    keysOnly: fc.boolean(),
  });
  await fc.assert(
    fc.property(requests, async ({ from, ...init }) => {
      const request = RangeRequest.create({ key: Buffer.from(`k${from}`), rangeEnd: prefixEnd('k'), ...init });
      const expected = await readRange(store, request);
      const keys = readIndexed(store, request);
      if (keys === undefined) return;
      indexed++;
      const answer = new IndexedRange(header, keys);
      const { kvs, more, count } = expected;
      const bytes = encode(codec, answer);
      t.deepEqual(bytes, encode(RangeResponse, { header, kvs, more, count }));
      t.deepEqual(decode(RangeResponse, bytes).kvs, answer.kvs);
    }),
    { numRuns: 500 },
  );
  t.true(indexed > 50, `${indexed} ranges were served from the index`);
  await node.stop();
});

test('a response has the state of the moment at which it was read', async (t) => {
  const node = await TestNode.open();
  await node.put('k1', 'before');
  const { store } = node.node;
  const keys = readIndexed(store, RangeRequest.create({ key: Buffer.from('k'), rangeEnd: prefixEnd('k') }))!;
  await node.put('k1', 'after');
  const answer = decode(RangeResponse, encode(codec, new IndexedRange(header, keys)));
  t.is(answer.kvs[0]!.value.toString(), 'before');
  t.is(answer.kvs[0]!.version, 1);
  await node.stop();
});

test('large ranges and other orders are not answered from the index', async (t) => {
  const node = await TestNode.open();
  await Promise.all(Array.from({ length: 1001 }, (_, i) => node.put(`k${i}`, 'v')));
  const { store } = node.node;
  const all = { key: Buffer.from('k'), rangeEnd: prefixEnd('k') };
  t.is(readIndexed(store, RangeRequest.create(all)), undefined);
  t.like(readIndexed(store, RangeRequest.create({ ...all, limit: 1000 })), { keys: { length: 1000 }, count: 1001 });
  const some = { ...all, key: Buffer.from('k9') };
  t.is(readIndexed(store, RangeRequest.create(some))!.count, 111);
  t.is(readIndexed(store, RangeRequest.create({ ...some, sortTarget: RangeRequestSortTarget.MOD })), undefined);
  t.is(readIndexed(store, RangeRequest.create({ ...some, minModRevision: 2 })), undefined);
  await node.stop();
});
