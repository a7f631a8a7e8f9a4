// Withdraws the callers of a host that has gone back to a release without intentions. Their records say
// that it filters its programs, so other machines would go on admitting all of them.

import type { JoinStore } from '../../access/join/join-store.ts';
import { eachKey, type ReadPage } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Logger } from '../../common/log.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { isUnchanged, remove } from '../../common/wire/api/txn.ts';
import { parseCallerRecord } from '../../registry/records/intentions/guard-records.ts';
import { precedesIntentions } from '../../registry/records/intentions/intention.ts';
import { guardCallersPrefix, leasesPrefix } from '../../registry/records/key-kinds.ts';
import { agentHolder, leaseRecordsOf, parseLeaseRecord } from '../../registry/records/leases/lease-record.ts';

export const staleCallersEveryMs = 2_000;

/** A caller that is a whole machine needs no filter, and stays. */
export async function withdrawStaleCallers({ call, service }: JoinStore, log: Logger): Promise<void> {
  const pages: ReadPage = (request) => service.range(request, call());
  const filtered: { key: string; node: string; revision: number }[] = [];
  await eachKey(pages, prefixRange(guardCallersPrefix), ({ key, modRevision, value }) => {
    if (parseCallerRecord(value).filters.length === 0) return;
    filtered.push({ key: String(key), node: String(key).split('/').at(-1)!, revision: modRevision });
  });
  if (filtered.length === 0) return;
  // After an upgrade, the lease of the last agent may still be there.
  const newest = new Map<string, { isOld: boolean; revision: number }>();
  await eachKey(pages, prefixRange(leasesPrefix()), ({ createRevision: revision, key, value }) => {
    const record = parseLeaseRecord(value);
    // Only the key proves which host has written it.
    if (record === undefined || !String(key).startsWith(leaseRecordsOf(record.node))) return;
    if (record.holder !== agentHolder || revision < (newest.get(record.node)?.revision ?? 0)) return;
    newest.set(record.node, { isOld: precedesIntentions(record.release), revision });
  });
  for (const { key, node, revision } of filtered) {
    const agent = newest.get(node);
    if (agent?.isOld !== true || agent.revision < revision) continue;
    await service.txn(TxnRequest.create({ compare: [isUnchanged(key, revision)], success: [remove(key)] }), call());
    log.warn('withdrew a caller, because its host runs a release without intentions', { key });
  }
}
