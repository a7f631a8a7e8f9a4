// Removes the records of a failed host before their time is over, for the command and for Consul's
// API. The last values of its node and instances belong to one lease; key-kinds.ts says what else
// outlives a host.

import type { Call } from '../common/wire/api/call.ts';
import { isApiError, unless } from '../common/wire/api/errors.ts';
import {
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { isAbsent, remove } from '../common/wire/api/txn.ts';
import { goneForMs } from './journal/explanation.ts';
import { failedNodesPrefix, forgottenNodesPrefix, keyKinds, ownKeys } from './model/key-kinds.ts';
import { nodeKey } from './model/key-layout.ts';

/** Resolves with the prefixes of the records that stay, because this user may not delete them. */
export async function forgetNode(service: Service, node: string, call: () => Call): Promise<readonly string[]> {
  const { kvs } = await service.range(RangeRequest.create({ key: Buffer.from(failedNodesPrefix() + node) }), call());
  const id = kvs[0]?.lease;
  try {
    if (id !== undefined) await service.leaseRevoke(LeaseRevokeRequest.create({ id }), call());
  } catch (error) {
    if (!isApiError(error, 'leaseNotFound')) throw error;
  }
  // Commands also show what only the journal remembers.
  await unless(['noSpace'], async () => {
    const lease = (await service.leaseGrant(LeaseGrantRequest.create({ ttl: goneForMs / 1000 }), call())).id;
    await service.put(PutRequest.create({ key: Buffer.from(forgottenNodesPrefix() + node), lease }), call());
  });
  const kept: string[] = [];
  // The record of a joined host goes together with its user (join/end-access.ts).
  for (const kind of keyKinds.filter(({ lifetime, writers }) => lifetime === 'node' && writers.includes('agent'))) {
    const request = TxnRequest.create({ compare: [isAbsent(nodeKey(node))], success: [remove(ownKeys(kind, node))] });
    try {
      await service.txn(request, call());
    } catch (error) {
      if (!isApiError(error, 'permissionDenied')) throw error;
      const { count } = await service.range(RangeRequest.create({ ...ownKeys(kind, node), countOnly: true }), call());
      if (count > 0) kept.push(kind.prefix);
    }
  }
  return kept;
}
