// A member whose stored data differs from the replicated data: this test modifies a row while the
// member is stopped.

import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import {
  AlarmRequest,
  AlarmRequestAlarmAction,
  AlarmType,
  PutRequest,
  RangeRequest,
  StatusRequest,
} from '../../common/wire/api/generated/messages.ts';
import { decodeRow, encodePutRow } from '../../server/mvcc/revision-row.ts';
import { DataDirectory } from '../../server/storage/data-directory.ts';
import { revisionRange } from '../../server/storage/keys.ts';
import { openRocksdbStore } from '../../server/storage/rocksdb-store.ts';
import { TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';

const call = () => outgoingCall({ timeoutMs: 10_000 });

/** Modifies the first value that the member has stored. */
async function falsify(directory: string): Promise<void> {
  const data = await DataDirectory.prepare(directory);
  const store = await data.openStore(openRocksdbStore);
  for await (const [row] of store.scan({ ...revisionRange(), limit: 1 })) {
    const kv = decodeRow(row!.value);
    const value = encodePutRow({ ...kv, value: Buffer.from('false') });
    await store.write([{ kind: 'put', key: row!.key, value }]);
  }
  await store.flush();
  await store.close();
}

test('a member with different data is detected and named, and the cluster refuses to serve until the alarm is disarmed', async (t) => {
  t.timeout(240_000);
  const flags = ['--corrupt-check-time=1s'];
  const cluster = await TestCluster.start(t, 3, flags);
  const client = cluster.client();
  const put = (key: string) =>
    client.put(PutRequest.create({ key: Buffer.from(key), value: Buffer.from('v') }), call());
  for (let i = 0; i < 20; i++) await put(`k${i}`);
  const wrong = cluster.members[1]!;
  const { header } = await cluster.client([wrong.endpoint]).status(StatusRequest.create(), call());
  await wrong.process!.end('SIGTERM');
  await falsify(wrong.directory);
  await cluster.startMember(wrong, flags);

  const get = AlarmRequest.create({ action: AlarmRequestAlarmAction.GET });
  let alarms: object[] = [];
  await eventually('the corruption alarm is raised', async () => {
    alarms = (await client.alarm(get, call())).alarms;
    return alarms.length > 0;
  });
  t.deepEqual(alarms, [{ memberId: header!.memberId, alarm: AlarmType.CORRUPT }]);
  const corrupt = { message: 'etcdserver: corrupt cluster' };
  await t.throwsAsync(async () => put('more'), corrupt);
  await t.throwsAsync(async () => client.range(RangeRequest.create({ key: Buffer.from('k1') }), call()), corrupt);

  // The operator removes the member and disarms the alarm.
  await wrong.process!.end('SIGTERM');
  await cluster.leaderOf(cluster.members.filter((member) => member !== wrong));
  const [memberId, alarm] = [header!.memberId, AlarmType.CORRUPT];
  const off = AlarmRequest.create({ action: AlarmRequestAlarmAction.DEACTIVATE, memberId, alarm });
  await client.alarm(off, call());
  await put('more');
  t.pass();
});
