// Bugs of etcd's watches, with one test for each, which fails on a server that has the bug.

import test from 'ava';
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  WatchProgressRequest,
  WatchRequest,
  type WatchResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { prefixEnd, TestNode, toTheEnd } from '../../harness/test-node.ts';

const progressRequest = WatchRequest.create({ progressRequest: WatchProgressRequest.create() });
const isProgress = ({ created, canceled, events }: WatchResponse): boolean =>
  !created && !canceled && events.length === 0;

/** `a@3` for a put, `-a@4` for a delete, in order. */
function seen(responses: readonly WatchResponse[]): string[] {
  return responses.flatMap(({ events }) =>
    events.map(({ type, kv }) => `${type === 0 ? '' : '-'}${kv!.key.toString()}@${kv!.modRevision}`),
  );
}

const put = (key: string, value = ''): RequestOp =>
  RequestOp.create({ requestPut: PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) }) });
const remove = (key: string): RequestOp =>
  RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key: Buffer.from(key) }) });

test('#15220: a progress notification, asked for or periodic, never overtakes events that a slow client has not had', async (t) => {
  const node = await TestNode.open({ progressNotifyMs: 1000 });
  const stream = node.watch('a', { progressNotify: true });
  stream.take();
  stream.makeRoom(0);
  for (let i = 0; i < 3; i++) await node.put('a', String(i));
  stream.request(progressRequest);
  await node.clock.runFor(3000);
  t.deepEqual(stream.take(), []);
  stream.makeRoom(1);
  await node.clock.runFor(10);
  stream.makeRoom();
  await node.clock.runFor(3000);
  const received = stream.take();
  t.deepEqual(seen(received), ['a@2', 'a@3', 'a@4']);
  const first = received.findIndex(isProgress);
  t.true(first > received.findLastIndex(({ events }) => events.length > 0), 'progress comes after the events');
  for (const { header } of received.slice(first)) t.is(header!.revision, 4);
});

/** Two members with the same history so far; `ahead` then continues alone. */
async function lagging(changes: number, more: number): Promise<{ member: TestNode; ahead: TestNode }> {
  const [member, ahead] = [await TestNode.open(), await TestNode.open()];
  for (let i = 0; i < changes; i++) for (const node of [member, ahead]) await node.put('a', String(i));
  for (let i = 0; i < more; i++) await ahead.put('a', `later ${i}`);
  for (const node of [member, ahead]) await node.clock.settle();
  return { member, ahead };
}

/** What a snapshot does to a member's state, in one turn. */
function install(member: TestNode, from: TestNode): void {
  const { store, watches } = member.node;
  const before = store.currentRevision;
  store.rows.adopt(from.node.store.rows);
  store.adopt(from.node.store);
  watches.stateReplaced(before);
}

test('#15271: after a snapshot is installed, no watch gets events again, and none misses any', async (t) => {
  const { member, ahead } = await lagging(3, 4);
  const live = member.node.watches.watcherCount;
  const [current, past, future] = [
    member.watch('a'),
    member.watch('a', { startRevision: 2 }),
    member.watch('a', { startRevision: 7 }),
  ];
  await member.clock.settle();
  t.is(member.node.watches.watcherCount, live + 3);
  install(member, ahead);
  await member.clock.settle();
  t.deepEqual(seen(current.take()), ['a@5', 'a@6', 'a@7', 'a@8']);
  t.deepEqual(seen(past.take()), ['a@2', 'a@3', 'a@4', 'a@5', 'a@6', 'a@7', 'a@8']);
  t.deepEqual(seen(future.take()), ['a@7', 'a@8']);
  t.is(member.node.watches.unsyncedCount, 0);
});

test('#18055: a second snapshot right after the first one does no harm', async (t) => {
  const { member, ahead } = await lagging(3, 4);
  const stream = member.watch('a');
  await member.clock.settle();
  install(member, ahead);
  const further = await TestNode.open();
  for (let i = 0; i < 12; i++) await further.put('a', String(i));
  await further.clock.settle();
  install(member, further);
  await member.clock.settle();
  t.deepEqual(
    seen(stream.take()),
    Array.from({ length: 9 }, (_, i) => `a@${i + 5}`),
  );
});

test('a snapshot in which a watch’s next revision is compacted ends the watch with the compact revision', async (t) => {
  const { member, ahead } = await lagging(3, 6);
  const stream = member.watch('a');
  await member.clock.settle();
  stream.take();
  await ahead.compact(8, true);
  await ahead.clock.settle();
  install(member, ahead);
  await member.clock.settle();
  const received = stream.take();
  t.deepEqual(seen(received), []);
  t.like(received[0], { canceled: true, compactRevision: 8 });
});

test('#17247: the events of a transaction arrive once, whether it reads, writes or deletes, live and from history', async (t) => {
  const node = await TestNode.open();
  await node.put('b', 'before');
  const live = node.watch('\0', { rangeEnd: toTheEnd });
  live.take();
  await node.txn({
    success: [
      RequestOp.create({ requestRange: RangeRequest.create({ key: Buffer.from('a') }) }),
      put('a', '1'),
      RequestOp.create({ requestRange: RangeRequest.create({ key: Buffer.from('a') }) }),
      remove('b'),
      put('c', '1'),
    ],
  });
  await node.clock.settle();
  const past = node.watch('\0', { rangeEnd: toTheEnd, startRevision: 3 });
  await node.clock.settle();
  const expected = ['a@3', '-b@3', 'c@3'];
  t.deepEqual(seen(live.take()), expected);
  t.deepEqual(seen(past.take()), expected);
});

