// Maintenance.Snapshot of a whole node: the content of the stream, that writes continue meanwhile,
// and that nothing is left over however it ends.

import { createHash } from 'node:crypto';
import test from 'ava';
import { BoltReader } from '../../../common/snapshot/bbolt/bolt-reader.ts';
import { checkHash, withoutHash } from '../../../common/snapshot/integrity-hash.ts';
import { snapshotStatus } from '../../../common/snapshot/snapshot-status.ts';
import { SnapshotRequest, type SnapshotResponse } from '../../../common/wire/api/generated/messages.ts';
import { MemorySpool } from '../../harness/memory-spool.ts';
import { TestNode, type TestNodeOptions } from '../../harness/test-node.ts';
import { TestStream } from '../../harness/test-stream.ts';

type SnapshotStream = TestStream<SnapshotRequest, SnapshotResponse>;

/** A node whose spools are recorded. */
async function openNode(options: TestNodeOptions = {}): Promise<{ node: TestNode; spools: MemorySpool[] }> {
  const spools: MemorySpool[] = [];
  const openSpool = async (): Promise<MemorySpool> => {
    const spool = new MemorySpool();
    spools.push(spool);
    return spool;
  };
  return { node: await TestNode.open({ openSpool, ...options }), spools };
}

function ask(node: TestNode, room = Number.POSITIVE_INFINITY): SnapshotStream {
  const stream = new TestStream<SnapshotRequest, SnapshotResponse>((call, out) => node.service.snapshot(call, out));
  stream.room = room;
  stream.request(SnapshotRequest.create());
  stream.halfClose();
  return stream;
}

async function ended(node: TestNode, stream: SnapshotStream): Promise<Buffer> {
  while (!stream.ended) await node.clock.settle();
  if (stream.error !== undefined) throw stream.error;
  return Buffer.concat(stream.received.map(({ blob }) => blob));
}

/** The rows of a bucket, as hexadecimal keys and values. */
async function rowsOf(bytes: Buffer, name: string): Promise<[string, string][]> {
  const reader = await BoltReader.open(withoutHash(MemorySpool.of(bytes)));
  const rows: [string, string][] = [];
  for (const bucket of await reader.buckets()) {
    if (bucket.name.toString() !== name) continue;
    for await (const leaf of reader.rows(bucket)) {
      for (const { key, value } of leaf) rows.push([key.toString('latin1'), value.toString('latin1')]);
    }
  }
  return rows;
}

test('the stream is etcd’s: blobs of 32 KiB, what remains, the storage version, and the hash at the end', async (t) => {
  const { node, spools } = await openNode();
  for (let i = 0; i < 20; i++) await node.put(`k${i}`, 'x'.repeat(10_000));
  const stream = ask(node);
  const bytes = await ended(node, stream);
  const blobs = stream.received.slice(0, -1);
  t.true(blobs.slice(0, -1).every(({ blob }) => blob.length === 32 * 1024));
  let remaining = bytes.length - 32;
  for (const { blob, remainingBytes } of blobs) {
    remaining -= blob.length;
    t.is(remainingBytes, remaining);
  }
  t.is(remaining, 0);
  t.true(stream.received.every(({ version, header }) => version === '3.6.0' && header === undefined));
  t.deepEqual(stream.received.at(-1)!.blob, createHash('sha256').update(bytes.subarray(0, -32)).digest());
  await checkHash(MemorySpool.of(bytes));
  t.deepEqual(
    spools.map(({ closed }) => closed),
    [true],
  );
});

