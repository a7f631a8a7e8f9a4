// Reads what hosts report: which services they use, and which instances fail for their proxies.

import { messageOf } from '../../common/runtime/error-text.ts';
import { type Instance, isServing } from '../../registry/records/instances/instance.ts';
import { reportedKey } from '../../registry/records/reports/proxy-reports.ts';
import { readerRecords } from '../../registry/records/reports/reader-record.ts';
import { type ClusterUsage, proxyingHosts, readClusterUsage } from '../../registry/usage/cluster-usage.ts';
import { type HostOutliers, hostOutliers, type Trouble, troublesOf } from '../../registry/usage/troubles.ts';
import { storeOf } from '../cluster-call.ts';
import { ifAllowed } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { readRowsIfAllowed } from './registry-read.ts';
import { inRemote } from './remote-session.ts';
import { othersHidden, readRoutingIfAllowed } from './routing-read.ts';

export interface RemoteUsage {
  /** By the name of the datacenter. */
  readonly remotes: ReadonlyMap<string, ClusterUsage>;
  readonly unread: readonly { readonly datacenter: string; readonly problem: string }[];
}

export function readUsage(session: Session): Promise<ClusterUsage> {
  return readClusterUsage(storeOf(session), session.clock.wallMs());
}

/** Undefined if this user may not read the reports. */
export function readUsageIfAllowed(session: Session): Promise<ClusterUsage | undefined> {
  return ifAllowed(readUsage(session));
}

/** The hosts of other datacenters may use our services, and say so in their own clusters. */
export async function readRemoteUsage(session: Session, own: ClusterUsage): Promise<RemoteUsage> {
  const note = (): void => session.out.complain(`Note: only this datacenter counts, because ${othersHidden}`);
  const { datacenters } = (await readRoutingIfAllowed(session, note)).table;
  const others = [...datacenters.values()].filter(({ name }) => !own.records.some((it) => it.datacenter === name));
  const results = await Promise.all(
    others.map(async (record) => [record.name, await inRemote(session, record, readUsage).catch(messageOf)] as const),
  );
  return {
    remotes: new Map(results.flatMap(([name, usage]) => (typeof usage === 'string' ? [] : [[name, usage] as const]))),
    unread: results.flatMap(([datacenter, problem]) => (typeof problem === 'string' ? { datacenter, problem } : [])),
  };
}

/**
 * The troubles of the available ones among these instances, as the hosts of all datacenters see them, and those
 * that our hosts have with instances elsewhere. What cannot be read is left out. `isLocal`: does not wait for
 * other datacenters.
 */
export async function readTroubles(
  session: Session,
  instances: readonly Instance[],
  options: { readonly isLocal?: boolean } = {},
): Promise<Trouble[]> {
  return troublesAmong(await readAllTroubles(session, options), instances);
}

export function troublesAmong(troubles: readonly Trouble[], instances: readonly Instance[]): Trouble[] {
  if (troubles.length === 0) return [];
  const available = new Set(instances.filter(isServing).map(reportedKey));
  return troubles.filter((trouble) => trouble.datacenter !== undefined || available.has(reportedKey(trouble)));
}

/** Like `readTroubles`, also of instances that are no longer available. */
export async function readAllTroubles(session: Session, { isLocal = false } = {}): Promise<readonly Trouble[]> {
  const datacenters = isLocal ? [] : (await readRoutingIfAllowed(session)).table.datacenters.values();
  const far = Array.from(datacenters, (record) =>
    inRemote(session, record, readComplaints).then(
      (reports) => seenFrom(record.name, reports),
      () => [],
    ),
  );
  const reports = (await Promise.all([readComplaints(session), ...far])).flat();
  const usage = reports.length === 0 ? undefined : await readUsageIfAllowed(session);
  return troublesOf(reports, usage === undefined ? new Map() : proxyingHosts(usage));
}

async function readComplaints(session: Session): Promise<HostOutliers[]> {
  return (await readRowsIfAllowed(session, readerRecords.prefix)).flatMap((kv) => hostOutliers(kv) ?? []);
}

/** Keeps the complaints about instances outside that datacenter. Their slots tell which are ours. */
function seenFrom(name: string, reports: readonly HostOutliers[]): HostOutliers[] {
  return reports.map(({ complaints, node }) => ({
    node: `${node} (${name})`,
    complaints: complaints.flatMap(({ datacenter, ...complaint }) => (datacenter === undefined ? [] : complaint)),
  }));
}
