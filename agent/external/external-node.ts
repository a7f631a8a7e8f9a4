// A node that was registered through Consul's catalog API, with its services and checks, and what a
// registration or deregistration changes in it. Pure: the node before and after; external-nodes.ts
// writes the difference. No agent looks after these entries, so they have no lease: they stay until
// somebody deregisters them, as Consul's users expect.

import { formatInstance, type Instance, type InstanceCheck } from '../../registry/records/instances/instance.ts';
import { inheritedLocality, locality } from '../../registry/records/instances/locality.ts';
import { instanceSlot } from '../../registry/records/layouts/instance-slot.ts';
import { instanceKey, nodeKey } from '../../registry/records/layouts/key-layout.ts';
import { formatNode, type Node } from '../../registry/records/nodes/node.ts';
import { wanOf } from '../../registry/records/routing/remote-reading.ts';
import { worstStatus } from '../checks/check-status.ts';
import { checkedHttpPorts } from '../checks/http-ports.ts';
import { ConsulFields } from '../definitions/consul-fields.ts';
import { nodeCheck } from '../kv/session.ts';
import { tagsMark } from '../state/catalog-tags.ts';

export interface ExternalNode {
  /** Undefined if it is not registered, although instances may name it. */
  readonly node: Node | undefined;
  /** By id. */
  readonly instances: ReadonlyMap<string, Instance>;
  /** Instances whose lease has expired, and which the keeper holds. */
  readonly held: readonly Instance[];
  /** For a failed host: the node as it was when its lease expired. */
  readonly failed?: ExternalNode | undefined;
  /** The instances of an agent, with the tags that this change has given them. */
  readonly retagged?: readonly Instance[];
}

export interface ExternalRegistration {
  readonly name: string;
  /** Undefined if nothing is known about the node but its name. */
  readonly node: Node | undefined;
  /** A node that is registered already stays as it is. */
  readonly keepsNode: boolean;
  /** Its address is empty if it has that of the node; status, slot and checks do not count. */
  readonly service: Instance | undefined;
  readonly checks: readonly { readonly serviceId: string; readonly check: InstanceCheck }[];
}

/** Which part of a node to remove; all of it if both are undefined. */
export interface ExternalRemoval {
  readonly name: string;
  readonly serviceId: string | undefined;
  readonly checkId: string | undefined;
}

export function hasAgent({ node }: ExternalNode): boolean {
  return node !== undefined && node.external === undefined;
}

export function changesNode({ after, before }: Record<'before' | 'after', ExternalNode>): boolean {
  return (before.node && formatNode(before.node)) !== (after.node && formatNode(after.node));
}

export type RegistrationResult =
  /** `ignored`: the fields of the request that have no effect on a node with an agent. */
  | { readonly after: ExternalNode; readonly ignored: readonly string[] }
  /** `isOfAgent`: only the agent of the node can make this change. */
  | { readonly problem: string; readonly isOfAgent?: true };

/** Returns a problem if the registration refers to something that does not exist. */
export function withRegistration(
  before: ExternalNode,
  change: ExternalRegistration,
  wallMs: number,
): RegistrationResult {
  if (hasAgent(before)) return withTags(before, change);
  if (change.service && before.failed?.instances.get(change.service.id)?.enableTagOverride) {
    const result = withTags(before.failed, change, true);
    return 'problem' in result ? result : { ...result, after: { ...before, retagged: result.after.retagged! } };
  }
  const node = (change.keepsNode ? before.node : undefined) ?? change.node;
  if (node === undefined) return withTagsOfAbsent(before, change);
  const instances = new Map(before.instances);
  let nodeChecks = before.node?.checks ?? [];
  const { service } = change;
  if (service !== undefined) {
    const { checks = [], since, status = service.status } = instances.get(service.id) ?? {};
    instances.set(service.id, { ...service, checks, status, ...(since === undefined ? {} : { since }) });
  }
  for (const { serviceId, check } of change.checks) {
    const instance = instances.get(serviceId);
    if (serviceId === '') nodeChecks = withCheck(nodeChecks, check, wallMs);
    else if (instance === undefined) {
      return { problem: `Check.ServiceID: node ${node.name} has no service ${JSON.stringify(serviceId)}` };
    } else instances.set(serviceId, { ...instance, checks: withCheck(instance.checks, check, wallMs) });
  }
  return { after: { ...before, ...settled({ ...node, checks: nodeChecks }, instances, wallMs) }, ignored: [] };
}

/**
 * The one change that an agent accepts from others: the tags of a service with `EnableTagOverride`. If its host
 * `hasFailed`, the last record does not show whether they have been changed since.
 */
function withTags(
  before: ExternalNode,
  { checks, keepsNode, node, service }: ExternalRegistration,
  hasFailed = false,
): RegistrationResult {
  const own = service && before.instances.get(service.id);
  const refusal = `Node: ${before.node?.name} has an agent, which registers its services`;
  if (service === undefined || own === undefined) return { problem: refusal, isOfAgent: true };
  if (!own.enableTagOverride)
    return { problem: `${refusal}; this one has no EnableTagOverride there`, isOfAgent: true };
  const isSame =
    service.service === own.service &&
    [0, own.port].includes(service.port) &&
    ['', own.address].includes(service.address);
  if (!isSame) return { problem: `${refusal}; the catalog can change only the tags of this one`, isOfAgent: true };
  const differs = (given: object, present: Readonly<Record<string, unknown>> = {}): boolean =>
    Object.entries(given).some(([name, value]) => JSON.stringify(value) !== JSON.stringify(present[name]));
  const ignored = Object.entries({
    Address: !keepsNode && node?.address !== before.node?.address,
    NodeMeta: !keepsNode && differs(node?.meta ?? {}, before.node?.meta),
    'Service.Meta': differs(service.meta, own.meta),
    'Service.TaggedAddresses': differs(service.taggedAddresses ?? {}, own.taggedAddresses),
    'Service.Ports': service.ports !== undefined && numbersOf(service) !== numbersOf(own),
    'Service.Weights': service.weight !== 1 && service.weight !== own.weight,
    Checks: checks.length > 0,
  }).flatMap(([field, isIgnored]) => (isIgnored ? field : []));
  if (tagsMark(service.tags) === tagsMark(own.tags) && !hasFailed) return { after: before, ignored };
  const tagged = { ...own, tags: service.tags, replacedTags: own.replacedTags ?? tagsMark(own.tags) };
  const retagged = [...(before.retagged ?? []).filter(({ id }) => id !== own.id), tagged];
  return { after: { ...before, instances: new Map(before.instances).set(own.id, tagged), retagged }, ignored };
}

