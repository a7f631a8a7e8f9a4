// The space quota on a whole node: what is rejected, what frees space, and what a restart
// preserves.

import test, { type ExecutionContext } from 'ava';
import {
  AlarmRequest,
  AlarmRequestAlarmAction,
  AlarmType,
  DefragmentRequest,
  DefragmentResponse,
  DowngradeRequest,
  DowngradeRequestDowngradeAction,
  MemberAddRequest,
  MemberRemoveRequest,
  PutRequest,
  RequestOp,
  StatusRequest,
} from '../../../common/wire/api/generated/messages.ts';
import { fixedRowsBytes } from '../../../server/cluster/store-sizes.ts';
import { revisionRange } from '../../../server/storage/keys.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';

const noSpace = { message: 'etcdserver: mvcc: database space exceeded' };
const quotaBytes = 10_000;
const kilobyte = 'v'.repeat(1_000);

/** A node that was written to until it rejected writes. */
async function fullNode(t: ExecutionContext): Promise<{ node: TestNode; puts: number }> {
  const node = await TestNode.open({ quotaBytes });
  let puts = 0;
  const fill = async (): Promise<void> => {
    for (; puts < 100; puts++) await node.put('a', kilobyte);
  };
  await t.throwsAsync(fill(), noSpace);
  await node.clock.settle();
  return { node, puts };
}

async function alarms(node: TestNode): Promise<bigint[]> {
  const request = AlarmRequest.create({ action: AlarmRequestAlarmAction.GET });
  return (await node.answer(() => node.service.alarm(request, testCall))).alarms.map(({ memberId }) => memberId);
}

const status = (node: TestNode) => node.answer(() => node.service.status(StatusRequest.create(), testCall));

test('the write that would exceed the quota is refused, and so is everything after it that takes space', async (t) => {
  const { node, puts } = await fullNode(t);
  t.is(puts, 9);
  t.deepEqual(await alarms(node), [node.node.identity.memberId]);
  t.deepEqual((await status(node)).errors, [`memberID:${node.node.identity.memberId} alarm:NOSPACE `]);
  const requestPut = PutRequest.create({ key: Buffer.from('b'), value: Buffer.from('1') });
  await t.throwsAsync(node.put('b', '1'), noSpace);
  await t.throwsAsync(node.txn({ failure: [RequestOp.create({ requestPut })] }), noSpace);
  await t.throwsAsync(node.grant(10), noSpace);
});

test('a full node deletes, revokes, reads and compacts, and takes writes again by itself', async (t) => {
  const node = await TestNode.open({ quotaBytes });
  await node.grant(60, 7n);
  await node.put('leased', kilobyte, { lease: 7n });
  await t.throwsAsync(async () => {
    for (;;) await node.put('a', kilobyte);
  }, noSpace);
  t.is((await node.revoke(7n)).header!.revision, node.revision);
  t.is((await node.deleteRange('a')).deleted, 1);
  await node.compact(node.revision);
  await node.clock.runFor(1_100);
  t.deepEqual(await alarms(node), []);
  await node.put('a', kilobyte);
});

test('simultaneous writes do not exceed the quota together', async (t) => {
  const node = await TestNode.open({ quotaBytes });
  const puts = Array.from({ length: 50 }, (_, i) => node.put(`k${i}`, kilobyte).catch((error: Error) => error.message));
  const refused = (await Promise.all(puts)).filter((answer) => answer === noSpace.message);
  t.is(refused.length, 41);
  t.true(node.node.quota.usedBytes <= quotaBytes);
});

test('a restart keeps the alarm, and one with a larger quota clears it', async (t) => {
  const { node } = await fullNode(t);
  node.crash();
  await node.reopen();
  t.deepEqual(await alarms(node), [node.node.identity.memberId]);
  await node.clock.runFor(3_000);
  await t.throwsAsync(node.put('b', '1'), noSpace);
  await node.stop();
  const larger = await TestNode.open({ quotaBytes: 100_000, disk: node.disk.afterKill(), store: node.store });
  await larger.clock.runFor(1_100);
  t.deepEqual(await alarms(larger), []);
  await larger.put('b', '1');
});

