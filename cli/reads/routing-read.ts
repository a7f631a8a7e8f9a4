// Reads what a cluster knows about sites: the other datacenters, the policies, and its own name.

import { isDenied } from '../../common/client/is-denied.ts';
import { printableLine } from '../../common/printable-text.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { RoutingTable } from '../../registry/catalog/routing-table.ts';
import { defaultPrefix } from '../../registry/records/declaration.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import { defaultDatacenter } from '../../registry/records/names/dns-label.ts';
import { type Node, nodeRecords } from '../../registry/records/nodes/node.ts';
import { routingPrefix } from '../../registry/records/routing/routing-keys.ts';
import { type Aliases, aliasRecords, unaliased } from '../../registry/records/routing/service-alias.ts';
import { policyRecords } from '../../registry/records/routing/service-policy.ts';
import { rulesRecords } from '../../registry/records/routing/service-rules.ts';
import { storeOf } from '../cluster-call.ts';
import type { Session } from '../session.ts';
import { readRows, readRowsIfAllowed, type UnreadableInstance } from './registry-read.ts';

/** Enough to find an agent among nodes without one. */
const nodesMax = 20;

export const othersHidden = 'this user may not read other datacenters; the dashboard shows them';

export interface Routing {
  readonly table: RoutingTable;
  readonly unreadable: readonly UnreadableInstance[];
}

export async function readRouting(session: Session): Promise<Routing> {
  return routingOf((await readRows(session, routingPrefix())).rows);
}

/** For commands about policies and rules, which a viewer may read too. */
export async function readServiceRouting(session: Session): Promise<Routing> {
  return routingOf(await readRoutingRows(session, async (prefix) => (await readRows(session, prefix)).rows));
}

/** For commands that also work for a user who may read only services. `onPart`: the datacenters are hidden. */
export async function readRoutingIfAllowed(session: Session, onPart?: () => void): Promise<Routing> {
  return routingOf(await readRoutingRows(session, (prefix) => readRowsIfAllowed(session, prefix), { onPart }));
}

/** All rows. If the user may not read the secrets among them, `readPart` reads the policies and the rules. */
export async function readRoutingRows(
  session: Session,
  readPart: (prefix: string) => Promise<readonly KeyValue[]>,
  { onPart, revision }: { readonly onPart?: (() => void) | undefined; readonly revision?: number } = {},
): Promise<readonly KeyValue[]> {
  try {
    return (await readRows(session, routingPrefix(), revision)).rows;
  } catch (error) {
    if (!isDenied((error as Error).cause)) throw error;
    onPart?.();
    const kinds = [policyRecords, rulesRecords, intentionRecords, aliasRecords];
    return (await Promise.all(kinds.map(({ prefix }) => readPart(prefix)))).flat();
  }
}

/** None if the user may not read them. */
export async function readAliases(session: Session): Promise<Aliases> {
  return routingOf(await readRowsIfAllowed(session, aliasRecords.prefix)).table.aliases;
}

/** For commands about the settings of one name, which the clients of an alias do not get. */
export async function warnOfAlias(session: Session, name: string): Promise<void> {
  const service = unaliased(await readAliases(session), name);
  const text = `${name} is an alias of ${service}, so its clients get the settings of ${service}, and not these`;
  if (service !== name) session.out.complain(printableLine(`Warning: ${text}`));
}

/** The service that a name leads to. It says on stderr if that is another one. */
export async function followAlias(session: Session, name: string): Promise<string> {
  const service = unaliased(await readAliases(session), name);
  if (service !== name) session.out.complain(printableLine(`${name} is an alias of ${service}`));
  return service;
}

export function routingOf(rows: readonly KeyValue[]): Routing {
  const table = new RoutingTable(defaultPrefix);
  const unreadable = rows.flatMap((row) => {
    const reading = table.put(row);
    return reading.kind === 'problem' ? [{ key: row.key.toString(), problem: reading.problem }] : [];
  });
  return { table, unreadable };
}

/** A node of the cluster that has an agent, which says what the datacenter is called. */
export async function anyAgent(session: Session): Promise<Node | undefined> {
  return (await nodeRecords.values(storeOf(session), { limit: nodesMax })).find(
    ({ external }) => external === undefined,
  );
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
