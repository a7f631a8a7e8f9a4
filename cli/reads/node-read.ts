// Reads the nodes of the registry, with those that disappeared in the last day.

import { nodeDrainRecords } from '../../registry/records/drains/drained-instances.ts';
import { type LeaseRecord, leaseRecords } from '../../registry/records/leases/lease-record.ts';
import { failedNodeRecords, type Node, nodeRecords } from '../../registry/records/nodes/node.ts';
import { type ReaderRecord, readerRecords } from '../../registry/records/reports/reader-record.ts';
import { listIfAllowed, storeOf } from '../cluster-call.ts';
import { ifAllowed } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { type ListedNode, type NodeFacts, nodeRows } from './node-rows.ts';
import { readSyncs } from './sync-read.ts';

/** The records of nodes that can be read. */
export function recordedNodes(session: Session): Promise<readonly Node[]> {
  return nodeRecords.values(storeOf(session));
}

export function recordedLeases(session: Session): Promise<readonly LeaseRecord[]> {
  return leaseRecords.values(storeOf(session));
}

/** `instances` and `counted` have all services. `entries`: the journal of the last day. */
export async function readNodes(
  session: Session,
  facts: Pick<NodeFacts, 'counted' | 'entries' | 'instances' | 'isHidden'>,
): Promise<ListedNode[]> {
  const nodes = await recordedNodes(session);
  const leases = await recordedLeases(session);
  const failed = (await listIfAllowed(session, failedNodeRecords)).map(({ record }) => record);
  const drained = new Set((await listIfAllowed(session, nodeDrainRecords)).map(({ name }) => name));
  const syncing = new Set((await readSyncs(session, leases)).flatMap(({ leader, node }) => (leader ? node : [])));
  return nodeRows({ ...facts, nodes, leases, failed, drained, syncing, nowMs: session.clock.wallMs() });
}

/** The records of DNS responders and proxies; none if this user may not read them. */
export async function recordedReaders(session: Session): Promise<readonly ReaderRecord[]> {
  return (await ifAllowed(readerRecords.values(storeOf(session)))) ?? [];
}
