// Decides what a copy of one external node of Consul writes. Pure.
//
// A record of Rollcall is replaced only while it is as the last copy has left it. Any other is newer, or
// was never Consul's. Nothing is deleted, because Consul may have been emptied after the switch.

import { checkStatuses, formatInstance, type Instance } from '../../registry/records/instances/instance.ts';
import { instanceKey, nodeKey } from '../../registry/records/layouts/key-layout.ts';
import { nameMark } from '../../registry/records/names/dns-label.ts';
import { formatNode, type Node } from '../../registry/records/nodes/node.ts';
import type { CopiedNode } from '../../registry/records/sync/consul-bridge.ts';
import { type ConsulNode, placeInConsul, type ServiceRow } from './consul-services.ts';

/** Consul keeps four times as much as a registration may have. */
const outputCharsMax = 1024;

/**
 * What `catalog/register` makes of this body, on a node without instances. The agent has that code,
 * and `bin/` passes it in.
 */
export type Register = (
  node: Node | undefined,
  body: unknown,
  wallMs: number,
) => { readonly node: Node; readonly instances: readonly Instance[] } | { readonly problem: string };

/** What Rollcall has under the name of the node. */
export interface OurNode {
  readonly node: Node | undefined;
  readonly instances: readonly Instance[];
  readonly copied: CopiedNode;
}

export interface InstanceChange {
  /** `node rds`, `orders-db/main on rds`. */
  readonly subject: string;
  readonly key: string;
  readonly value: string;
  readonly mark: string;
  /** The key of the record that it replaces. */
  readonly replaces: string | undefined;
}

export interface NodePlan {
  readonly changes: readonly InstanceChange[];
  /** Where the two sides differ, and stay so. */
  readonly kept: readonly string[];
  /** What a registration refuses. */
  readonly problems: readonly string[];
  /** The marks of the records that are still as a copy has left them. */
  readonly copied: readonly string[];
  /** See `CopiedNode`. */
  readonly taken: CopiedNode['taken'];
}

export function nodePlan(theirs: ConsulNode, ours: OurNode, register: Register, wallMs: number): NodePlan {
  const plan = {
    changes: [] as InstanceChange[],
    kept: [] as string[],
    problems: [] as string[],
    taken: new Map(ours.copied.taken),
  };
  const isCopy = (record: Node | Instance): boolean => ours.copied.marks.includes(recordOf(record).mark);
  const name = ours.node?.name ?? theirs.node.Node;
  const settle = (subject: string, wanted: Node | Instance, stored: Node | Instance | undefined, mayGo: boolean) => {
    const [next, before] = [recordOf(wanted), stored && recordOf(stored)];
    if (next.mark === before?.mark) return;
    if (before === undefined || mayGo) plan.changes.push({ ...next, subject, replaces: before?.key });
    else plan.kept.push(`${subject} differs from Consul's`);
  };
  const fresh = register(undefined, nodeBody(theirs, name), wallMs);
  if ('problem' in fresh) return { ...plan, problems: [`node ${name}: ${fresh.problem}`], copied: [] };
  // Instances have the address and the checks of their node, so it changes only together with all of them.
  const isReplaced = ours.node === undefined || [ours.node, ...ours.instances].every(isCopy);
  const node = isReplaced ? fresh.node : ours.node!;
  const isDeregistered = (service: ServiceRow): boolean =>
    plan.taken.get(service.ID) === placeInConsul(theirs, service);
  if (ours.node !== undefined || theirs.services.length === 0 || !theirs.services.every(isDeregistered))
    settle(`node ${name}`, fresh.node, ours.node, isReplaced);
  const rest = new Map(ours.instances.map((instance) => [instance.id, instance]));
  for (const service of theirs.services) {
    const subject = `${service.Service}/${service.ID} on ${name}`;
    const [stored, place] = [rest.get(service.ID), placeInConsul(theirs, service)];
    rest.delete(service.ID);
    // A new instance must not get the address of another machine that has the same name here.
    const isElsewhere = stored?.onHostAddress !== true && node.address !== fresh.node.address;
    const placed = isElsewhere ? { ...service, Address: service.Address || fresh.node.address } : service;
    const made = register(node, serviceBody(theirs, name, placed), wallMs);
    if ('problem' in made) plan.problems.push(`${subject}: ${made.problem}`);
    else if (stored === undefined && isDeregistered(service)) plan.kept.push(`${subject} was deregistered in Rollcall`);
    else settle(subject, stillServing(made.instances[0]!), stored, stored !== undefined && isCopy(stored));
    if (!('problem' in made)) plan.taken.set(service.ID, place);
  }
  for (const { id, service } of [...rest.values()].filter(isCopy))
    plan.kept.push(`${service}/${id} on ${name} is no longer in Consul`);
  const stored = [...(ours.node === undefined ? [] : [ours.node]), ...ours.instances];
  return { ...plan, copied: stored.filter(isCopy).map((record) => recordOf(record).mark) };
}

/** Consul's DNS and the bridge's copy return an instance with a warning, and ours would not. */
function stillServing(instance: Instance): Instance {
  return instance.status === 'warning' ? { ...instance, servesWarning: true } : instance;
}

/** The mark leaves out since when a status holds, which differs with every copy. */
function recordOf(record: Node | Instance): Pick<InstanceChange, 'key' | 'mark' | 'value'> {
  const isInstance = 'service' in record;
  const value = isInstance ? formatInstance(record) : formatNode(record);
  const key = isInstance ? instanceKey(record.service, record.slot) : nodeKey(record.name);
  return { key, value, mark: nameMark(key + canonical(JSON.parse(value))) };
}

/** A record that was read has its fields in another order than a new one. */
function canonical(value: unknown): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const fields = Object.entries(value).filter(([name, each]) => name !== 'since' || typeof each !== 'number');
  return `{${fields.map(([name, each]) => `${JSON.stringify(name)}:${canonical(each)}`).sort()}}`;
}

function nodeBody(theirs: ConsulNode, name: string): unknown {
  const { Address, ID, Locality, Meta, TaggedAddresses } = theirs.node;
  return { Node: name, ID, Address, TaggedAddresses, NodeMeta: Meta, Locality, Checks: checksOf(theirs, name, '') };
}

function serviceBody(theirs: ConsulNode, name: string, service: ServiceRow): unknown {
  return { Node: name, SkipNodeUpdate: true, Service: service, Checks: checksOf(theirs, name, service.ID) };
}

/** Consul stores any text as a status, and treats an unknown one like a warning. */
function checksOf({ checks }: ConsulNode, name: string, serviceId: string): readonly unknown[] {
  return checks
    .filter(({ ServiceID }) => ServiceID === serviceId)
    .map((check) => ({
      ...check,
      Node: name,
      Status: checkStatuses.find((status) => status === check.Status) ?? 'warning',
      Output: check.Output.slice(0, outputCharsMax),
    }));
}
