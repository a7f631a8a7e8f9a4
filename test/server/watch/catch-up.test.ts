// Watchers that are behind: recent changes are served from memory, and however much there is to do,
// other work gets its turn.

import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import type { WatchRequest, WatchResponse } from '../../../common/wire/api/generated/messages.ts';
import { WatchHub } from '../../../server/watch/watch-hub.ts';
import { prefixEnd, TestNode, toTheEnd, watchCreate } from '../../harness/test-node.ts';
import { TestStream } from '../../harness/test-stream.ts';

type Watch = TestStream<WatchRequest, WatchResponse>;

const countOf = ({ received }: Watch): number => received.reduce((sum, { events }) => sum + events.length, 0);
const revisionsOf = ({ received }: Watch): number[] =>
  received.flatMap(({ events }) => events.map(({ kv }) => kv!.modRevision));

/** Changes are kept in memory while there is a watcher, whatever it watches. */
const keepChanges = (node: TestNode): unknown => node.watch('elsewhere');

async function written(count: number, recentEventsMax: number): Promise<TestNode> {
  const node = await TestNode.open({ budgets: { recentEventsMax } });
  keepChanges(node);
  await Promise.all(Array.from({ length: count }, (_, i) => node.put(`k${i % 10}`, String(i))));
  await node.clock.settle();
  return node;
}

test('recent changes are served without the store, including previous values', async (t) => {
  const node = await written(50, 4096);
  node.gates.hold('scan');
  node.gates.hold('getMany');
  const stream = node.watch('\0', { rangeEnd: toTheEnd, startRevision: 2, prevKv: true });
  await node.clock.settle();
  t.is(countOf(stream), 50);
  t.is(node.node.watches.unsyncedCount, 0);
});

test('older changes are read from the store, and those in memory follow without a gap', async (t) => {
  for (const recentEventsMax of [0, 1, 7, 49, 50]) {
    const node = await written(50, recentEventsMax);
    const stream = node.watch('\0', { rangeEnd: toTheEnd, startRevision: 2 });
    await node.clock.settle();
    t.deepEqual(
      revisionsOf(stream),
      Array.from({ length: 50 }, (_, i) => i + 2),
      `${recentEventsMax} in memory`,
    );
  }
});

test('without watchers no changes are kept in memory, and later ones are read from the store', async (t) => {
  const node = await TestNode.open({ budgets: { recentEventsMax: 4096 } });
  await node.put('a', '1');
  await node.clock.settle();
  node.gates.hold('getMany');
  const first = node.watch('a', { startRevision: 2 });
  await node.clock.settle();
  t.is(countOf(first), 0);
  node.gates.open('getMany');
  await node.clock.settle();
  await node.put('a', '2');
  t.deepEqual(revisionsOf(first), [2, 3]);
});

test('a previous value that is not in memory is read, and nothing else waits for it', async (t) => {
  const node = await TestNode.open({ budgets: { recentEventsMax: 4096, valueCacheBytesMax: 0 } });
  keepChanges(node);
  for (let i = 0; i < 5; i++) {
    await node.put('a', String(i));
    await node.clock.settle();
  }
  node.gates.hold('getMany');
  const [plain, withPrevious] = [
    node.watch('a', { startRevision: 2 }),
    node.watch('a', { startRevision: 2, prevKv: true }),
  ];
  await node.clock.settle();
  t.is(countOf(plain), 5);
  t.is(countOf(withPrevious), 0);
  node.gates.open('getMany');
  await node.clock.settle();
  t.deepEqual(
    withPrevious.received.flatMap(({ events }) => events.map(({ prevKv }) => prevKv?.value.toString())),
    [undefined, '0', '1', '2', '3'],
  );
});

for (const [how, recentEventsMax] of [
  ['from the store', 0],
  ['from memory', 4096],
] as const) {
  test(`many watchers that catch up ${how} at the same time take many short turns, not a long one`, async (t) => {
    const node = await written(400, recentEventsMax);
    const streams = Array.from({ length: 200 }, () => node.watch('\0', { rangeEnd: toTheEnd, startRevision: 2 }));
    let before = 0;
    let most = 0;
    for (let turn = 0; turn < 2000 && node.node.watches.unsyncedCount > 0; turn++) {
      await node.clock.turn();
      const now = streams.reduce((sum, stream) => sum + countOf(stream), 0);
      most = Math.max(most, now - before);
      before = now;
    }
    for (const stream of streams) t.is(countOf(stream), 400);
    // A turn ends after the watcher whose events exceed the limit. Sending events that were created
    // for another watcher costs an eighth.
    t.true(most <= 8 * 2048 + 400, `${most} events in one turn`);
  });
}

