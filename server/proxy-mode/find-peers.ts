// The peer URLs of a cluster that this node does not join: from --initial-cluster, from DNS, or
// from a discovery service, where it waits until all members have registered.

import { unreachable } from '../../common/runtime/assert.ts';
import type { BootstrapSource } from '../bootstrap/bootstrap-source.ts';
import { discoverThrough, type PlanEnvironment } from '../bootstrap/plan-bootstrap.ts';
import { discoverBySrv } from '../bootstrap/srv-discovery.ts';
import type { UrlsMap } from '../bootstrap/urls-map.ts';

/** Rejects with a StartError that has etcd's message. */
export async function findPeers(source: BootstrapSource, environment: PlanEnvironment): Promise<readonly string[]> {
  return urlsOf(await findMembers(source, environment));
}

async function findMembers(source: BootstrapSource, environment: PlanEnvironment): Promise<UrlsMap> {
  switch (source.kind) {
    case 'static':
      return source.members;
    case 'srv':
      // Without URLs of its own, this node looks for no record of its own.
      return discoverBySrv(source, { name: '', advertisePeerUrls: [] }, environment);
    case 'v2-discovery':
    case 'v3-discovery':
      return (await discoverThrough(source, undefined, environment)).members;
    default:
      return unreachable(source);
  }
}

export function urlsOf(members: UrlsMap): readonly string[] {
  return [...new Set([...members.values()].flat())];
}

/** What identifies the cluster in the settings: its peer URLs, or where they are looked up. */
export function identityOf(source: BootstrapSource): readonly string[] {
  switch (source.kind) {
    case 'static':
      return urlsOf(source.members);
    case 'srv':
      return [`${source.domain} ${source.serviceName}`.trim()];
    case 'v2-discovery':
      return [source.url];
    case 'v3-discovery':
      return [source.token];
    default:
      return unreachable(source);
  }
}
