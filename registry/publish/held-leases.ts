// Reads which leases the processes of a node hold, from the records of these leases.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { type LeaseRecord, leaseRecords, leaseRecordsOf } from '../records/leases/lease-record.ts';

const timeoutMs = 5_000;

export interface HeldLease {
  readonly leaseId: bigint;
  readonly record: LeaseRecord;
}

/** The oldest comes first. Several processes may have the same node name. */
export async function heldLeases(
  service: Service,
  { holder, node }: Pick<LeaseRecord, 'holder' | 'node'>,
): Promise<{ readonly clusterId: bigint; readonly leases: readonly HeldLease[] }> {
  const request = RangeRequest.create(prefixRange(leaseRecordsOf(node)));
  const { header, kvs } = await service.range(request, outgoingCall({ timeoutMs }));
  const leases = kvs
    .toSorted((a, b) => a.createRevision - b.createRevision)
    .flatMap(({ lease, value }) => {
      const record = leaseRecords.parse(value);
      return record?.holder === holder ? { leaseId: lease, record } : [];
    });
  return { clusterId: header?.clusterId ?? 0n, leases };
}
