// Reads what Consul's catalog has of its own: without the copies that a bridge has exported, and without
// the service under which Consul lists its servers.

import type { ConsulApi } from '../../common/consul/consul-api.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { agentCheck } from '../../registry/records/instances/consul-details.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { isExported, serversService } from '../../registry/records/sync/consul-bridge.ts';

type Meta = Readonly<Record<string, string>> | null;

// The rows have further fields, which a registration takes as they are.
export interface NodeRow {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly TaggedAddresses: Meta;
  readonly Meta: Meta;
  readonly Locality?: unknown;
}

export interface ServiceRow {
  readonly ID: string;
  readonly Service: string;
  /** Empty if it is that of the node. */
  readonly Address: string;
  readonly Port: number;
  readonly Meta: Meta;
}

export interface CheckRow {
  readonly Node: string;
  readonly CheckID: string;
  readonly Status: string;
  readonly Output: string;
  /** Empty for a check of the node. */
  readonly ServiceID: string;
}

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
  const read = async <T>(path: string): Promise<T> => {
    const answer = await consul.request({ path: `${path}?consistent` });
    isFiltered ||= answer.isFiltered;
    return answer.value as T;
  };
  const nodes = new Map<string, Omit<ConsulNode, 'hasAgent'>>();
  const entryOf = (node: NodeRow): Omit<ConsulNode, 'hasAgent'> => {
    const name = node.Node.toLowerCase();
    if (!nodes.has(name)) nodes.set(name, { node, services: [], checks: [] });
    return nodes.get(name)!;
  };
  for (const node of await read<NodeRow[]>('catalog/nodes')) if (!isExported(node.Meta)) entryOf(node);
  // Consul lists each spelling of a name, and ignores case when it is asked for one.
  const names = Object.keys(await read<object>('catalog/services'));
  for (const [folded, name] of new Map(names.map((each) => [each.toLowerCase(), each]))) {
    if (folded === serversService) continue;
    const rows = await read<{ Node: NodeRow; Service: ServiceRow }[]>(
      `health/service/${encodeURIComponent(name)}`,
    ).catch((error: unknown) => {
      throw new Error(`its service ${quoted(name)}: ${messageOf(error)}`, { cause: error });
    });
    for (const { Node, Service } of rows) if (!isExported(Service.Meta)) entryOf(Node).services.push(Service);
  }
  for (const check of await read<CheckRow[]>('health/state/any')) {
    const { checks, services } = nodes.get(check.Node.toLowerCase()) ?? {};
    if (check.ServiceID === '' || services?.some(({ ID }) => ID === check.ServiceID)) checks?.push(check);
  }
  const hasAgent = (checks: readonly CheckRow[]): boolean => checks.some(({ CheckID }) => CheckID === agentCheck);
  return { nodes: Array.from(nodes.values(), (each) => ({ ...each, hasAgent: hasAgent(each.checks) })), isFiltered };
}
