// The writes that make Consul list our instances of one service. Pure. It compares what should be with
// what Consul has, so it also repairs what somebody has changed there.

import { isDeepStrictEqual } from 'node:util';
import { type CheckStatus, givenNameOf, type Instance } from '../../registry/records/instances/instance.ts';
import { nodeOfSlot } from '../../registry/records/layouts/instance-slot.ts';
import { nameMark, quoted } from '../../registry/records/names/dns-label.ts';
import { type Node, nodeNameOf } from '../../registry/records/nodes/node.ts';
import {
  consulServiceKey,
  exportedNodeName,
  exporterOf,
  exportMeta,
  isExported,
  isExportOf,
} from '../../registry/records/sync/consul-bridge.ts';
import { type ConsulEntry, type ConsulNode, healthOf } from './consul-rows.ts';

/** Consul's limits. */
const metaPairsMax = 64;
const metaValueBytesMax = 512;
const metaKey = /^(?!consul-)[\w-]{1,128}$/;
/** Consul needs one for each node. Every exported instance has an address of its own. */
const noAddress = '127.0.0.1';

type Meta = Readonly<Record<string, string>>;

interface Registration {
  readonly Node: string;
  readonly Address: string;
  readonly NodeMeta: Meta;
  readonly Service: {
    readonly ID: string;
    readonly Service: string;
    readonly Address: string;
    readonly Port: number;
    readonly Tags: readonly string[];
    readonly Meta: Meta;
    readonly Weights: { readonly Passing: number; readonly Warning: number };
  };
  readonly Check: {
    readonly CheckID: string;
    readonly ServiceID: string;
    readonly Name: string;
    readonly Status: CheckStatus;
    readonly Output: string;
  };
}

export interface ExportWrite {
  readonly path: 'catalog/register' | 'catalog/deregister';
  readonly body: object;
  /** What it changes in Consul: a node, or a service on it. */
  readonly target: { readonly node: string; readonly id?: string };
}

export interface ExportPlan {
  /** Instances that serve. The others must wait for them, or the service could be empty in between. */
  readonly first: readonly ExportWrite[];
  readonly afterwards: readonly ExportWrite[];
  /** The exports that Consul's clients get until these writes are done, and should not. */
  readonly stale: readonly ConsulEntry[];
  readonly problems: readonly string[];
}

export interface ExportContext {
  readonly syncNode: string;
  /** See `BridgeIdentity`. */
  readonly ids: readonly string[];
  /** Whether another instance on its node has the same id, in any case and any service. */
  hasNamesake(instance: Instance): boolean;
  /** The service, in lower case, that has this id on this node of Consul. */
  theirService(node: string, id: string): string | undefined;
  ourNode(name: string): Node | undefined;
  theirNode(name: string): ConsulNode | undefined;
}

export function exportPlan(
  instances: readonly Instance[],
  theirs: readonly ConsulEntry[],
  context: ExportContext,
): ExportPlan {
  const problems = new Set<string>();
  const wanted = new Map<string, Registration>();
  const isOwn = ({ Service }: ConsulEntry): boolean => isExportOf(Service.Meta, context.syncNode, context.ids);
  const stored = new Map(theirs.map((entry) => [consulServiceKey(entry.Node.Node, entry.Service.ID), entry]));
  const nodes = new Map(theirs.map(({ Node }) => [Node.Node.toLowerCase(), Node]));
  // The nodes in these entries may be newer than the list of nodes.
  const theirNode = (name: string): ConsulNode | undefined => nodes.get(name.toLowerCase()) ?? context.theirNode(name);
  for (const instance of instances.toSorted((a, b) => (`${a.slot}/${a.service}` < `${b.slot}/${b.service}` ? -1 : 1))) {
    const { node, problem } = nodeFor(nodeNameOf(instance), { ...context, theirNode });
    if (problem !== undefined) problems.add(problem);
    if (node === undefined) continue;
    const id = idsFor(instance, stored.get(consulServiceKey(node, instance.id)), context).find((each) => {
      const occupant = stored.get(consulServiceKey(node, each));
      if (wanted.has(consulServiceKey(node, each))) return false;
      if (occupant !== undefined) return isOwn(occupant);
      return [undefined, givenNameOf(instance).toLowerCase()].includes(context.theirService(node, each));
    });
    if (id === undefined) {
      problems.add(`cannot export ${quoted(instance.id)}: its id is taken on Consul's node ${quoted(node)}`);
      continue;
    }
    const registration = registrationOf(instance, { id, node }, context);
    const lost = Object.keys(instance.meta).filter((key) => !Object.hasOwn(registration.Service.Meta, key));
    if (lost.length > 0) problems.add(`exported without the meta ${quoted(lost.join())}, which Consul would refuse`);
    wanted.set(consulServiceKey(node, id), registration);
  }
  const removals: ExportWrite[] = [];
  const stale: ConsulEntry[] = [];
  for (const entry of theirs.filter(isOwn)) {
    const body = { Node: entry.Node.Node, ServiceID: entry.Service.ID };
    const name = consulServiceKey(body.Node, body.ServiceID);
    const registration = wanted.get(name);
    if ((registration?.Check.Status ?? 'critical') === 'critical' && healthOf(entry) !== 'critical') stale.push(entry);
    const target = { node: body.Node, id: body.ServiceID };
    if (registration === undefined) removals.push({ path: 'catalog/deregister', body, target });
    else if (isStored(registration, entry)) wanted.delete(name);
  }
  const writes = (isCritical: boolean): ExportWrite[] =>
    [...wanted.values()]
      .filter(({ Check }) => (Check.Status === 'critical') === isCritical)
      .map((body) => ({ path: 'catalog/register', body, target: { node: body.Node, id: body.Service.ID } }));
  return { first: writes(false), afterwards: [...writes(true), ...removals], stale, problems: [...problems] };
}

