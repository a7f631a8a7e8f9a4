// Writes and deletes the record of a lease (lease-record.ts) for processes that hold one. Neither
// call rejects: without the record, instances are merely dropped as soon as the lease expires.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { DeleteRangeRequest, PutRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { formatLeaseRecord, type LeaseRecord, leaseRecordKey } from './lease-record.ts';

const timeoutMs = 1_000;

export async function announceLease(service: Service, leaseId: bigint, record: LeaseRecord): Promise<void> {
  const key = Buffer.from(leaseRecordKey(record.node, leaseId));
  const value = Buffer.from(formatLeaseRecord(record));
  try {
    await service.put(PutRequest.create({ key, value, lease: leaseId }), outgoingCall({ timeoutMs }));
  } catch {
    // The registration that follows reports a cluster that is unavailable.
  }
}

/**
 * Must come before the lease is revoked: without its record, its instances count as deregistered
 * and not as silent.
 */
export async function sayGoodbye(service: Service, node: string, leaseId: bigint): Promise<void> {
  const key = Buffer.from(leaseRecordKey(node, leaseId));
  try {
    await service.deleteRange(DeleteRangeRequest.create({ key }), outgoingCall({ timeoutMs }));
  } catch {
    // The revocation that follows reports a cluster that is unavailable.
  }
}