test('the file has every revision since compaction, deletions, leases, members and the place in the log', async (t) => {
  const { node } = await openNode();
  await node.grant(600, 77n);
  await node.put('a', '1');
  await node.put('a', '2', { lease: 77n });
  await node.put('b', '1');
  await node.deleteRange('b');
  await node.compact(3, true);
  const bytes = await ended(node, ask(node));
  const keys = (await rowsOf(bytes, 'key')).map(([key]) => Buffer.from(key, 'latin1').toString('hex'));
  t.deepEqual(keys, [
    '00000000000000035f0000000000000000',
    '00000000000000045f0000000000000000',
    '00000000000000055f000000000000000074',
  ]);
  t.deepEqual((await rowsOf(bytes, 'key')).at(-1)![1], '\n\u0001b');
  t.deepEqual(await rowsOf(bytes, 'lease'), [['\0\0\0\0\0\0\0M', '\b\u004d\u0010\u00d8\u0004']]);
  t.deepEqual(await rowsOf(bytes, 'members'), [
    [
      '8e9e05c52164694d',
      '{"id":10276657743932975437,"peerURLs":["http://localhost:2380"],"name":"one","clientURLs":["http://localhost:2379"]}',
    ],
  ]);
  const meta = new Map(await rowsOf(bytes, 'meta'));
  t.deepEqual(
    [...meta.keys()],
    ['confState', 'consistent_index', 'finishedCompactRev', 'scheduledCompactRev', 'storageVersion', 'term'],
  );
  t.is(meta.get('confState'), '{"voters":[10276657743932975437],"auto_leave":false}');
  t.is(Buffer.from(meta.get('consistent_index')!, 'latin1').readBigUInt64BE(), BigInt(node.node.raft.log.appliedIndex));
  t.is(Buffer.from(meta.get('scheduledCompactRev')!, 'latin1').toString('hex'), '00000000000000035f0000000000000000');
  const status = await snapshotStatus(withoutHash(MemorySpool.of(bytes)));
  t.like(status, { revision: 5n, totalKeys: 1, totalBytes: bytes.length - 32, version: '3.6.0' });
});

test('the revision survives a compaction of everything', async (t) => {
  const { node } = await openNode();
  await node.put('a', '1');
  await node.deleteRange('a');
  await node.compact(3, true);
  const bytes = await ended(node, ask(node));
  t.is(new Map(await rowsOf(bytes, 'meta')).get('finishedCompactRev')?.charCodeAt(7), 3);
});

test('an empty store gives a valid file', async (t) => {
  const { node } = await openNode();
  const bytes = await ended(node, ask(node));
  t.like(await snapshotStatus(withoutHash(MemorySpool.of(bytes))), { revision: 0n, totalKeys: 0 });
});

test('writes continue while a client reads slowly, and are not in its file', async (t) => {
  const { node, spools } = await openNode();
  for (let i = 0; i < 10; i++) await node.put(`k${i}`, 'x'.repeat(20_000));
  const stream = ask(node, 2);
  while (stream.received.length < 2) await node.clock.settle();
  t.is(stream.received.length, 2);
  await node.put('later', 'v');
  t.false(stream.ended);
  stream.makeRoom();
  const status = await snapshotStatus(withoutHash(MemorySpool.of(await ended(node, stream))));
  t.like(status, { revision: 11n, totalKeys: 10 });
  t.true(spools[0]!.closed);
});

test('after a client disconnects, its spool and its view of the store are released', async (t) => {
  const { node, spools } = await openNode();
  for (let i = 0; i < 10; i++) await node.put(`k${i}`, 'x'.repeat(20_000));
  const stream = ask(node, 1);
  while (stream.received.length < 1) await node.clock.settle();
  stream.cancel();
  while (!spools[0]!.closed) await node.clock.settle();
  t.is(stream.received.length, 1);
});

test('a full disk is reported to the client, and the spool is closed', async (t) => {
  const spool = new MemorySpool();
  spool.write = () => Promise.reject(new Error('ENOSPC: no space left on device'));
  const { node } = await openNode({ openSpool: async () => spool });
  const stream = ask(node);
  await t.throwsAsync(ended(node, stream), {
    message: 'etcdserver: could not create the snapshot: ENOSPC: no space left on device',
  });
  t.true(spool.closed);
  t.true(
    node.log.lines.some(
      ({ level, message }) => level === 'warn' && message === 'sending a snapshot to a client failed',
    ),
  );
  await node.put('still', 'served');
});

test('an address whose snapshots hang leaves room for one from another address', async (t) => {
  const { node } = await openNode();
  for (let count = 0; count < 5; count++) ask(node, 1);
  const other = new TestStream<SnapshotRequest, SnapshotResponse>((call, out) =>
    node.service.snapshot({ ...call, peer: '10.0.0.2:1' }, out),
  );
  other.request(SnapshotRequest.create());
  await t.notThrowsAsync(ended(node, other));
  await node.stop();
});

test('more than four at a time are refused, and a stopping node cancels those in progress', async (t) => {
  const { node, spools } = await openNode();
  const streams = [1, 2, 3, 4].map(() => ask(node, 1));
  const fifth = ask(node);
  await t.throwsAsync(ended(node, fifth), { message: 'etcdserver: too many requests' });
  while (streams.some(({ received }) => received.length === 0)) await node.clock.settle();
  await node.stop();
  for (const stream of streams) t.is(stream.error?.message, 'etcdserver: server stopped');
  t.deepEqual(
    spools.map(({ closed }) => closed),
    [true, true, true, true],
  );
});