/** A host that has stopped in order leaves no record, and a failover script must still be able to demote its instance. */
function withTagsOfAbsent(before: ExternalNode, change: ExternalRegistration): RegistrationResult {
  const { checks, keepsNode, name, service } = change;
  if (!keepsNode || checks.length > 0 || service === undefined || (service.port !== 0 && !service.enableTagOverride))
    return { problem: `Node: there is no node ${JSON.stringify(name)}` };
  const tagged = { ...service, node: name, slot: instanceSlot({ ...service, node: name }) };
  const retagged = [...(before.retagged ?? []).filter(({ id }) => id !== service.id), tagged];
  return { after: { ...before, retagged }, ignored: [] };
}

/** The named ports without their protocols, which Consul's format does not have. */
function numbersOf({ ports = [] }: Instance): string {
  return JSON.stringify(ports.map(({ isDefault, name, port }) => [name, port, isDefault]));
}

/** The keys that have what a removal names, that of the node first. */
export function removedKeys({ node, instances }: ExternalNode, { checkId, serviceId }: ExternalRemoval): string[] {
  const isWhole = serviceId === undefined && checkId === undefined;
  const hasCheck = (checks: readonly InstanceCheck[] = []): boolean =>
    serviceId === undefined && checks.some(({ id }) => id === checkId);
  const ofNode = isWhole || hasCheck(node?.checks) || (serviceId === undefined && checkId === nodeCheck);
  const named = [...instances.values()].filter(({ checks, id }) => isWhole || id === serviceId || hasCheck(checks));
  return [
    ...(node !== undefined && ofNode ? [nodeKey(node.name)] : []),
    ...named.map(({ service, slot }) => instanceKey(service, slot)),
  ];
}

/** For a node that an agent registered, checks cannot be removed: they end with its lease. */
export function withoutRemoved(before: ExternalNode, removal: ExternalRemoval, wallMs: number): ExternalNode {
  const { checkId, serviceId } = removal;
  const { node } = before;
  const instances = new Map(before.instances);
  // As in Consul, a service with a check is the whole service.
  if (serviceId !== undefined) {
    instances.delete(serviceId);
    return { node, instances, held: before.held.filter(({ id }) => id !== serviceId) };
  }
  if (checkId === undefined) return { node: undefined, instances: new Map(), held: [] };
  if (node?.external === undefined) return before;
  const others = (checks: readonly InstanceCheck[] = []) => checks.filter(({ id }) => id !== checkId);
  for (const [id, instance] of instances) instances.set(id, { ...instance, checks: others(instance.checks) });
  return { ...before, ...settled({ ...node, checks: others(node.checks) }, instances, wallMs) };
}

/** Keys and values of the node and its instances. */
export function externalRecords({ node, instances }: ExternalNode): ReadonlyMap<string, string> {
  const records = [...instances.values()].map((each) => [instanceKey(each.service, each.slot), formatInstance(each)]);
  if (node !== undefined) records.push([nodeKey(node.name), formatNode(node)]);
  return new Map(records as [string, string][]);
}

function withCheck(checks: readonly InstanceCheck[], check: InstanceCheck, wallMs: number): readonly InstanceCheck[] {
  const before = checks.find(({ id }) => id === check.id);
  const since = before?.status === check.status ? before.since : wallMs;
  const dated = { ...check, ...(since === undefined ? {} : { since }) };
  return before === undefined ? [...checks, dated] : checks.map((each) => (each === before ? dated : each));
}

/** Gives each instance what it has from its node: address, zone and checks. */
function settled(node: Node, instances: ReadonlyMap<string, Instance>, wallMs: number): Omit<ExternalNode, 'held'> {
  const ofNode = (node.checks ?? []).map((check) => ({ ...check, ofNode: true as const }));
  const after = [...instances.values()].map((instance): Instance => {
    const address = instance.onHostAddress ? node.address : instance.address;
    const checks = [...instance.checks.filter((check) => !check.ofNode), ...ofNode];
    const status = worstStatus(checks.map((check) => check.status));
    const since = instance.status === status && instance.since !== undefined ? instance.since : wallMs;
    const slot = instanceSlot({ ...instance, node: node.name, address });
    const { wanAddress: _, httpPorts: __, ...own } = instance;
    const probes = instance.checks.map((check) =>
      check.ofNode ? undefined : new ConsulFields(check.definition).get('HTTP'),
    );
    const ofChecks = checkedHttpPorts({ ...own, address, urls: probes.filter((url) => typeof url === 'string') });
    const place = inheritedLocality(instance, { ...locality(node), wanAddress: wanOf(node.external?.taggedAddresses) });
    return { ...own, ...place, ...ofChecks, node: node.name, address, slot, checks, status, since };
  });
  return { node, instances: new Map(after.map((instance) => [instance.id, instance])) };
}
