// The writes that make Consul list our instances of one service. Pure. It compares what should be with
// what Consul has, so it also repairs what somebody has changed there.

import { isDeepStrictEqual } from 'node:util';
import { exportedNodeName, exportMeta, isExportOf } from '../../registry/model/consul-bridge.ts';
import { quoted } from '../../registry/model/dns-label.ts';
import type { CheckStatus, Instance } from '../../registry/model/instance.ts';
import { nodeOfSlot } from '../../registry/model/instance-slot.ts';
import { type Node, nodeNameOf } from '../../registry/model/node.ts';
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
}

export interface ExportPlan {
  /** Instances that serve. The others must wait for them, or the service could be empty in between. */
  readonly first: readonly ExportWrite[];
  readonly afterwards: readonly ExportWrite[];
  readonly problems: readonly string[];
}

export interface ExportContext {
  readonly syncNode: string;
  ourNode(name: string): Node | undefined;
  theirNode(name: string): ConsulNode | undefined;
}

export function exportPlan(
  instances: readonly Instance[],
  theirs: readonly ConsulEntry[],
  context: ExportContext,
): ExportPlan {
  const { syncNode } = context;
  const problems = new Set<string>();
  const wanted = new Map<string, Registration>();
  for (const instance of instances.toSorted((a, b) => (a.slot < b.slot ? -1 : 1))) {
    const node = exportedNodeName(nodeNameOf(instance));
    const occupant = context.theirNode(node);
    if (occupant !== undefined && !isExportOf(occupant.Meta, syncNode)) {
      problems.add(`cannot export it: Consul has a node ${quoted(node)} that this bridge has not written`);
      continue;
    }
    // In Consul, an id is unique on its node, whatever the service. Only agents and their like see to that.
    const isUnique = instance.origin === undefined && nodeOfSlot(instance.slot) !== undefined;
    const id =
      isUnique && !wanted.has(nameOf(node, instance.id)) ? instance.id : `${instance.service}:${instance.slot}`;
    const registration = registrationOf(instance, { id, node }, context);
    const lost = Object.keys(instance.meta).filter((key) => !Object.hasOwn(registration.Service.Meta, key));
    if (lost.length > 0) problems.add(`exported without the meta ${quoted(lost.join())}, which Consul would refuse`);
    wanted.set(nameOf(node, id), registration);
  }
  const removals: ExportWrite[] = [];
  for (const entry of theirs.filter(({ Service }) => isExportOf(Service.Meta, syncNode))) {
    const body = { Node: entry.Node.Node, ServiceID: entry.Service.ID };
    const name = nameOf(body.Node, body.ServiceID);
    const registration = wanted.get(name);
    if (registration === undefined) removals.push({ path: 'catalog/deregister', body });
    else if (isStored(registration, entry)) wanted.delete(name);
  }
  const writes = (isCritical: boolean): ExportWrite[] =>
    [...wanted.values()]
      .filter(({ Check }) => (Check.Status === 'critical') === isCritical)
      .map((body) => ({ path: 'catalog/register', body }));
  return { first: writes(false), afterwards: [...writes(true), ...removals], problems: [...problems] };
}

function nameOf(node: string, id: string): string {
  return `${node}\0${id}`.toLowerCase();
}

function registrationOf(
  instance: Instance,
  { id, node }: { readonly id: string; readonly node: string },
  { ourNode, syncNode }: ExportContext,
): Registration {
  const { address, checks, meta, port, service, status, tags, warningWeight = 1, weight } = instance;
  const record = ourNode(instance.node);
  const failure = checks.find((check) => check.status !== 'passing')?.output ?? '';
  return {
    Node: node,
    Address: record?.address ?? noAddress,
    NodeMeta: acceptedMeta(record?.meta ?? {}, syncNode),
    Service: {
      ID: id,
      Service: service,
      Address: address,
      Port: port,
      Tags: tags,
      Meta: acceptedMeta(meta, syncNode),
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

function acceptedMeta(meta: Meta, syncNode: string): Meta {
  const marks = exportMeta(syncNode);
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
