// What `node list` shows: the nodes with an agent, those that only have instances, and those that
// disappeared. Pure.

import { goneForMs } from '../../registry/journal/explanation.ts';
import { failedHosts } from '../../registry/overview/health.ts';
import { historyOf } from '../../registry/overview/history.ts';
import { type Instance, isServing } from '../../registry/records/instances/instance.ts';
import { isInMaintenance, problemOf, verdictOf } from '../../registry/records/instances/verdict.ts';
import { hasEnded, type JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import type { LeaseRecord } from '../../registry/records/leases/lease-record.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import { type Node, nodeNameOf, rejectedDefinitions } from '../../registry/records/nodes/node.ts';
import { syncHolder } from '../../registry/records/sync/sync-records.ts';
import { hostReleases } from '../releases.ts';

export interface ListedNode {
  readonly node: string;
  /** Empty if it is not known. */
  readonly address: string;
  /** `no agent`: its instances were registered by other means. */
  readonly status: 'up' | 'no agent' | 'gone';
  /** Since when the agent has its lease, or when it disappeared; undefined if unknown. */
  readonly since: number | undefined;
  readonly passing: number;
  readonly total: number;
  /** Only if it is gone: `deregistered` if its agent stopped on purpose. */
  readonly end?: 'expired' | 'deregistered';
  /** Why it is gone, that it is drained, or the problem of one of its instances or definitions; otherwise empty. */
  readonly cause: string;
  readonly isDrained?: true;
  /** It was registered through the catalog, or stands for a sync. */
  readonly isExternal?: true;
  /** Why its agent has rejected definitions. Absent if it has accepted all. */
  readonly rejected?: readonly string[];
  /** Only while its agent has a lease. */
  readonly release?: string;
  /** Those of `--node-meta`. Absent if it has none. */
  readonly labels?: Node['meta'];
  readonly zone?: string;
}

export interface NodeFacts {
  readonly nodes: readonly Node[];
  readonly leases: readonly LeaseRecord[];
  readonly instances: readonly Instance[];
  /** Whether the split of its service gives it a share of zero. Default: none has. */
  readonly isHidden?: (instance: Instance) => boolean;
  /** Services that are not among the instances. All of theirs are available. */
  readonly counted?: readonly { readonly nodes: readonly string[] }[];
  /** The recent journal. */
  readonly entries: readonly JournalEntry[];
  /** The last records of the nodes that are listed as failed. */
  readonly failed?: readonly Node[];
  /** The names of the drained nodes. */
  readonly drained?: ReadonlySet<string>;
  /** The nodes of the syncs of which a copy is elected. */
  readonly syncing?: ReadonlySet<string>;
  readonly nowMs: number;
}

/** Sorted by name. */
export function nodeRows(facts: NodeFacts): ListedNode[] {
  const { nodes, leases, instances, entries, drained = new Set(), syncing = new Set(), nowMs } = facts;
  const agents = new Map(leases.filter(({ holder }) => holder === 'agent').map((lease) => [lease.node, lease]));
  const releases = new Map(hostReleases(leases).map(({ name, release }) => [name, { release }]));
  const known = new Map(nodes.map((node) => [node.name, node]));
  const failed = new Map(facts.failed?.map((node) => [node.name, node]));
  const last = new Map<string, JournalEntry>();
  for (const entry of entries) if (entry.kind === 'node') last.set(entry.name, entry);
  const ends = new Map([...last].filter(([, entry]) => hasEnded(entry) && entry.atMs >= nowMs - goneForMs));
  // A sync has no record of its node.
  const syncs = new Set(leases.filter(({ holder }) => holder === syncHolder).map(({ node }) => node));
  const isRegistered = (name: string): boolean => known.has(name) || syncs.has(name);
  const failures = failedHosts({
    history: historyOf(entries.filter(isAboutHost)),
    listed: facts.failed ?? [],
    isRegistered,
    nowMs,
  });
  const counts = new Map<string, { passing: number; total: number }>();
  const problems = new Map<string, string>();
  const count = (name: string, isAvailable: boolean): void => {
    const ofNode = counts.getOrInsertComputed(name, () => ({ passing: 0, total: 0 }));
    ofNode.total++;
    if (isAvailable) ofNode.passing++;
  };
  for (const service of facts.counted ?? []) for (const name of service.nodes) count(name, true);
  for (const instance of instances) {
    const name = nodeNameOf(instance);
    count(name, isServing(instance) && !facts.isHidden?.(instance));
    if (!isServing(instance) && !problems.has(name)) problems.set(name, problemText(instance));
  }
  const names = new Set([...known.keys(), ...counts.keys(), ...ends.keys(), ...failures.keys(), ...drained, ...syncs]);
  return [...names].sort().map((name) => {
    const end = known.has(name) ? undefined : (failures.get(name) ?? ends.get(name));
    const hasFailed = failures.has(name);
    const { address = '', meta = {}, zone } = known.get(name) ?? failed.get(name) ?? {};
    const rejected = rejectedDefinitions(known.get(name) ?? {});
    const why = end?.cause ?? (hasFailed ? 'its lease expired' : drained.has(name) ? undefined : problems.get(name));
    return {
      node: name,
      address,
      status: end !== undefined || hasFailed ? 'gone' : known.has(name) || syncing.has(name) ? 'up' : 'no agent',
      since: end?.atMs ?? upSince(agents.get(name), last.get(name), nowMs),
      ...(counts.get(name) ?? { passing: 0, total: 0 }),
      ...(end === undefined && !hasFailed ? {} : { end: hasFailed ? 'expired' : 'deregistered' }),
      cause: [
        syncs.has(name) && !syncing.has(name) && 'no copy of this sync is working',
        why,
        rejectionText(rejected),
        drained.has(name) && 'the node is drained',
      ]
        .filter(Boolean)
        .join('; '),
      ...(drained.has(name) && { isDrained: true }),
      ...((known.get(name)?.external !== undefined || isSyncNode(name)) && { isExternal: true }),
      ...(rejected.length > 0 && { rejected }),
      ...releases.get(name),
      ...(Object.keys(meta).length > 0 && { labels: meta }),
      ...(zone && { zone }),
    };
  });
}

function isAboutHost({ kind, node }: JournalEntry): boolean {
  return kind === 'node' || isSyncNode(node);
}

function rejectionText([first, ...more]: readonly string[]): string {
  return first === undefined ? '' : `rejected ${first}${more.length === 0 ? '' : ` (and ${more.length} more)`}`;
}

/** The lease has the time of the host, whose clock may be ahead. */
function upSince(lease: LeaseRecord | undefined, start: JournalEntry | undefined, nowMs: number): number | undefined {
  return lease !== undefined && lease.since > nowMs ? start?.atMs : lease?.since;
}

/** A maintenance names the node itself. */
function problemText(instance: Instance): string {
  const problem = problemOf(verdictOf(instance)) ?? instance.status;
  return isInMaintenance(instance) ? problem : `${instance.service}/${instance.id}: ${problem}`;
}