test('sizes in the status: in use is what the quota counts, and falls with a compaction', async (t) => {
  const { node } = await fullNode(t);
  const before = await status(node);
  t.is(before.dbSizeQuota, quotaBytes);
  t.is(before.dbSizeInUse, node.node.quota.usedBytes + fixedRowsBytes);
  t.true(before.dbSize >= before.dbSizeInUse);
  await node.compact(node.revision, true);
  const after = await status(node);
  t.is(after.dbSizeInUse, node.node.quota.usedBytes + fixedRowsBytes);
  t.true(node.node.quota.usedBytes < 1_200);
  t.true(after.dbSize >= after.dbSizeInUse && after.dbSize < before.dbSize);
});

test('the size of an empty store is not zero', async (t) => {
  const { dbSize, dbSizeInUse } = await status(await TestNode.open());
  t.true(dbSizeInUse > 0 && dbSize >= dbSizeInUse);
});

test('a defragmentation does not delay writes, and simultaneous calls share it', async (t) => {
  const node = await TestNode.open();
  await node.put('a', '1');
  node.gates.hold('reclaim');
  const defragment = () => node.answer(() => node.service.defragment(DefragmentRequest.create(), testCall));
  const both = Promise.all([defragment(), defragment()]);
  await node.clock.settle();
  await node.put('a', '2');
  t.is(await node.get('a'), '2');
  t.is(node.gates.waiting('reclaim'), 1);
  node.gates.open('reclaim');
  t.deepEqual(await both, [DefragmentResponse.create(), DefragmentResponse.create()]);
});

for (const end of ['crash', 'kill'] as const) {
  test(`a ${end} during a defragmentation: no entry is applied twice, none is skipped (etcd-io/etcd#14685)`, async (t) => {
    const node = await TestNode.open({ budgets: { releaseBytes: 100 } });
    for (let i = 0; i < 20; i++) await node.put('a', String(i));
    node.gates.hold('reclaim');
    void node.service.defragment(DefragmentRequest.create(), testCall);
    await node.clock.settle();
    t.is(node.gates.waiting('reclaim'), 1);
    await node.put('a', 'last');
    const { revision } = node;
    node[end]();
    await node.reopen();
    t.is(node.revision, revision);
    const { value, version } = (await node.range('a')).kvs[0]!;
    t.deepEqual([value.toString(), version], ['last', 21]);
  });
}

test('a physical compaction is answered once its rows are deleted from the disk', async (t) => {
  const node = await TestNode.open();
  for (const value of ['1', '2', '3']) await node.put('a', value);
  node.gates.hold('flush');
  let answered = false;
  const compaction = node.compact(4, true).then(() => {
    answered = true;
  });
  await node.clock.settle();
  t.is(node.gates.waiting('flush'), 1);
  t.false(answered);
  node.gates.open('flush');
  await compaction;
  node.crash();
  let rows = 0;
  for await (const some of node.store.scan(revisionRange())) rows += some.length;
  t.is(rows, 1);
});

test('a downgrade is not possible, and the error says what to do instead', async (t) => {
  const node = await TestNode.open();
  const { VALIDATE, ENABLE, CANCEL } = DowngradeRequestDowngradeAction;
  const asked = (action: number, version = '') =>
    node
      .answer(() => node.service.downgrade(DowngradeRequest.create({ action, version }), testCall))
      .then(
        () => 'done',
        (error: Error) => error.message,
      );
  t.is(await asked(VALIDATE, 'three'), 'etcdserver: wrong downgrade target version format');
  for (const version of ['3.4', '3.6.0', '3.7', '2.5']) {
    t.is(await asked(VALIDATE, version), 'etcdserver: invalid downgrade target version');
  }
  for (const action of [VALIDATE, ENABLE]) t.regex(await asked(action, '3.5.0'), /^rollcall: .* restore a snapshot/);
  t.is(await asked(CANCEL), 'done');
  t.deepEqual((await status(node)).downgradeInfo, { enabled: false, targetVersion: '' });
});

test('the alarms of a removed member are cleared', async (t) => {
  const node = await TestNode.open();
  const { ACTIVATE } = AlarmRequestAlarmAction;
  const add = MemberAddRequest.create({ peerUrls: ['http://localhost:3380'], isLearner: true });
  const { member } = await node.answer(() => node.service.memberAdd(add, testCall));
  const raise = AlarmRequest.create({ action: ACTIVATE, alarm: AlarmType.NOSPACE, memberId: member!.id });
  await node.answer(() => node.service.alarm(raise, testCall));
  t.deepEqual(await alarms(node), [member!.id]);
  await node.answer(() => node.service.memberRemove(MemberRemoveRequest.create({ id: member!.id }), testCall));
  t.deepEqual(await alarms(node), []);
  await node.put('a', '1');
});
