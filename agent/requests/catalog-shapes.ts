// Builds the entries of Consul's catalog and health endpoints from the shared catalog. The indexes
// of an entry are the store revisions of its key.

import { isIP } from 'node:net';
import { compareText } from '../../common/runtime/compare-text.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { InstanceEntry, Revisions } from '../../registry/catalog/selection.ts';
import type { CheckStatus, Instance, InstanceCheck } from '../../registry/records/instances/instance.ts';
import { givenAddressOf } from '../../registry/records/instances/instance-value.ts';
import { type Node, shownNodeOf } from '../../registry/records/nodes/node.ts';
import { maintenanceType, worstStatus } from '../checks/check-status.ts';
import { consulLocality, consulPorts, taggedAddresses } from './consul-shapes.ts';
import { nodeId } from './node-id.ts';

type Fields = Record<string, unknown>;

/** A node that has a record, instances, or both. */
export interface CatalogNode extends Node, Revisions {
  /** Its agent went silent. */
  readonly isFailed?: true;
}

interface CheckedService {
  /** Empty for a check of a node. */
  readonly ServiceID: string;
  readonly ServiceName: string;
  readonly ServiceTags: readonly string[];
}

export interface CatalogCheck extends CheckedService, Fields {
  readonly Node: string;
  readonly CheckID: string;
  readonly Status: CheckStatus;
}

/** An instance with the revisions of its key. */
export type InstanceRow = Pick<InstanceEntry, 'instance' | keyof Revisions>;

/** A held instance is returned, so its node does not count as failed for it. */
export function nodeOf(catalog: Catalog, { instance, createRevision, modRevision }: InstanceEntry): CatalogNode {
  const { address, sourceNode } = instance;
  const node = sourceNode ?? instance.node;
  const record = node === '' ? undefined : (catalog.node(node) ?? catalog.failed.node(node));
  const name = shownNodeOf(instance);
  // Nearly always. A copy for each instance would take longer than the rest of an answer.
  if (record?.name === name) return record;
  return { address, meta: {}, createRevision, modRevision, ...record, name };
}

export function nodeEntry(node: CatalogNode, datacenter: string): Fields {
  const { name, address, meta, external, lanAddress: lan = address, wanAddress: wan = lan } = node;
  const own = {
    lan,
    [isIP(lan) === 6 ? 'lan_ipv6' : 'lan_ipv4']: lan,
    wan,
    [isIP(wan) === 6 ? 'wan_ipv6' : 'wan_ipv4']: wan,
  };
  return {
    ID: external === undefined ? (node.id ?? nodeId(name)) : external.id,
    Node: name,
    Address: givenAddressOf(node),
    Datacenter: datacenter,
    TaggedAddresses: external === undefined ? own : (external.taggedAddresses ?? null),
    // As in Consul, an agent's node has an object in any case.
    Meta: external === undefined ? meta : orNull(meta),
    Locality: consulLocality(node),
    ...indexes(node),
  };
}

/** An element of `catalog/service`. */
export function catalogServiceEntry(member: InstanceEntry, node: CatalogNode, datacenter: string): Fields {
  const { instance } = member;
  const { ID, Node, Address, Datacenter, TaggedAddresses, Meta } = nodeEntry(node, datacenter);
  const own = place(instance, node);
  return {
    ID,
    Node,
    Address,
    Datacenter,
    TaggedAddresses,
    NodeMeta: Meta,
    ServiceID: instance.id,
    ServiceName: instance.service,
    ServiceAddress: own.Address,
    ServiceTaggedAddresses: own.TaggedAddresses,
    ServiceTags: instance.tags,
    ServiceMeta: instance.meta,
    ServicePort: instance.port,
    ServicePorts: consulPorts(instance),
    ServiceWeights: weights(instance),
    ServiceEnableTagOverride: instance.enableTagOverride ?? false,
    ServiceLocality: consulLocality(instance),
    ...indexes(member),
  };
}

/** The service in `health/service` and `catalog/node`. */
export function serviceEntry(member: InstanceRow, node: CatalogNode): Fields {
  const { instance } = member;
  return {
    ID: instance.id,
    Service: instance.service,
    Tags: instance.tags,
    ...place(instance, node),
    Meta: orNull(instance.meta),
    Port: instance.port || undefined,
    Ports: consulPorts(instance),
    Weights: weights(instance),
    EnableTagOverride: instance.enableTagOverride ?? false,
    Locality: consulLocality(instance),
    ...indexes(member),
  };
}

