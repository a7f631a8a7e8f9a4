// Reads the syncs that have instances in the registry, and what they report.

import { syncsPrefix } from '../../registry/records/key-kinds.ts';
import type { LeaseRecord } from '../../registry/records/leases/lease-record.ts';
import { identityKey, parseIdentity } from '../../registry/records/sync/consul-bridge.ts';
import * as records from '../../registry/records/sync/sync-records.ts';
import { askCluster } from '../cluster-call.ts';
import type { Session } from '../session.ts';
import { readRowsIfAllowed } from './registry-read.ts';

export interface ListedSync {
  readonly node: string;
  /** The name of the copy that is elected; undefined if none runs. */
  readonly leader: string | undefined;
  readonly status: records.SyncStatus | undefined;
  /** How long the instances still stay; only without a leader. */
  readonly leftSeconds: number | undefined;
}

export async function readSyncs(session: Session, leases: readonly LeaseRecord[]): Promise<readonly ListedSync[]> {
  const nodes = new Set(leases.filter(({ holder }) => holder === records.syncHolder).map(({ node }) => node));
  const stored = await readRowsIfAllowed(session, syncsPrefix);
  // The exports of a bridge outlast its lease.
  for (const { key, value } of stored) {
    const [node = ''] = key.toString().slice(syncsPrefix.length).split('/');
    if (key.toString() === identityKey(node) && !parseIdentity(value)?.isRetired) nodes.add(node);
  }
  const rows = new Map(stored.map((row) => [row.key.toString(), row]));
  const secondsOf = async (id: bigint): Promise<number> => (await askCluster(session, 'leaseTimeToLive', { id })).ttl;
  const syncs: ListedSync[] = [];
  for (const node of nodes) {
    const [leader, status] = [rows.get(records.syncLeaderKey(node)), rows.get(records.syncStatusKey(node))];
    syncs.push({
      node,
      leader: leader && (/"name":"([^"\\]+)"/.exec(leader.value.toString())?.[1] ?? 'one copy'),
      status: records.parseSyncStatus(status?.value),
      leftSeconds: leader === undefined && status !== undefined ? await secondsOf(status.lease) : undefined,
    });
  }
  return syncs;
}
