// Withdraws the callers of a host that has gone back to a release without intentions. Their records say
// that it filters its programs, so other machines would go on admitting all of them.

import type { JoinStore } from '../../access/join/join-store.ts';
import type { Logger } from '../../common/log.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { isUnchanged, remove } from '../../common/wire/api/txn.ts';
import { callerRecords } from '../../registry/records/intentions/guard-records.ts';
import { precedesIntentions } from '../../registry/records/intentions/intention.ts';
import { agentHolder, leaseRecords } from '../../registry/records/leases/lease-record.ts';

export const staleCallersEveryMs = 2_000;

/** A caller that is a whole machine needs no filter, and stays. */
export async function withdrawStaleCallers(store: JoinStore, log: Logger): Promise<void> {
  const filtered = (await callerRecords.list(store)).filter(({ record }) => record.filters.length > 0);
  if (filtered.length === 0) return;
  // After an upgrade, the lease of the last agent may still be there.
  const newest = new Map<string, { isOld: boolean; revision: number }>();
  for (const { createRevision: revision, name, record } of await leaseRecords.list(store)) {
    // Only the key proves which host has written it.
    if (!name.startsWith(`${record.node}~`) || record.holder !== agentHolder) continue;
    if (revision < (newest.get(record.node)?.revision ?? 0)) continue;
    newest.set(record.node, { isOld: precedesIntentions(record.release), revision });
  }
  for (const { key, modRevision, name } of filtered) {
    const agent = newest.get(name.split('/').at(-1)!);
    if (agent?.isOld !== true || agent.revision < modRevision) continue;
    const request = TxnRequest.create({ compare: [isUnchanged(key, modRevision)], success: [remove(key)] });
    await store.service.txn(request, store.call());
    log.warn('withdrew a caller, because its host runs a release without intentions', { key: String(key) });
  }
}
