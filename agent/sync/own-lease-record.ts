// The record of this process's lease, in the form of its other records.

import { formatLeaseRecord, type LeaseRecord, leaseRecordKey } from '../../registry/model/lease-record.ts';
import type { DesiredRecord } from './desired-records.ts';

export interface LeaseHolder {
  readonly node: string;
  /** `agent` or `run`. */
  readonly name: string;
  /** Its instances are dropped as soon as the lease expires. */
  readonly dropExpired: boolean;
}

export function ownLeaseRecord(
  { node, name, dropExpired }: LeaseHolder,
  { leaseId, ...lease }: { readonly leaseId: bigint } & Pick<LeaseRecord, 'ttlSeconds' | 'since'>,
): readonly [string, DesiredRecord] {
  const value = formatLeaseRecord({ node, holder: name, ...lease, dropExpired });
  return [leaseRecordKey(node, leaseId), { value, essence: value }];
}
