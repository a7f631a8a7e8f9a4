// Removes the records of a failed host before their time is over, for the command and for Consul's
// API. The last values of its node and instances belong to one lease; the declarations say what else
// outlives a host. A host that is not failed yet can be marked instead.

import { eachKey, type ReadPage } from '../common/client/pages.ts';
import { objectIn } from '../common/runtime/json-in.ts';
import type { Call } from '../common/wire/api/call.ts';
import { grantDiscoveryLease } from '../common/wire/api/discovery-lease.ts';
import { isApiError, unless } from '../common/wire/api/errors.ts';
import {
  LeaseGrantRequest,
  LeaseRevokeRequest,
  RangeRequest,
  TxnRequest,
} from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { hasLease, hasValue, isAbsent, onlyIf, putWith, remove } from '../common/wire/api/txn.ts';
import { goneForMs } from './journal/explanation.ts';
import { endSessionsOf, moveSessionsOf } from './kv/node-sessions.ts';
import { batchesSince, journalRecords } from './records/journal/journal-batch.ts';
import type { JournalEntry } from './records/journal/journal-entry.ts';
import { nodeKey } from './records/layouts/key-layout.ts';
import { leaseRecords } from './records/leases/lease-record.ts';
import { failedNodeRecords, forgottenNodeRecords } from './records/nodes/node.ts';
import { ownKeys, recordKinds } from './records/record-kinds.ts';

/** Of one node; within etcd's limit for the operations of a transaction. */
const leasesMax = 60;
const pageKeys = 200;

/** Resolves with the prefixes of the records that stay, because this user may not delete them. */
export async function forgetNode(service: Service, node: string, call: () => Call): Promise<readonly string[]> {
  const id = (await failedNodeRecords.getRaw({ service, call }, node))?.lease;
  if (id !== undefined)
    await unless(['leaseNotFound'], () => service.leaseRevoke(LeaseRevokeRequest.create({ id }), call()));
  // Commands also show what only the journal remembers.
  await unless(['noSpace'], async () => {
    const lease = (await grantDiscoveryLease(service, LeaseGrantRequest.create({ ttl: goneForMs / 1000 }), call())).id;
    await forgottenNodeRecords.put({ service, call }, node, '', lease);
  });
  // Without the right to Consul's KV, the sweep ends them.
  await unless(['permissionDenied'], () => endSessionsOf({ service, call }, node));
  const kept: string[] = [];
  // The record of a joined host goes together with its user (join/end-access.ts).
  for (const kind of recordKinds.filter(({ lifetime, writers }) => lifetime.withHost && writers.includes('agent'))) {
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

/**
 * Says of a host that is still listed that it is gone for good. When its leases expire, its instances are not
 * held, and it does not count as failed. A host that runs undoes this at its next audit. Resolves with false if
 * it has no lease any more.
 */
export async function markAsLeft(service: Service, node: string, call: () => Call): Promise<boolean> {
  const leases = await leaseRecords.list({ service, call }, { below: `${node}~`, limit: leasesMax });
  const success = leases.map(({ key, lease, value }) => {
    const marked = Buffer.from(JSON.stringify({ ...objectIn(value), dropExpired: true, hasLeft: true }));
    return onlyIf([hasLease(key, lease), hasValue(key, value)], putWith({ key, value: marked, ignoreLease: true }));
  });
  const { responses } = await service.txn(TxnRequest.create({ success }), call());
  const isMarked = responses.some(({ responseTxn }) => responseTxn?.succeeded);
  if (isMarked) await unless(['permissionDenied', 'noSpace'], () => moveSessionsOf({ service, call }, node, true));
  return isMarked;
}

/** Whether the journal knows this host, and nobody has removed it since. */
export async function wasMember(
  service: Service,
  node: string,
  { call, wallMs }: { readonly call: () => Call; readonly wallMs: number },
): Promise<boolean> {
  const forgotten = await forgottenNodeRecords.get({ service, call }, node);
  const isLater = (entry: JournalEntry): boolean =>
    entry.node === node && entry.revision > (forgotten?.modRevision ?? 0);
  let isKnown = false;
  const pages: ReadPage = (request) => service.range(request, call());
  await eachKey(pages, { ...batchesSince(wallMs - goneForMs), limit: pageKeys }, ({ value }) => {
    isKnown ||= value.includes(node) && journalRecords.parse(value).entries.some(isLater);
  });
  return isKnown;
}