test('watchers catch up even if writes never stop', async (t) => {
  const node = await written(400, 4096);
  const streams = Array.from({ length: 200 }, () => node.watch('\0', { rangeEnd: toTheEnd, startRevision: 2 }));
  const writes: Promise<unknown>[] = [];
  let turn = 0;
  for (; turn < 2000 && node.node.watches.unsyncedCount > 0; turn++) {
    writes.push(node.put('k0', String(turn)));
    await node.clock.turn();
  }
  t.is(node.node.watches.unsyncedCount, 0, `after ${turn} turns`);
  await Promise.all(writes);
  await node.clock.settle();
  for (const stream of streams) t.is(countOf(stream), 400 + turn);
});

test('the number of watches is limited; further ones are refused until others end', async (t) => {
  const node = await TestNode.open();
  const hub = new WatchHub({
    store: node.node.store,
    clock: node.clock,
    random: seededRandom(1),
    progressIntervalMs: 60_000,
    recent: { eventsMax: 10, bytesMax: 1000 },
    watchersMax: 2,
    manyEvents: 2_000,
    fragmentBytes: 1_000_000,
    onFailure: (error) => t.fail(error.message),
  });
  const owner = {
    refusal: () => undefined,
    ended: () => undefined,
    hasChanged: () => false,
    takeWatch: () => true,
    releaseWatches: () => {},
  };
  const header = { clusterId: 1n, memberId: 1n, revision: 1, raftTerm: 1 };
  const stream: Watch = new TestStream((_call, out) => hub.open({ out, header: () => header, owner }));
  for (const key of ['a', 'b', 'c']) stream.request(watchCreate(key));
  t.deepEqual(
    stream.take().map(({ canceled, cancelReason }) => [canceled, cancelReason]),
    [
      [false, ''],
      [false, ''],
      [true, 'etcdserver: too many requests'],
    ],
  );
  stream.cancel();
  const other: Watch = new TestStream((_call, out) => hub.open({ out, header: () => header, owner }));
  other.request(watchCreate('a'));
  t.false(other.take()[0]!.canceled);
  hub.stop(new Error('over'));
});

test('a watch of keys that have not changed is synced at once, however far back it starts', async (t) => {
  const node = await written(50, 0);
  const stream = node.watch('quiet/', { rangeEnd: prefixEnd('quiet/'), startRevision: 2 });
  t.is(node.node.watches.unsyncedCount, 0);
  await node.put('quiet/a', '1');
  t.deepEqual(revisionsOf(stream), [52]);
});

test('a watch of unchanged keys still learns that its start was compacted', async (t) => {
  const node = await written(50, 0);
  await node.compact(20, true);
  const stream = node.watch('quiet', { startRevision: 2 });
  await node.clock.settle();
  t.like(stream.received.at(-1), { canceled: true, compactRevision: 20 });
});

test('watchers of small ranges get their changes from any start, without a scan of history', async (t) => {
  const node = await written(3000, 100);
  node.gates.hold('scan');
  const starts = [2500, 2, 1200, 2950];
  const streams = starts.map((startRevision) => node.watch('k0', { rangeEnd: Buffer.from('k5'), startRevision }));
  await node.clock.settle();
  const own = Array.from({ length: 3000 }, (_, i) => i + 2).filter((revision) => (revision - 2) % 10 < 5);
  t.deepEqual(
    streams.map(revisionsOf),
    starts.map((start) => own.filter((revision) => revision >= start)),
  );
});

test('a step through large values ends early, and the next one continues there', async (t) => {
  const node = await written(0, 0);
  for (let i = 0; i < 5; i++) await node.put('large', 'x'.repeat(600_000));
  const stream = node.watch('large', { startRevision: 2 });
  await node.clock.settle();
  t.deepEqual(
    stream.received.map(({ events }) => events.length),
    [0, 2, 2, 1],
  );
});

test('a watcher of a range with very many keys reads all history in order', async (t) => {
  const node = await written(0, 0);
  for (let first = 0; first < 33_000; first += 1000) {
    await Promise.all(Array.from({ length: 1000 }, (_, i) => node.put(`k${first + i}`, '')));
  }
  await node.clock.settle();
  node.gates.hold('getMany');
  const stream = node.watch('k', { rangeEnd: prefixEnd('k'), startRevision: 30_002 });
  await node.clock.settle();
  t.deepEqual(
    revisionsOf(stream),
    Array.from({ length: 3000 }, (_, i) => i + 30_002),
  );
});