test('#17529: streams that are starved for long, while others are written to, get every event once they are read', async (t) => {
  const node = await TestNode.open();
  const streams = Array.from({ length: 30 }, (_, i) => node.watch(`k${i % 3}`, { prevKv: i % 2 === 0 }));
  for (const stream of streams) stream.take();
  const expected: string[][] = [[], [], []];
  for (let round = 0; round < 40; round++) {
    // Each stream is full most of the time, and occasionally has room for one message.
    streams.forEach((stream, i) => {
      stream.makeRoom((round + i) % 7 === 0 ? 1 : 0);
    });
    for (let k = 0; k < 3; k++) {
      await node.put(`k${k}`, String(round));
      expected[k]!.push(`k${k}@${node.revision}`);
    }
  }
  for (const stream of streams) stream.makeRoom();
  await node.clock.settle();
  streams.forEach((stream, i) => {
    t.deepEqual(seen(stream.take()), expected[i % 3]);
  });
  t.is(node.node.watches.unsyncedCount, 0);
});

test('#17780: the revision does not decrease after a crash when compaction has removed the newest rows', async (t) => {
  const node = await TestNode.open();
  await node.put('a', '1');
  await node.deleteRange('a');
  const revision = node.revision;
  await node.compact(revision, true);
  await node.put('b', '1');
  await node.deleteRange('b');
  await node.compact(node.revision, true);
  await node.clock.settle();
  node.kill();
  await node.reopen();
  t.is(node.revision, revision + 2);
  const stream = node.watch('\0', { rangeEnd: toTheEnd });
  await node.put('c', '1');
  t.deepEqual(seen(stream.take()), [`c@${revision + 3}`]);
});

test('#18089, #19179: a watch from the compact revision has the delete there, at every moment of a long compaction', async (t) => {
  const node = await TestNode.open();
  const keys = Array.from({ length: 20_000 }, (_, i) => `k${String(i).padStart(5, '0')}`);
  await Promise.all(keys.map((key) => node.put(key, '')));
  // The deletion is one revision, and its tombstones are in every block that compaction visits.
  await node.deleteRange('k', { rangeEnd: prefixEnd('k') });
  const revision = node.revision;
  await node.clock.settle();
  const compacting = node.compact(revision, true);
  const watches = [];
  let done = false;
  void compacting.then(() => {
    done = true;
  });
  for (let turn = 0; turn < 50 && !done; turn++) {
    await node.clock.turn();
    if (node.node.store.compactRevision === revision)
      watches.push(node.watch('\0', { rangeEnd: toTheEnd, startRevision: revision }));
  }
  await compacting;
  watches.push(node.watch('\0', { rangeEnd: toTheEnd, startRevision: revision }));
  await node.clock.settle();
  t.true(watches.length > 2, 'compaction took several turns');
  for (const stream of watches) t.is(seen(stream.take()).length, keys.length);
});

test('#18667: a transaction that reads a compacted revision is refused in the same way before and after the rows are deleted', async (t) => {
  const node = await TestNode.open();
  for (let i = 0; i < 5; i++) await node.put('a', String(i));
  const stream = node.watch('\0', { rangeEnd: toTheEnd });
  stream.take();
  const request = {
    success: [
      put('b'),
      RequestOp.create({ requestRange: RangeRequest.create({ key: Buffer.from('a'), revision: 3 }) }),
    ],
  };
  // Logically compacted now, physically one turn later.
  const compacting = node.compact(5);
  const early = await t.throwsAsync(node.txn(request));
  await compacting;
  await node.clock.settle();
  const late = await t.throwsAsync(node.txn(request));
  t.is(early!.message, 'etcdserver: mvcc: required revision has been compacted');
  t.is(late!.message, early!.message);
  t.is(node.revision, 6);
  t.deepEqual(seen(stream.take()), []);
});

test('#20221: a member that has not reached a watch’s start revision sends nothing until then, and then everything', async (t) => {
  const node = await TestNode.open({ progressNotifyMs: 500 });
  await node.put('a', 'old');
  const stream = node.watch('a', { startRevision: 6, progressNotify: true });
  stream.request(progressRequest);
  await node.put('a', 'before the start');
  await node.put('a', 'before the start');
  await node.clock.runFor(3000);
  t.deepEqual(
    stream.take().map(({ created }) => created),
    [true],
  );
  await node.put('a', 'just before the start');
  await node.put('a', 'the start');
  t.deepEqual(seen(stream.take()), ['a@6']);
});

test('#11496: a start revision of 0 means from now on', async (t) => {
  const node = await TestNode.open();
  await node.put('a', '1');
  const stream = node.watch('a', { startRevision: 0 });
  await node.clock.settle();
  t.deepEqual(seen(stream.take()), []);
  await node.put('a', '2');
  t.deepEqual(seen(stream.take()), ['a@3']);
});
