// The Election service on a whole node, with simulated time.

import test from 'ava';
import { apiError } from '../../../common/wire/api/errors.ts';
import {
  type CampaignResponse,
  type LeaderKey,
  type LeaderRequest,
  type LeaderResponse,
  ProclaimRequest,
  ResignRequest,
} from '../../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../../common/wire/api/status.ts';
import { prefixEnd, TestNode, testCall } from '../../harness/test-node.ts';
import { TestStream } from '../../harness/test-stream.ts';
import { WaitingCall } from './waiting-call.ts';

const name = Buffer.from('chair');

function campaign(node: TestNode, lease: bigint, value: string): WaitingCall<CampaignResponse> {
  return new WaitingCall((call) => node.service.campaign({ name, lease, value: Buffer.from(value) }, call));
}

function proclaim(node: TestNode, leader: LeaderKey | undefined, value: string) {
  const request = ProclaimRequest.create({ leader, value: Buffer.from(value) });
  return node.answer(() => node.service.proclaim(request, testCall));
}

function resign(node: TestNode, leader: LeaderKey | undefined) {
  return node.answer(() => node.service.resign(ResignRequest.create({ leader }), testCall));
}

async function leaderValue(node: TestNode): Promise<string> {
  return (await node.answer(() => node.service.leader({ name }, testCall))).kv!.value.toString();
}

function observe(node: TestNode): TestStream<LeaderRequest, LeaderResponse> {
  const stream = new TestStream<LeaderRequest, LeaderResponse>((call, out) => node.service.observe(call, out));
  stream.request({ name });
  stream.halfClose();
  return stream;
}

function seen(stream: TestStream<LeaderRequest, LeaderResponse>): string[] {
  return stream.take().map(({ kv }) => `${kv!.key} ${kv!.value}`);
}

async function contenders(node: TestNode): Promise<string[]> {
  const { kvs } = await node.range('chair/', { rangeEnd: prefixEnd('chair/') });
  return kvs.map(({ key, value }) => `${key} ${value}`);
}

/** A node with leases 1 … count. */
async function nodeWithLeases(count: number): Promise<TestNode> {
  const node = await TestNode.open();
  for (let id = 1; id <= count; id++) await node.grant(1000, BigInt(id));
  return node;
}

test('the first contender leads; the next one follows when it resigns', async (t) => {
  const node = await nodeWithLeases(2);
  const anna = campaign(node, 1n, 'anna');
  await node.clock.settle();
  const bert = campaign(node, 2n, 'bert');
  await node.clock.settle();
  t.deepEqual(anna.answer!.leader, { name, key: Buffer.from('chair/1'), rev: 2, lease: 1n });
  t.is(anna.answer!.header!.revision, 2);
  t.is(bert.state, 'waiting');
  t.is(await leaderValue(node), 'anna');
  await resign(node, anna.answer!.leader);
  await node.clock.settle();
  // The header is from when the contender joined the queue.
  t.is(bert.answer!.header!.revision, 3);
  t.is(await leaderValue(node), 'bert');
});

test('a leader that campaigns again keeps its place, and proclaims a new value', async (t) => {
  const node = await nodeWithLeases(1);
  const first = campaign(node, 1n, 'one');
  await node.clock.settle();
  const same = campaign(node, 1n, 'one');
  await node.clock.settle();
  t.is(node.revision, 2);
  const other = campaign(node, 1n, 'two');
  await node.clock.settle();
  t.deepEqual(same.answer!.leader, first.answer!.leader);
  t.deepEqual(other.answer!.leader, first.answer!.leader);
  t.is(other.answer!.header!.revision, 2);
  t.is(node.revision, 3);
  t.is(await leaderValue(node), 'two');
});

test('a cancelled campaign leaves the queue', async (t) => {
  const node = await nodeWithLeases(2);
  campaign(node, 1n, 'anna');
  await node.clock.settle();
  const bert = campaign(node, 2n, 'bert');
  await node.clock.settle();
  bert.cancel();
  await node.clock.settle();
  t.is(bert.state, apiError('requestCancelled').message);
  t.deepEqual(await contenders(node), ['chair/1 anna']);
  t.is(node.node.watches.watcherCount, 0);
});

test('a contender whose lease ends while it waits never becomes the leader', async (t) => {
  const node = await nodeWithLeases(2);
  campaign(node, 1n, 'anna');
  await node.clock.settle();
  const bert = campaign(node, 2n, 'bert');
  await node.clock.settle();
  await node.revoke(2n);
  await node.clock.settle();
  t.deepEqual(bert.error, new ApiError(Status.UNKNOWN, 'election: session is expired'));
});

