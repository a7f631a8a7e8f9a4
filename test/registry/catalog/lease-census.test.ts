import test from 'ava';
import { KeyValue } from '../../../common/wire/api/generated/messages.ts';
import { SilentInstances } from '../../../registry/catalog/silent-instances.ts';
import { leaseCountRecord, progressRecord } from '../../../registry/records/keeper/keeper-keys.ts';
import { leaseRecords } from '../../../registry/records/leases/lease-record.ts';

test('a snapshot is in doubt if it lacks a lease that the keeper has counted, whatever leases are newer', (t) => {
  const row = (key: string, value: string, createRevision = 1) =>
    KeyValue.create({ key: Buffer.from(key), value: Buffer.from(value), createRevision });
  // At revision 10, the keeper has counted two leases.
  const isInDoubt = (created: number[]) => {
    const silent = new SilentInstances('/rollcall/');
    const leases = created.map((revision) => row(`${leaseRecords.prefix}host-${revision}~1`, '', revision));
    silent.contents([...leases, row(progressRecord.key(), '10'), row(leaseCountRecord.key(), '10 2')], new Set(), 20);
    return silent.hasUnseenExpiries;
  };
  t.deepEqual([[3, 4], [3, 4, 15], [3], [3, 15]].map(isInDoubt), [false, false, true, true]);
});
