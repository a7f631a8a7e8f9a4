// Reads what hosts report: which services they use, and which instances fail for their proxies.

import { isDenied } from '../../common/client/is-denied.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { readersPrefix } from '../../registry/catalog/reader-presence.ts';
import { type Instance, isServing } from '../../registry/model/instance.ts';
import { reportedKey } from '../../registry/model/proxy-reports.ts';
import { type ClusterUsage, proxyingHosts, readClusterUsage } from '../../registry/usage/cluster-usage.ts';
import { hostComplaints, type Trouble, troublesOf } from '../../registry/usage/troubles.ts';
import type { Session } from '../session.ts';
import { inRemote } from '../sites/remote-session.ts';
import { readRoutingIfAllowed } from '../sites/routing-read.ts';
import { pagesOf, readRowsIfAllowed } from './registry-read.ts';

export interface RemoteUsage {
  /** By the name of the datacenter. */
  readonly remotes: ReadonlyMap<string, ClusterUsage>;
  readonly unread: readonly { readonly datacenter: string; readonly problem: string }[];
}

export function readUsage(session: Session): Promise<ClusterUsage> {
  return readClusterUsage(pagesOf(session), session.clock.wallMs());
}

/** Undefined if this user may not read the reports. */
export function readUsageIfAllowed(session: Session): Promise<ClusterUsage | undefined> {
  return readUsage(session).catch((error: Error) => (isDenied(error.cause) ? undefined : Promise.reject(error)));
}

/** The hosts of other datacenters may use our services, and say so in their own clusters. */
export async function readRemoteUsage(session: Session, own: ClusterUsage): Promise<RemoteUsage> {
  const { datacenters } = (await readRoutingIfAllowed(session)).table;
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
 * Those of the available ones among these instances, and all in other datacenters. Empty if this user may
 * not read them.
 */
export async function readTroubles(session: Session, instances: readonly Instance[]): Promise<Trouble[]> {
  const reports = (await readRowsIfAllowed(session, readersPrefix())).flatMap((kv) => hostComplaints(kv) ?? []);
  if (reports.length === 0) return [];
  const usage = await readUsageIfAllowed(session);
  const available = new Set(instances.filter(isServing).map(reportedKey));
  return troublesOf(reports, usage === undefined ? new Map() : proxyingHosts(usage)).filter(
    (trouble) => trouble.datacenter !== undefined || available.has(reportedKey(trouble)),
  );
}
