// Reads what a cluster knows about sites: the other datacenters, the policies, and its own name.

import { isDenied } from '../../common/client/is-denied.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { RoutingTable } from '../../registry/catalog/routing-table.ts';
import { defaultDatacenter } from '../../registry/model/datacenter-record.ts';
import { defaultPrefix, nodesPrefix } from '../../registry/model/key-kinds.ts';
import { type Node, parseNodeValue } from '../../registry/model/node.ts';
import { routingPrefix } from '../../registry/model/routing-keys.ts';
import { orExit } from '../exit-error.ts';
import { readRows, type UnreadableInstance } from '../reads/registry-read.ts';
import type { Session } from '../session.ts';

/** Enough to find an agent among nodes without one. */
const nodesMax = 20;

export interface Routing {
  readonly table: RoutingTable;
  readonly unreadable: readonly UnreadableInstance[];
}

export async function readRouting(session: Session): Promise<Routing> {
  const table = new RoutingTable(defaultPrefix);
  const unreadable = (await readRows(session, routingPrefix())).rows.flatMap((row) => {
    const reading = table.put(row);
    return reading.kind === 'problem' ? [{ key: row.key.toString(), problem: reading.problem }] : [];
  });
  return { table, unreadable };
}

/** For commands that also work for a user who may read only services. */
export function readRoutingIfAllowed(session: Session): Promise<Routing> {
  return readRouting(session).catch((error: Error) => {
    if (!isDenied(error.cause)) throw error;
    return { table: new RoutingTable(defaultPrefix), unreadable: [] };
  });
}

/** A node of the cluster that has an agent, which says what the datacenter is called. */
export async function anyAgent(session: Session): Promise<Node | undefined> {
  const prefix = nodesPrefix();
  const request = RangeRequest.create({ ...prefixRange(prefix), limit: nodesMax });
  const { kvs } = await orExit(session.client.range(request, session.call()));
  return kvs
    .map(({ key, value }) => parseNodeValue(value, key.toString().slice(prefix.length)))
    .flatMap((parsed) => ('node' in parsed ? [parsed.node] : []))
    .find(({ external }) => external === undefined);
}

/** Undefined if the cluster has no agent. */
export async function ownDatacenter(session: Session): Promise<string | undefined> {
  const node = await anyAgent(session);
  return node && (node.datacenter ?? defaultDatacenter);
}

/** The same for output, where any name will do that no other datacenter has. */
export async function ownDatacenterText(session: Session, { datacenters }: RoutingTable): Promise<string> {
  return (await ownDatacenter(session)) ?? (datacenters.has(defaultDatacenter) ? 'this datacenter' : defaultDatacenter);
}
