// The record of this process's lease, in the form of its other records.

import { productVersion } from '../../common/version.ts';
import { type HolderHost, type LeaseRecord, leaseRecordKey, leaseRecords } from '../records/leases/lease-record.ts';
import type { DesiredRecord } from './desired-record.ts';

export interface LeaseHolder {
  readonly node: string;
  /** `agent` or `run`. */
  readonly name: string;
  /** Its instances are dropped as soon as the lease expires. */
  readonly dropExpired: boolean;
  /** The result changes with the address of the host. */
  readonly place?: () => HolderHost;
}

export interface OwnLeaseFacts extends Pick<LeaseRecord, 'ttlSeconds' | 'since' | 'isComplete'> {
  readonly leaseId: bigint;
}

export function ownLeaseRecord(
  { node, name, dropExpired, place }: LeaseHolder,
  { leaseId, ...lease }: OwnLeaseFacts,
): readonly [string, DesiredRecord] {
  const value = leaseRecords.format({
    node,
    holder: name,
    ...lease,
    dropExpired,
    ...place?.(),
    release: productVersion,
  });
  return [leaseRecordKey(node, leaseId), { value, essence: value }];
}