/** Two clusters may have hosts of the same name. The one that comes second adds its id. */
function nodeFor(host: string, { ids, syncNode, theirNode }: ExportContext): { node?: string; problem?: string } {
  const [usual, other] = [exportedNodeName(host), exportedNodeName(host, ids[0])];
  const isOwn = (name: string): boolean => isExportOf(theirNode(name)?.Meta, syncNode, ids);
  const occupant = theirNode(usual);
  // It does not go back, or both clusters could claim the name again and again.
  if (occupant === undefined || isOwn(usual)) return { node: occupant === undefined && isOwn(other) ? other : usual };
  const taken = `Consul has a node ${quoted(usual)}`;
  if (!isExported(occupant.Meta)) return { problem: `cannot export it: ${taken} that this bridge has not written` };
  const id = exporterOf(occupant.Meta, syncNode);
  const advice =
    id === undefined ? '' : `; if that was this cluster before a restore, start the bridge with --adopt-exports ${id}`;
  return { node: other, problem: `${taken} from another bridge, so ours is ${quoted(other)}${advice}` };
}

/**
 * The ids that the instance may have in Consul, the best first. There, an id is unique on its node, whatever
 * the service and the case. `occupant` has the instance's own id, and keeps it when a namesake arrives.
 */
function idsFor(instance: Instance, occupant: ConsulEntry | undefined, context: ExportContext): readonly string[] {
  const { address, id, origin, port, service, slot } = instance;
  const isThere = occupant?.Service.Address === address && (occupant.Service.Port ?? 0) === port;
  const keepsId = origin === undefined && nodeOfSlot(slot) !== undefined && (isThere || !context.hasNamesake(instance));
  return [...(keepsId ? [id] : []), `${service}:${slot}`, `${service}:${slot}:${nameMark(`${service}/${slot}`)}`];
}

function registrationOf(
  instance: Instance,
  { id, node }: { readonly id: string; readonly node: string },
  { ids, ourNode, syncNode }: ExportContext,
): Registration {
  const { address, checks, meta, port, status, tags, warningWeight = 1, weight } = instance;
  const record = ourNode(instance.node);
  const marks = exportMeta(syncNode, ids[0]);
  const failure = checks.find((check) => check.status !== 'passing')?.output ?? '';
  return {
    Node: node,
    Address: record?.address ?? noAddress,
    NodeMeta: acceptedMeta(record?.meta ?? {}, marks),
    Service: {
      ID: id,
      Service: givenNameOf(instance),
      Address: address,
      Port: port,
      Tags: tags,
      Meta: acceptedMeta(meta, marks),
      Weights: { Passing: Math.max(1, weight), Warning: warningWeight },
    },
    Check: {
      CheckID: `service:${id}`,
      ServiceID: id,
      Name: 'Health in Rollcall',
      Status: status === 'draining' ? 'critical' : status,
      Output: status === 'draining' ? status : failure,
    },
  };
}

function acceptedMeta(meta: Meta, marks: Meta): Meta {
  const pairs = Object.entries(meta)
    .filter(([key, value]) => metaKey.test(key) && Buffer.byteLength(value) <= metaValueBytesMax)
    .slice(0, metaPairsMax - Object.keys(marks).length);
  return { ...Object.fromEntries(pairs), ...marks };
}

/** The output of the check does not count. */
function isStored({ Address, Check, NodeMeta, Service }: Registration, entry: ConsulEntry): boolean {
  const { ID, Service: name, Address: address, Port = 0, Tags, Meta, Weights } = entry.Service;
  const stored = { ID, Service: name, Address: address, Port, Tags: Tags ?? [], Meta, Weights };
  const Checks = entry.Checks.filter(({ CheckID }) => CheckID === Check.CheckID);
  return (
    Checks.length === 1 &&
    healthOf({ ...entry, Checks }) === Check.Status &&
    isDeepStrictEqual([Address, NodeMeta, Service], [entry.Node.Address, entry.Node.Meta, stored])
  );
}
