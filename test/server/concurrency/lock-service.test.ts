// The Lock service on a whole node, with simulated time.

import test from 'ava';
import { apiError } from '../../../common/wire/api/errors.ts';
import { LockRequest, type LockResponse } from '../../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../../common/wire/api/status.ts';
import { prefixEnd, TestNode, testCall } from '../../harness/test-node.ts';
import { WaitingCall } from './waiting-call.ts';

function lock(node: TestNode, name: string, lease: bigint): WaitingCall<LockResponse> {
  const request = LockRequest.create({ name: Buffer.from(name), lease });
  return new WaitingCall((call) => node.service.lock(request, call));
}

async function keys(node: TestNode, prefix: string): Promise<string[]> {
  return (await node.range(prefix, { rangeEnd: prefixEnd(prefix) })).kvs.map(({ key }) => key.toString());
}

function unlock(node: TestNode, key: Buffer) {
  return node.answer(() => node.service.unlock({ key }, testCall));
}

/** A node with leases 1 … count. */
async function nodeWithLeases(count: number, ttl = 1000): Promise<TestNode> {
  const node = await TestNode.open();
  for (let id = 1; id <= count; id++) await node.grant(ttl, BigInt(id));
  return node;
}

test('a lock is the key <name>/<lease in hex>, empty and on the lease', async (t) => {
  const node = await TestNode.open();
  await node.grant(1000, 0xabcdefn);
  const held = lock(node, 'name', 0xabcdefn);
  await node.clock.settle();
  t.is(held.answer!.key.toString(), 'name/abcdef');
  t.is(held.answer!.header!.revision, 2);
  const [kv] = (await node.range('name/abcdef')).kvs;
  t.deepEqual([kv!.value.length, kv!.lease, kv!.createRevision], [0, 0xabcdefn, 2]);
});

test('waiters get the lock one after the other, in order of arrival', async (t) => {
  const node = await nodeWithLeases(4);
  const calls: WaitingCall<LockResponse>[] = [];
  for (const lease of [3n, 1n, 4n, 2n]) {
    calls.push(lock(node, 'm', lease));
    await node.clock.settle();
  }
  for (const [index, call] of calls.entries()) {
    t.deepEqual(
      calls.map(({ state }) => state),
      calls.map((_, other) => (other <= index ? 'answered' : 'waiting')),
    );
    await unlock(node, call.answer!.key);
  }
  t.deepEqual(await keys(node, 'm/'), []);
  t.is(node.node.watches.watcherCount, 0);
});

test('a lease that already holds the lock gets the same key again, and nothing is written', async (t) => {
  const node = await nodeWithLeases(2);
  const first = lock(node, 'm', 1n);
  await node.clock.settle();
  const waiting = lock(node, 'm', 2n);
  await node.clock.settle();
  const { revision } = node;
  const again = lock(node, 'm', 1n);
  await node.clock.settle();
  t.deepEqual(again.answer!.key, first.answer!.key);
  t.is(again.answer!.header!.revision, revision);
  t.is(node.revision, revision);
  t.is(waiting.state, 'waiting');
});

test('without a lease one of a minute is granted', async (t) => {
  const node = await TestNode.open();
  const held = lock(node, 'm', 0n);
  await node.clock.settle();
  const [lease] = [...node.node.lessor.ids()];
  t.is(held.answer!.key.toString(), `m/${lease!.toString(16)}`);
  t.is(node.node.lessor.lookup(lease!)!.ttlSeconds, 60);
  await node.clock.runFor(61_000);
  t.deepEqual(await keys(node, 'm/'), []);
});

test('a cancelled waiter leaves the queue, and wakes no other waiter too early', async (t) => {
  const node = await nodeWithLeases(3);
  const calls = [1n, 2n, 3n].map((lease) => lock(node, 'm', lease));
  await node.clock.settle();
  calls[1]!.cancel();
  await node.clock.settle();
  t.deepEqual(await keys(node, 'm/'), ['m/1', 'm/3']);
  t.deepEqual(
    calls.map(({ state }) => state),
    ['answered', apiError('requestCancelled').message, 'waiting'],
  );
  await unlock(node, calls[0]!.answer!.key);
  await node.clock.settle();
  t.is(calls[2]!.state, 'answered');
  t.is(node.node.watches.watcherCount, 0);
});

