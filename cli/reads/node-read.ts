// Reads the nodes of the registry, with those that disappeared in the last day.

import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import type { JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import { drainedNodesPrefix, failedNodesPrefix, leasesPrefix, nodesPrefix } from '../../registry/records/key-kinds.ts';
import { type LeaseRecord, parseLeaseRecord } from '../../registry/records/leases/lease-record.ts';
import { type Node, parseNodeValue } from '../../registry/records/nodes/node.ts';
import type { Session } from '../session.ts';
import { type ListedNode, nodeRows } from './node-rows.ts';
import { readRows, readRowsIfAllowed } from './registry-read.ts';
import { readSyncs } from './sync-read.ts';

/** The records of nodes that can be read. */
export async function recordedNodes(session: Session): Promise<readonly Node[]> {
  return nodesIn((await readRows(session, nodesPrefix())).rows, nodesPrefix());
}

function nodesIn(rows: readonly KeyValue[], prefix: string): readonly Node[] {
  return rows.flatMap(({ key, value }) => {
    const parsed = parseNodeValue(value, key.toString().slice(prefix.length));
    return 'node' in parsed ? [parsed.node] : [];
  });
}

export async function recordedLeases(session: Session): Promise<readonly LeaseRecord[]> {
  return (await readRows(session, leasesPrefix())).rows.flatMap(({ value }) => parseLeaseRecord(value) ?? []);
}

/** `instances`: those of all services. `entries`: the journal of the last day. */
export async function readNodes(
  session: Session,
  { instances, entries }: { readonly instances: readonly Instance[]; readonly entries: readonly JournalEntry[] },
): Promise<ListedNode[]> {
  const nodes = await recordedNodes(session);
  const leases = await recordedLeases(session);
  const failed = nodesIn(await readRowsIfAllowed(session, failedNodesPrefix()), failedNodesPrefix());
  const marks = await readRowsIfAllowed(session, drainedNodesPrefix());
  const drained = new Set(marks.map(({ key }) => key.toString().slice(drainedNodesPrefix().length)));
  const syncing = new Set((await readSyncs(session, leases)).flatMap(({ leader, node }) => (leader ? node : [])));
  return nodeRows({ nodes, leases, instances, entries, failed, drained, syncing, nowMs: session.clock.wallMs() });
}
