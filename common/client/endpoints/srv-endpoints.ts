// `--discovery-srv`: reads the cluster's endpoints from DNS SRV records, with the names that etcd
// uses for its clients (client/pkg/srv): `_etcd-client._tcp.DOMAIN`, and
// `_etcd-client-ssl._tcp.DOMAIN` for endpoints with TLS.

import { formatHostPort } from '../../config/host-port.ts';
import { messageOf } from '../../runtime/error-text.ts';
import { UsageError } from '../../runtime/role.ts';

/** The values of the options of the same names. */
export interface SrvValues {
  /** The domain; empty to use none. */
  readonly discoverySrv: string;
  readonly discoverySrvName: string;
  /** Whether to accept endpoints without TLS. */
  readonly insecureDiscovery: boolean;
  /** Used if there are no records. */
  readonly endpoints: readonly string[];
}

/** The target of a DNS SRV record. */
export interface SrvTarget {
  readonly name: string;
  readonly port: number;
}

/** Rejects if there are no such records. */
export type LookupSrv = (name: string) => Promise<readonly SrvTarget[]>;

/**
 * Returns the usable endpoints from DNS, or --endpoints if there are none. Rejects with a
 * UsageError if DNS has no records.
 */
export async function discoverEndpoints(
  { discoverySrv: domain, discoverySrvName: suffix, insecureDiscovery, endpoints }: SrvValues,
  { lookupSrv, complain }: { readonly lookupSrv: LookupSrv; readonly complain: (line: string) => void },
): Promise<readonly string[]> {
  if (domain === '') return endpoints;
  const recordName = (service: string): string => `_${service}${suffix === '' ? '' : `-${suffix}`}._tcp.${domain}`;
  const [secure, plain] = await Promise.allSettled([
    lookupSrv(recordName('etcd-client-ssl')),
    lookupSrv(recordName('etcd-client')),
  ]);
  if (secure.status === 'rejected' && plain.status === 'rejected') {
    throw new UsageError(`dns lookup errors: ${messageOf(secure.reason)} and ${messageOf(plain.reason)}`);
  }
  const secureUrls = secure.status === 'fulfilled' ? secure.value.map((target) => urlOf('https', target)) : [];
  const plainUrls = plain.status === 'fulfilled' ? plain.value.map((target) => urlOf('http', target)) : [];
  if (!insecureDiscovery) {
    for (const url of plainUrls) complain(`ignoring discovered insecure endpoint ${JSON.stringify(url)}`);
    return secureUrls.length > 0 ? secureUrls : endpoints;
  }
  const urls = [...secureUrls, ...plainUrls];
  return urls.length > 0 ? urls : endpoints;
}

/**
 * As in etcdctl: unless insecure endpoints are accepted, the certificates of discovered endpoints
 * must be valid for the domain.
 */
export function discoveredServerName({
  discoverySrv,
  insecureDiscovery,
}: Pick<SrvValues, 'discoverySrv' | 'insecureDiscovery'>): { readonly serverName?: string } {
  return discoverySrv === '' || insecureDiscovery ? {} : { serverName: discoverySrv };
}

function urlOf(scheme: string, { name, port }: SrvTarget): string {
  return `${scheme}://${formatHostPort({ host: name.replace(/\.$/, ''), port })}`;
}
