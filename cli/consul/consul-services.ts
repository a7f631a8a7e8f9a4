// Reads what Consul's catalog has of its own: without the copies that a bridge has exported, and without
// the service under which Consul lists its servers.

import * as v from 'valibot';
import type { ConsulApi } from '../../common/consul/consul-api.ts';
import * as field from '../../common/records/fields.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { expected } from '../../common/runtime/json-in.ts';
import { agentCheck } from '../../registry/records/instances/consul-details.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { isExported, serversService } from '../../registry/records/sync/consul-bridge.ts';

const meta = field.omittable(field.dictionary(v.string()));

// The rows have further fields, which a registration takes as they are.
export const nodeRowSchema = field.extensible({
  ID: v.string(),
  Node: v.string(),
  Address: field.string,
  TaggedAddresses: meta,
  Meta: meta,
  Locality: field.omittable(v.unknown()),
});
export type NodeRow = field.Value<typeof nodeRowSchema>;

export const serviceRowSchema = field.extensible({
  ID: v.string(),
  Service: field.string,
  /** Empty if it is that of the node. */
  Address: field.string,
  Port: field.number,
  Meta: meta,
});
export type ServiceRow = field.Value<typeof serviceRowSchema>;

export const checkRowSchema = field.extensible({
  Node: v.string(),
  CheckID: field.string,
  Status: field.string,
  Output: field.string,
  /** Empty for a check of the node. */
  ServiceID: field.string,
});
export type CheckRow = field.Value<typeof checkRowSchema>;

export interface ConsulNode {
  readonly node: NodeRow;
  readonly hasAgent: boolean;
  readonly services: ServiceRow[];
  readonly checks: CheckRow[];
}

/** Where clients of Consul find the instance. */
export function placeInConsul({ node }: Pick<ConsulNode, 'node'>, { Address, Port, Service }: ServiceRow): string {
  return `${Service} ${Address || node.Address} ${Port}`;
}

/** `isFiltered`: Consul says that it has left something out. */
export async function readConsulNodes(consul: ConsulApi): Promise<{ nodes: ConsulNode[]; isFiltered: boolean }> {
  let isFiltered = false;
  const read = async <T>(schema: field.Field<T>, path: string): Promise<T> => {
    const answer = await consul.request({ path: `${path}?consistent` });
    isFiltered ||= answer.isFiltered;
    return expected(schema, answer.value, `that of ${path}`);
  };
  const nodes = new Map<string, Omit<ConsulNode, 'hasAgent'>>();
  const entryOf = (node: NodeRow): Omit<ConsulNode, 'hasAgent'> => {
    const name = node.Node.toLowerCase();
    if (!nodes.has(name)) nodes.set(name, { node, services: [], checks: [] });
    return nodes.get(name)!;
  };
  for (const node of await read(v.array(nodeRowSchema), 'catalog/nodes')) if (!isExported(node.Meta)) entryOf(node);
  // Consul lists each spelling of a name, and ignores case when it is asked for one.
  const names = Object.keys(await read(field.dictionary(v.unknown()), 'catalog/services'));
  for (const [folded, name] of new Map(names.map((each) => [each.toLowerCase(), each]))) {
    if (folded === serversService) continue;
    const rows = await read(
      v.array(v.object({ Node: nodeRowSchema, Service: serviceRowSchema })),
      `health/service/${encodeURIComponent(name)}`,
    ).catch((error: unknown) => {
      throw new Error(`its service ${quoted(name)}: ${messageOf(error)}`, { cause: error });
    });
    for (const { Node, Service } of rows) if (!isExported(Service.Meta)) entryOf(Node).services.push(Service);
  }
  for (const check of await read(v.array(checkRowSchema), 'health/state/any')) {
    const { checks, services } = nodes.get(check.Node.toLowerCase()) ?? {};
    if (check.ServiceID === '' || services?.some(({ ID }) => ID === check.ServiceID)) checks?.push(check);
  }
  const hasAgent = (checks: readonly CheckRow[]): boolean => checks.some(({ CheckID }) => CheckID === agentCheck);
  return { nodes: Array.from(nodes.values(), (each) => ({ ...each, hasAgent: hasAgent(each.checks) })), isFiltered };
}

/** The answer of `catalog/node`, which is null for an unknown node. */
export const catalogNodeSchema = v.nullish(
  v.object({
    Node: v.object({ Address: field.string }),
    Services: field.omittable(field.dictionary(serviceRowSchema)),
  }),
);
