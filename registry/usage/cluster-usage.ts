// Reads what all hosts of one datacenter have reported, and which hosts run without reporting.

import type { RecordStore } from '../../common/records/record-keys.ts';
import { agentHolder, leaseRecords } from '../records/leases/lease-record.ts';
import { isSyncNode } from '../records/names/node-name.ts';
import { readerOfName, readerRecords } from '../records/reports/reader-record.ts';
import { type Reporter, reporterKey, reporterOf } from '../records/reports/usage-keys.ts';
import { coveredUntilMs, type UsageRecord, type Use, usageRecords } from '../records/reports/usage-record.ts';

/** Most records have 1 kB, but one may have hundreds. */
const pageKeys = 200;

export interface HostReport extends UsageRecord, Reporter {
  /** Its process runs and keeps the record up to date, so its ongoing uses are going on now. */
  readonly isCurrent: boolean;
}

export interface ClusterUsage {
  readonly records: readonly HostReport[];
  /** The nodes with a process that answers clients and does not report. Sorted. */
  readonly unreported: readonly string[];
  readonly nowMs: number;
}

export async function readClusterUsage(store: RecordStore, nowMs: number, prefix?: string): Promise<ClusterUsage> {
  const [readers, leases, reports] = await Promise.all([
    readerRecords.under(prefix).revisions(store),
    leaseRecords.under(prefix).values(store, { pageKeys }),
    usageRecords.under(prefix).list(store, { pageKeys }),
  ]);
  const agents = leases.filter(({ holder, node }) => holder === agentHolder && !isSyncNode(node));
  const running = [...Array.from(readers.keys(), readerOfName), ...agents.map(({ node }) => ({ node, role: 'agent' }))];
  const stored = reports.map(({ name, record }) => ({ ...record, ...reporterOf(name) }));
  return clusterUsage(stored, running, nowMs);
}

function clusterUsage(
  stored: readonly (UsageRecord & Reporter)[],
  running: readonly Reporter[],
  nowMs: number,
): ClusterUsage {
  // The lease of an agent does not say whether it runs alone or as a part of `rollcall host`.
  const keysOf = ({ node, role }: Reporter): string[] =>
    (role === 'agent' ? [role, 'host'] : [role]).map((each) => reporterKey({ node, role: each }));
  const live = new Set(running.flatMap(keysOf));
  const records = stored.map((record) => ({
    ...record,
    isCurrent: !record.isStopped && coveredUntilMs(record) >= nowMs && live.has(reporterKey(record)),
  }));
  const current = new Set(records.filter(({ isCurrent }) => isCurrent).map(reporterKey));
  const unreported = running.filter((reporter) => !keysOf(reporter).some((key) => current.has(key)));
  return { records, unreported: [...new Set(unreported.map(({ node }) => node))].sort(), nowMs };
}

/** By the label of each service: the nodes whose proxies use it now. */
export function proxyingHosts(usage: ClusterUsage): ReadonlyMap<string, ReadonlySet<string>> {
  return hostsWith(usage, ({ how }) => how === 'proxy');
}

/** The same for the nodes that can report its traffic. */
export function trafficHosts(usage: ClusterUsage): ReadonlyMap<string, ReadonlySet<string>> {
  return hostsWith(usage, ({ direct, how }) => how === 'proxy' || direct === 'xds');
}

function hostsWith({ records }: ClusterUsage, counts: (use: Use) => boolean): Map<string, Set<string>> {
  const hosts = new Map<string, Set<string>>();
  for (const { isCurrent, node, uses } of records) {
    for (const { isOngoing, name } of isCurrent ? uses.filter(counts) : []) {
      if (isOngoing) hosts.set(name, (hosts.get(name) ?? new Set<string>()).add(node));
    }
  }
  return hosts;
}