function orNull(meta: Instance['meta']): Instance['meta'] | null {
  return Object.keys(meta).length === 0 ? null : meta;
}

/**
 * As in Consul, a service that came without an address has none here, and clients use that of its
 * node. But where two hosts have one name, the node's address may be that of the other.
 */
function place(instance: Instance, node: CatalogNode): { readonly Address: string; readonly TaggedAddresses: unknown } {
  const isNodes = instance.onHostAddress === true && instance.address === node.address;
  const address = isNodes ? '' : givenAddressOf(instance);
  // Only an agent adds the address of the service to those with a name.
  const { lanPlace = instance } = instance;
  const isOwn = node.external === undefined && !isNodes && (instance.onHostAddress !== true || lanPlace === instance);
  const tagged = taggedAddresses({ ...instance, port: lanPlace.port, address: isOwn ? lanPlace.address : '' });
  return { Address: address, TaggedAddresses: tagged };
}

/** The checks of the instance itself. */
export function serviceChecks(member: InstanceRow, node: CatalogNode): readonly CatalogCheck[] {
  const { id, service, tags, status, checks } = member.instance;
  const own = { ServiceID: id, ServiceName: service, ServiceTags: tags };
  const entry = (check: InstanceCheck): CatalogCheck => checkEntry(node, member, check, own);
  const entries = checks.filter(({ ofNode }) => ofNode !== true).map(entry);
  if (status === 'draining') {
    const maintenance = { id: `_service_maintenance:${id}`, name: 'Service Maintenance Mode' };
    entries.push(entry({ ...maintenance, status: 'critical', output: 'draining' }));
  } else if (status !== worstStatus(checks.map((check) => check.status))) {
    // Registered with a status but without a check that explains it.
    entries.push(entry({ id: `service:${id}`, name: 'Registered status', status, output: '' }));
  }
  return entries.sort((a, b) => compareText(a.CheckID, b.CheckID));
}

/**
 * The checks of a node. Unless it is external, `serfHealth` says whether its agent keeps its lease
 * alive. `checks` may come from the node's record or from that of an instance.
 */
export function nodeChecks(node: CatalogNode, checks: readonly InstanceCheck[] = []): readonly CatalogCheck[] {
  const none = { ServiceID: '', ServiceName: '', ServiceTags: [] };
  const health = node.isFailed
    ? ({ status: 'critical', output: 'Agent not live or unreachable' } as const)
    : ({ status: 'passing', output: 'Agent alive and reachable' } as const);
  const alive: InstanceCheck = { id: 'serfHealth', name: 'Serf Health Status', ...health };
  return [...(node.external === undefined ? [alive] : []), ...checks]
    .map((check) => checkEntry(node, node, check, none))
    .sort((a, b) => compareText(a.CheckID, b.CheckID));
}

function checkEntry(
  node: CatalogNode,
  revisions: Revisions,
  check: InstanceCheck,
  service: CheckedService,
): CatalogCheck {
  const isMaintenance = check.type === maintenanceType;
  // Written out, because spreading takes longer than the rest, for each check of the registry.
  return {
    Node: node.name,
    CheckID: check.id,
    Name: check.name ?? check.id,
    Status: check.status,
    Notes: isMaintenance ? check.output : (check.notes ?? ''),
    Output: isMaintenance ? '' : check.output,
    ServiceID: service.ServiceID,
    ServiceName: service.ServiceName,
    ServiceTags: service.ServiceTags,
    Type: check.type ?? '',
    Interval: check.interval ?? '',
    Timeout: check.timeout ?? '',
    Definition: check.definition ?? {},
    CreateIndex: revisions.createRevision,
    ModifyIndex: revisions.modRevision,
  };
}

function indexes({ createRevision, modRevision }: Revisions): Fields {
  return { CreateIndex: createRevision, ModifyIndex: modRevision };
}

function weights({ weight, warningWeight = 1 }: Instance): Fields {
  return { Passing: weight, Warning: warningWeight };
}