test('a call that is cancelled while it is being logged does not hold the lock afterwards', async (t) => {
  const node = await nodeWithLeases(1);
  node.disk.held = true;
  const call = lock(node, 'm', 1n);
  await node.clock.settle();
  t.is(node.revision, 1);
  call.cancel();
  node.disk.held = false;
  while (node.disk.step()) await node.clock.settle();
  t.is(node.revision, 3);
  t.is(call.state, apiError('requestCancelled').message);
  t.deepEqual(await keys(node, 'm/'), []);
});

test('a call that is cancelled while its lease is granted never joins the queue', async (t) => {
  const node = await nodeWithLeases(0);
  const { revision } = node;
  const call = lock(node, 'm', 0n);
  call.cancel();
  await node.clock.settle();
  t.is(call.state, apiError('requestCancelled').message);
  t.is(node.revision, revision);
  t.deepEqual([...node.node.lessor.ids()], []);
});

test('requesting a held lock again does not lose it, even if that call is cancelled', async (t) => {
  const node = await nodeWithLeases(1);
  lock(node, 'm', 1n);
  await node.clock.settle();
  node.disk.held = true;
  const again = lock(node, 'm', 1n);
  await node.clock.settle();
  again.cancel();
  node.disk.held = false;
  while (node.disk.step()) await node.clock.settle();
  t.is(again.state, apiError('requestCancelled').message);
  t.deepEqual(await keys(node, 'm/'), ['m/1']);
});

test('a lease that was granted for a waiter is revoked when the waiter leaves', async (t) => {
  const node = await nodeWithLeases(1);
  lock(node, 'm', 1n);
  await node.clock.settle();
  const waiter = lock(node, 'm', 0n);
  await node.clock.settle();
  t.is((await keys(node, 'm/')).length, 2);
  waiter.cancel();
  await node.clock.settle();
  t.deepEqual(await keys(node, 'm/'), ['m/1']);
  t.deepEqual([...node.node.lessor.ids()], [1n]);
});

test('the lock goes to the next waiter when the lease of its holder ends', async (t) => {
  const node = await nodeWithLeases(2);
  lock(node, 'm', 1n);
  await node.clock.settle();
  const waiter = lock(node, 'm', 2n);
  await node.clock.settle();
  await node.revoke(1n);
  await node.clock.settle();
  t.is(waiter.state, 'answered');
});

test('a waiter whose lease ends is notified at once, and never holds the lock', async (t) => {
  const node = await nodeWithLeases(2);
  const held = lock(node, 'm', 1n);
  await node.clock.settle();
  const waiter = lock(node, 'm', 2n);
  await node.clock.settle();
  await node.revoke(2n);
  await node.clock.settle();
  t.is(waiter.state, 'mutex: session is expired');
  t.is((waiter.error as ApiError).status, Status.UNKNOWN);
  t.is(held.state, 'answered');
});

test('a waiter keeps waiting when the keys before its own are compacted', async (t) => {
  const node = await nodeWithLeases(2);
  const held = lock(node, 'm', 1n);
  await node.clock.settle();
  const waiter = lock(node, 'm', 2n);
  await node.clock.settle();
  await node.put('other', '1');
  await node.compact(node.revision);
  await unlock(node, held.answer!.key);
  await node.clock.settle();
  t.is(waiter.state, 'answered');
});

test('errors of the underlying calls keep their message and become UNKNOWN, as in etcd', async (t) => {
  const node = await TestNode.open();
  const call = lock(node, 'm', 7n);
  await node.clock.settle();
  t.deepEqual(call.error, new ApiError(Status.UNKNOWN, 'etcdserver: requested lease not found'));
  const error = await t.throwsAsync(unlock(node, Buffer.alloc(0)));
  t.deepEqual(error, new ApiError(Status.UNKNOWN, 'etcdserver: key is not provided'));
});

test('waiters are notified when the node stops', async (t) => {
  const node = await nodeWithLeases(2);
  const calls = [1n, 2n].map((lease) => lock(node, 'm', lease));
  await node.clock.settle();
  await node.stop();
  await node.clock.settle();
  t.deepEqual(
    calls.map(({ state }) => state),
    ['answered', apiError('stopped').message],
  );
});
