// Reports of a fleet give way when the member does not keep up with them, and its other calls share entries and rounds.

import test from 'ava';
import { inBackground } from '../../../common/wire/api/background-call.ts';
import { PutRequest, RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { fleetGapMs } from '../../../server/service/fleet-calls.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';

test('reports are refused while those of an earlier tick are unanswered, and other writes are not', async (t) => {
  const node = await TestNode.open();
  await Promise.all(Array.from({ length: 200 }, () => node.grant(600)));
  const put = async (key: string, metadata = inBackground) => {
    try {
      await node.service.put(PutRequest.create({ key: Buffer.from(key) }), { ...testCall, metadata });
      return 'written';
    } catch (error) {
      return (error as Error).message;
    }
  };
  node.disk.held = true;
  const calls = [put('a'), put('b')];
  await node.clock.runFor(300);
  calls.push(put('c'));
  await node.clock.runFor(300);
  calls.push(put('d', new Map()));
  node.disk.held = false;
  while (node.disk.step());
  const outcomes = await node.answer(() => Promise.all(calls));
  t.deepEqual(outcomes, ['written', 'written', 'etcdserver: too many requests', 'written']);
  t.is(await node.get('c'), undefined);
  t.is(await node.answer(() => put('c')), 'written');
});

async function nodeWithLeases(count: number): Promise<TestNode> {
  const node = await TestNode.open();
  await Promise.all(Array.from({ length: count }, () => node.grant(600)));
  await node.clock.runFor(fleetGapMs);
  return node;
}

/** Puts a key every 5 ms, and returns how many of the puts each log entry has. */
async function putsPerEntry(node: TestNode, keys: readonly string[]): Promise<number[]> {
  const counts = new Map<number, number>();
  const count = (index = node.node.raft.log.appliedIndex) => counts.set(index, (counts.get(index) ?? 0) + 1);
  for (const key of keys) {
    void Promise.resolve(node.service.put(PutRequest.create({ key: Buffer.from(key) }), testCall)).then(() => count());
    await node.clock.runFor(5);
  }
  await node.clock.runFor(fleetGapMs);
  return [...counts.values()];
}

test('in a fleet, changes of instances that follow each other share a log entry, and no other write waits', async (t) => {
  const changes = ['a', 'b', 'c', 'd'].map((host) => `/rollcall/services/web/${host}~1`);
  const fleet = await nodeWithLeases(200);
  t.deepEqual(await putsPerEntry(fleet, changes), [1, 3]);
  t.deepEqual(await putsPerEntry(fleet, ['/app/a', '/rollcall-kv/data/a', '/app/b']), [1, 1, 1]);
  t.deepEqual(await putsPerEntry(fleet, [...changes.slice(0, 2), '/app/a', ...changes.slice(2)]), [1, 2, 2]);
  t.deepEqual(await putsPerEntry(await nodeWithLeases(199), changes), [1, 1, 1, 1]);
});

test('in a fleet, reads of the registry by hosts that follow each other begin together, and no other read waits', async (t) => {
  const node = await nodeWithLeases(200);
  const answered: string[] = [];
  const read = async (certificateName: string, key: string) => {
    await node.service.range(RangeRequest.create({ key: Buffer.from(key) }), { ...testCall, certificateName });
    answered.push(`${certificateName} ${key}`);
  };
  for (const host of ['a', 'b', 'c']) void read(`rollcall-agent-${host}`, '/rollcall/nodes/x');
  void read('rollcall-agent-a', '/rollcall-kv/data/x');
  void read('root', '/rollcall/nodes/x');

  await node.clock.runFor(fleetGapMs - 1);
  t.deepEqual(answered, [
    'rollcall-agent-a /rollcall/nodes/x',
    'rollcall-agent-a /rollcall-kv/data/x',
    'root /rollcall/nodes/x',
  ]);
  await node.clock.runFor(1);
  t.is(answered.length, 5);
});
