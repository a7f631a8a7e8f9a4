// RangeStream on a whole node: the combined parts, their revision, and flow control.

import test from 'ava';
import { apiError } from '../../../common/wire/api/errors.ts';
import {
  RangeRequest,
  RangeRequestSortOrder,
  RangeRequestSortTarget,
  RangeResponse,
  type RangeStreamResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../../common/wire/api/status.ts';
import fc from '../../harness/fast-check.ts';
import { prefixEnd, TestNode, testCall, toTheEnd } from '../../harness/test-node.ts';
import { TestStream } from '../../harness/test-stream.ts';

type Stream = TestStream<RangeRequest, RangeStreamResponse>;

function open(node: TestNode, request: Partial<RangeRequest>, room = Number.POSITIVE_INFINITY): Stream {
  const stream: Stream = new TestStream((call, out) => node.service.rangeStream(call, out));
  stream.room = room;
  stream.request(RangeRequest.create(request));
  stream.halfClose();
  return stream;
}

/** All parts, once the stream has ended. */
async function parts(node: TestNode, request: Partial<RangeRequest>) {
  const stream = open(node, request);
  await node.clock.settle();
  if (stream.error !== undefined) throw stream.error;
  if (!stream.ended) throw new Error('the stream goes on');
  return stream.take().map(({ rangeResponse }) => rangeResponse!);
}

async function putMany(node: TestNode, count: number, valueBytes = 10): Promise<void> {
  const name = (i: number): string => `k${String(i).padStart(5, '0')}`;
  await Promise.all(Array.from({ length: count }, (_, i) => node.put(name(i), 'v'.repeat(valueBytes))));
}

const all = { key: Buffer.from('k'), rangeEnd: prefixEnd('k') };

test('a large range is sent in parts; only the last one has header, count and more', async (t) => {
  const node = await TestNode.open();
  await putMany(node, 3500);
  const answers = await parts(node, all);
  t.true(answers.length >= 4);
  for (const { header, count, more } of answers.slice(0, -1)) {
    t.deepEqual([header, count, more], [undefined, 0, false]);
  }
  const { header, count, more } = answers.at(-1)!;
  t.deepEqual([header!.revision, header!.clusterId, count, more], [3501, node.node.identity.clusterId, 3500, false]);
  const keys = answers.flatMap(({ kvs }) => kvs.map(({ key }) => key.toString()));
  t.is(keys.length, 3500);
  t.deepEqual(keys, [...keys].sort());
});

test('with large values, parts have fewer keys', async (t) => {
  const node = await TestNode.open();
  await putMany(node, 8, 300_000);
  const answers = await parts(node, all);
  t.true(answers.length >= 4);
  t.is(answers.flatMap(({ kvs }) => kvs).length, 8);
});

test('writes during a stream are not in it', async (t) => {
  const node = await TestNode.open();
  await putMany(node, 2500);
  const stream = open(node, all, 1);
  await node.clock.settle();
  t.is(stream.received.length, 1);
  await node.put('k02400', 'changed');
  await node.put('k99999', 'new');
  await node.deleteRange('k02300');
  stream.makeRoom();
  await node.clock.settle();
  const kvs = stream.received.flatMap(({ rangeResponse }) => rangeResponse!.kvs);
  t.is(kvs.length, 2500);
  t.is(kvs[2400]!.value.toString(), 'v'.repeat(10));
  t.is(kvs[2300]!.key.toString(), 'k02300');
  t.is(stream.received.at(-1)!.rangeResponse!.header!.revision, 2501);
});

test('a stream waits for a client that does not read, and ends when the client disconnects', async (t) => {
  const node = await TestNode.open();
  await putMany(node, 5000);
  const stream = open(node, all, 2);
  await node.clock.settle();
  t.is(stream.received.length, 2);
  stream.cancel();
  stream.makeRoom();
  await node.clock.settle();
  t.is(stream.received.length, 2);
});

test('a compaction after the stream’s revision ends the stream', async (t) => {
  const node = await TestNode.open();
  await putMany(node, 2500);
  const stream = open(node, all, 1);
  await node.clock.settle();
  await node.put('k00000', 'x');
  await node.put('k00000', 'y');
  await node.compact(node.revision);
  stream.makeRoom();
  await node.clock.settle();
  t.deepEqual(stream.error, apiError('compacted'));
});

test('other turns come between the parts', async (t) => {
  const node = await TestNode.open();
  await putMany(node, 5000);
  const stream = open(node, all);
  let turns = 0;
  while (!stream.ended) {
    await node.clock.turn();
    turns++;
  }
  t.true(turns >= stream.received.length - 1);
  t.true(stream.received.length >= 5);
});

for (const [title, request, error] of [
  ['no key', {}, apiError('emptyKey')],
  ['an unknown order', { ...all, sortOrder: 9 }, apiError('invalidSortOption')],
  ['a future revision', { ...all, revision: 99 }, apiError('futureRevision')],
  [
    'a custom order',
    { ...all, sortOrder: RangeRequestSortOrder.DESCEND },
    new ApiError(Status.UNIMPLEMENTED, 'RangeStream does not support custom sort orders'),
  ],
  [
    'another target',
    { ...all, sortOrder: RangeRequestSortOrder.ASCEND, sortTarget: RangeRequestSortTarget.MOD },
    new ApiError(Status.UNIMPLEMENTED, 'RangeStream does not support custom sort orders'),
  ],
  [
    'a revision filter',
    { ...all, minModRevision: 2 },
    new ApiError(Status.UNIMPLEMENTED, 'RangeStream does not support revision filters'),
  ],
] as const) {
  test(`a stream with ${title} is refused`, async (t) => {
    const node = await TestNode.open();
    t.deepEqual(await t.throwsAsync(parts(node, request)), error);
  });
}

test('the parts together equal the response of Range, for all requests', async (t) => {
  const budgets = { valueCacheBytesMax: 2_000 };
  const node = await TestNode.open({ budgets });
  await putMany(node, 1200, 20);
  for (let i = 0; i < 1200; i += 7) await node.deleteRange(`k${String(i).padStart(5, '0')}`);
  for (let i = 0; i < 1200; i += 5) await node.put(`k${String(i).padStart(5, '0')}`, 'again');
  const key = fc.integer({ min: 0, max: 1300 }).map((i) => Buffer.from(`k${String(i).padStart(5, '0')}`));
  const request = fc.record({
    key,
    rangeEnd: fc.oneof(key, fc.constant(toTheEnd), fc.constant(Buffer.alloc(0))),
    limit: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 1500 })),
    revision: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: node.revision })),
    keysOnly: fc.boolean(),
    countOnly: fc.boolean(),
    serializable: fc.boolean(),
  });
  await fc.assert(
    fc.property(request, async (fields) => {
      const range = await node.answer(() => node.service.range(RangeRequest.create(fields), testCall));
      const answers = await parts(node, fields);
      const { header, count, more } = answers.at(-1)!;
      t.deepEqual({ header, count, more, kvs: answers.flatMap(({ kvs }) => kvs) }, RangeResponse.create(range));
    }),
    { numRuns: 60 },
  );
});