test('only the leader of that election can proclaim and resign', async (t) => {
  const node = await nodeWithLeases(1);
  const won = campaign(node, 1n, 'a');
  await node.clock.settle();
  const leader = won.answer!.leader!;
  await proclaim(node, leader, 'b');
  t.is(await leaderValue(node), 'b');
  const stale = { ...leader, rev: leader.rev + 10 };
  t.deepEqual(await t.throwsAsync(proclaim(node, stale, 'c')), new ApiError(Status.UNKNOWN, 'election: not leader'));
  const { revision } = node;
  t.is((await resign(node, stale)).header!.revision, revision);
  t.is(await leaderValue(node), 'b');
  await resign(node, leader);
  t.deepEqual(await contenders(node), []);
});

test('a proclamation without a lease gets one, which is revoked if the proclamation is refused', async (t) => {
  const node = await nodeWithLeases(1);
  const leases = async (): Promise<number> =>
    (await node.answer(() => node.service.leaseLeases({}, testCall))).leases.length;
  const won = campaign(node, 1n, 'a');
  await node.clock.settle();
  const leader = { ...won.answer!.leader!, lease: 0n };
  await t.throwsAsync(proclaim(node, { ...leader, rev: leader.rev + 10 }, 'b'), { message: 'election: not leader' });
  t.is(await leases(), 1);
  await proclaim(node, leader, 'b');
  t.is(await leaderValue(node), 'b');
  t.is(await leases(), 2);
});

test('missing fields are refused with etcd’s messages', async (t) => {
  const node = await TestNode.open();
  const missing = new ApiError(Status.UNKNOWN, '"leader" field must be provided');
  t.deepEqual(await t.throwsAsync(proclaim(node, undefined, 'x')), missing);
  t.deepEqual(await t.throwsAsync(resign(node, undefined)), missing);
  t.deepEqual(await t.throwsAsync(leaderValue(node)), new ApiError(Status.UNKNOWN, 'election: no leader'));
  const unknownLease = campaign(node, 5n, 'x');
  await node.clock.settle();
  t.deepEqual(unknownLease.error, new ApiError(Status.UNKNOWN, 'etcdserver: requested lease not found'));
});

test('observers see each leader and each proclamation, in order', async (t) => {
  const node = await nodeWithLeases(2);
  const early = observe(node);
  await node.clock.settle();
  t.deepEqual(seen(early), []);
  const anna = campaign(node, 1n, 'anna');
  await node.clock.settle();
  t.is(early.received[0]!.header!.revision, 2);
  t.deepEqual(seen(early), ['chair/1 anna']);
  campaign(node, 2n, 'bert');
  await node.clock.settle();
  const late = observe(node);
  await node.clock.settle();
  await proclaim(node, anna.answer!.leader, 'anna two');
  await resign(node, anna.answer!.leader);
  await node.clock.settle();
  t.deepEqual(seen(early), ['chair/1 anna two', 'chair/2 bert']);
  t.deepEqual(seen(late), ['chair/1 anna', 'chair/1 anna two', 'chair/2 bert']);
  early.cancel();
  late.cancel();
  t.is(node.node.watches.watcherCount, 0);
});

test('an observer waits through a time without a leader', async (t) => {
  const node = await nodeWithLeases(2);
  const anna = campaign(node, 1n, 'anna');
  await node.clock.settle();
  const stream = observe(node);
  await node.clock.settle();
  await resign(node, anna.answer!.leader);
  await node.put('chair', 'not a contender');
  await node.clock.settle();
  campaign(node, 2n, 'bert');
  await node.clock.settle();
  t.deepEqual(seen(stream), ['chair/1 anna', 'chair/2 bert']);
});

test('a slow observer gets the newest of what it missed', async (t) => {
  const node = await nodeWithLeases(1);
  const won = campaign(node, 1n, 'v0');
  await node.clock.settle();
  const stream = observe(node);
  stream.room = 1;
  await node.clock.settle();
  for (let i = 1; i <= 5; i++) await proclaim(node, won.answer!.leader, `v${i}`);
  await node.clock.settle();
  t.deepEqual(seen(stream), ['chair/1 v0']);
  stream.makeRoom();
  t.deepEqual(seen(stream), ['chair/1 v5']);
});

test('observers are notified when the node stops', async (t) => {
  const node = await TestNode.open();
  const stream = observe(node);
  await node.clock.settle();
  await node.stop();
  t.deepEqual(stream.error, apiError('stopped'));
});
