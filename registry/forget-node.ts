// Removes the records of a failed host before their time is over, for the command and for Consul's
// API. They all belong to one lease.

import type { Call } from '../common/wire/api/call.ts';
import { isApiError } from '../common/wire/api/errors.ts';
import {
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
} from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { goneForMs } from './journal/explanation.ts';
import { failedNodesPrefix, forgottenNodesPrefix } from './model/failed-records.ts';

export async function forgetNode(service: Service, node: string, call: () => Call): Promise<void> {
  const { kvs } = await service.range(RangeRequest.create({ key: Buffer.from(failedNodesPrefix() + node) }), call());
  const id = kvs[0]?.lease;
  try {
    if (id !== undefined) await service.leaseRevoke(LeaseRevokeRequest.create({ id }), call());
  } catch (error) {
    if (!isApiError(error, 'leaseNotFound')) throw error;
  }
  // Commands also show what only the journal remembers.
  const lease = (await service.leaseGrant(LeaseGrantRequest.create({ ttl: goneForMs / 1000 }), call())).id;
  await service.put(PutRequest.create({ key: Buffer.from(forgottenNodesPrefix() + node), lease }), call());
}
