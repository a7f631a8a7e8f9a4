// Reads the syncs that have instances in the registry, and what they report.

import type { LeaseRecord } from '../../registry/records/leases/lease-record.ts';
import { identityRecords } from '../../registry/records/sync/consul-bridge.ts';
import {
  type SyncStatus,
  syncHolder,
  syncLeaderRecords,
  syncRecords,
  syncStatusRecords,
} from '../../registry/records/sync/sync-records.ts';
import { askCluster } from '../cluster-call.ts';
import type { Session } from '../session.ts';
import { readRowsIfAllowed } from './registry-read.ts';

export interface ListedSync {
  readonly node: string;
  /** The name of the copy that is elected; undefined if none runs. */
  readonly leader: string | undefined;
  readonly status: SyncStatus | undefined;
  /** How long the instances still stay; only without a leader. */
  readonly leftSeconds: number | undefined;
}

export async function readSyncs(session: Session, leases: readonly LeaseRecord[]): Promise<readonly ListedSync[]> {
  const nodes = new Set(leases.filter(({ holder }) => holder === syncHolder).map(({ node }) => node));
  const stored = await readRowsIfAllowed(session, syncRecords.prefix);
  // The exports of a bridge outlast its lease.
  for (const { key, value } of stored) {
    const [node = ''] = syncRecords.nameOf(key).split('/');
    if (key.toString() === identityRecords.key(node) && !identityRecords.parse(value)?.isRetired) nodes.add(node);
  }
  const rows = new Map(stored.map((row) => [row.key.toString(), row]));
  const secondsOf = async (id: bigint): Promise<number> => (await askCluster(session, 'leaseTimeToLive', { id })).ttl;
  const syncs: ListedSync[] = [];
  for (const node of nodes) {
    const [leader, status] = [rows.get(syncLeaderRecords.key(node)), rows.get(syncStatusRecords.key(node))];
    syncs.push({
      node,
      leader: leader && (syncLeaderRecords.parse(leader.value).name || 'one copy'),
      status: syncStatusRecords.parse(status?.value),
      leftSeconds: leader === undefined && status !== undefined ? await secondsOf(status.lease) : undefined,
    });
  }
  return syncs;
}
