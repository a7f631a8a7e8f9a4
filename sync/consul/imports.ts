// Turns Consul's rows into our instances and nodes. Pure. Whatever changes in Consul while nothing
// happens, such as the output of a passing check, is left out, so that an idle bridge writes nothing.

import {
  checksMax,
  type InstanceCheck,
  nameCharsMax,
  serviceNames,
} from '../../registry/records/instances/instance.ts';
import { parseNamedPorts } from '../../registry/records/instances/named-ports.ts';
import { isMaintenance } from '../../registry/records/instances/verdict.ts';
import { segmentProblem } from '../../registry/records/layouts/key-layout.ts';
import { formatNode, parseNodeValue } from '../../registry/records/nodes/node.ts';
import { isExported } from '../../registry/records/sync/consul-bridge.ts';
import type { SourceInstance } from '../source.ts';
import { type ConsulCheck, type ConsulEntry, type ConsulNode, healthOf, statusOf } from './consul-rows.ts';

const outputCharsMax = 200;
const weightMax = 65_535;

export function importedInstance(entry: ConsulEntry): SourceInstance {
  const { Node: node, Service: service } = entry;
  const { Passing = 1, Warning = 1 } = service.Weights ?? {};
  const ports = service.Ports?.map(({ Name, Port, Default }) => ({ name: Name, port: Port, isDefault: Default }));
  const port = service.Port || ports?.find(({ isDefault }) => isDefault)?.port || 0;
  const tagged = Object.entries(service.TaggedAddresses ?? {}).map(
    ([name, { Address, Port }]) => [name, { address: Address, port: Port }] as const,
  );
  return {
    ...serviceNames(service.Service),
    id: service.ID,
    sourceNode: node.Node,
    address: service.Address || node.Address,
    port,
    protocol: 'tcp',
    tags: service.Tags ?? [],
    meta: service.Meta ?? {},
    weight: Math.min(Passing, weightMax),
    priority: 1,
    status: healthOf(entry),
    checks: importedChecks(entry.Checks),
    warningWeight: Math.min(Warning, weightMax),
    servesWarning: true,
    ...(service.Address ? {} : { onHostAddress: true }),
    ...(tagged.length === 0 ? {} : { taggedAddresses: Object.fromEntries(tagged) }),
    ...parseNamedPorts({ port, ports }),
  };
}

/** The records of Consul's own nodes, by name. One that readers would refuse is left out. */
export function importedNodes(nodes: Iterable<ConsulNode>, checks: Iterable<ConsulCheck>): ReadonlyMap<string, string> {
  const checksOf = Map.groupBy(checks, (check) => check.Node);
  const records = new Map<string, string>();
  for (const { Address, ID = '', Meta, Node: name, TaggedAddresses } of nodes) {
    if (isExported(Meta) || segmentProblem('node', name) !== undefined) continue;
    const external = { id: ID, ...(TaggedAddresses ? { taggedAddresses: TaggedAddresses } : {}) };
    const own = importedChecks(checksOf.get(name) ?? []);
    const value = formatNode({ name, address: Address, meta: Meta ?? {}, checks: own, external });
    if ('node' in parseNodeValue(value, name)) records.set(name, value);
  }
  return records;
}

/** If there are too many, those that fail stay. */
function importedChecks(checks: readonly ConsulCheck[]): readonly InstanceCheck[] {
  const rank = (check: ConsulCheck): string => `${statusOf(check) === 'passing' ? 1 : 0}${check.CheckID}`;
  return checks
    .toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1))
    .slice(0, checksMax)
    .map(importedCheck);
}

function importedCheck(check: ConsulCheck): InstanceCheck {
  const { CheckID: id, Name, Notes = '', Output = '', ServiceID, Type } = check;
  const status = statusOf(check);
  const output = status === 'passing' ? '' : isMaintenance({ id }) ? Notes : Output;
  return {
    id: id.slice(0, nameCharsMax),
    status,
    output: output.slice(0, outputCharsMax),
    ...(Name ? { name: Name.slice(0, nameCharsMax) } : {}),
    ...(Type ? { type: Type } : {}),
    ...(ServiceID === '' ? { ofNode: true } : {}),
  };
}
