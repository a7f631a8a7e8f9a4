// Which instances cross the bridge. Pure. A copy is never copied back. While a host runs both agents,
// each registry has an original with the same node and id, and needs no copy of that twin, unless its
// own fails and the twin does not: a program reports to the TTL check of one agent only.
// Consul's twin is also imported while it is in maintenance, which takes ours out, and while ours is
// drained, so that the drain lasts when the host moves back.

import { processOf } from '../../registry/records/drains/drained-instances.ts';
import { agentCheck } from '../../registry/records/instances/consul-details.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { isInMaintenance, isMaintenance } from '../../registry/records/instances/verdict.ts';
import { isExported } from '../../registry/records/sync/consul-bridge.ts';
import { type ConsulEntry, healthOf, processOfEntry } from './consul-rows.ts';

/** One service in both registries, with the copies that they have. */
export interface Sides {
  readonly theirs: readonly ConsulEntry[];
  readonly ours: readonly Instance[];
}

export interface Crossing {
  readonly imports: readonly ConsulEntry[];
  /** The imports whose twins are draining. */
  readonly drained: ReadonlySet<ConsulEntry>;
  readonly exports: readonly Instance[];
  /** The nodes that have twins, in lower case. */
  readonly twinNodes: readonly string[];
}

/** `stopped`: somebody has taken it out on purpose, which no copy may undo. */
type Condition = 'serving' | 'failing' | 'stopped';

/**
 * `handedOver`: the nodes whose twins are copied anyway, in lower case. `taken`: the processes that
 * `--copy-services` has made ours. Nothing keeps their records in Consul up to date.
 */
export function crossingOf(
  { ours, theirs }: Sides,
  handedOver: ReadonlySet<string>,
  taken: ReadonlySet<string> = new Set(),
): Crossing {
  const ourOriginals = ours.filter(({ sourceNode }) => sourceNode === undefined);
  const theirOriginals = theirs.filter(({ Service }) => !isExported(Service.Meta));
  const ourConditions = new Map(ourOriginals.map((it) => [nameOf(it.node, it.id), ourCondition(it)]));
  const theirConditions = new Map(
    theirOriginals.map((it) => [nameOf(it.Node.Node, it.Service.ID), theirCondition(it)]),
  );
  const crosses = (node: string, id: string, [from, to]: readonly ReadonlyMap<string, Condition>[]): boolean => {
    const [original, twin] = [from!.get(nameOf(node, id)), to!.get(nameOf(node, id))];
    if (twin === undefined) return true;
    if (twin === 'stopped') return original === 'stopped' && handedOver.has(node.toLowerCase());
    return handedOver.has(node.toLowerCase()) || (twin === 'failing' && original === 'serving');
  };
  const draining = new Set(ourOriginals.filter(({ status }) => status === 'draining').map(processOf));
  const drained = new Set(theirOriginals.filter((it) => draining.has(processOfEntry(it))));
  const isImported = (it: ConsulEntry): boolean =>
    drained.has(it) ||
    theirCondition(it) === 'stopped' ||
    (!(taken.has(processOfEntry(it)) && !hasAgent(it)) &&
      crosses(it.Node.Node, it.Service.ID, [theirConditions, ourConditions]));
  return {
    imports: theirOriginals.filter(isImported),
    drained,
    exports: ourOriginals.filter((it) => crosses(it.node, it.id, [ourConditions, theirConditions])),
    twinNodes: ourOriginals
      .filter((it) => theirConditions.has(nameOf(it.node, it.id)))
      .map((it) => it.node.toLowerCase()),
  };
}

function nameOf(node: string, id: string): string {
  return `${node}\0${id}`.toLowerCase();
}

function hasAgent({ Checks }: ConsulEntry): boolean {
  return Checks.some(({ CheckID }) => CheckID === agentCheck);
}

function ourCondition(instance: Instance): Condition {
  if (instance.status === 'draining' || isInMaintenance(instance)) return 'stopped';
  return instance.status === 'critical' ? 'failing' : 'serving';
}

function theirCondition(entry: ConsulEntry): Condition {
  if (healthOf(entry) !== 'critical') return 'serving';
  // The maintenance of an agent that has died can never be ended.
  const isDead = entry.Checks.some(({ CheckID, Status }) => CheckID === 'serfHealth' && Status === 'critical');
  return !isDead && entry.Checks.some(({ CheckID }) => isMaintenance({ id: CheckID })) ? 'stopped' : 'failing';
}
