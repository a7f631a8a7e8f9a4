// Whether a member may use its certificate at the address from which it connects. The rules are
// those that etcd documents for peers: the certificate names the address, or a host that has this
// address, by a lookup in either direction.

import type { X509Certificate } from 'node:crypto';
import type { MaybePromise } from '../../common/wire/api/call.ts';

export interface AddressLookup {
  /** IP addresses of a host; empty if it has none. */
  addresses(host: string): Promise<readonly string[]>;
  /** Host names of an address, without a trailing dot; empty if it has none. */
  hosts(address: string): Promise<readonly string[]>;
}

/** Undefined if it may; otherwise the reason, in a sentence. */
export function addressProblem(
  certificate: X509Certificate,
  address: string,
  lookup: AddressLookup,
): MaybePromise<string | undefined> {
  const names = certificate.subjectAltName ?? '';
  const hosts = [...names.matchAll(/(?:^|, )DNS:([^,"\s]+)/g)].map(([, host]) => host!.toLowerCase());
  const hasAddresses = /(?:^|, )IP Address:/.test(names);
  if (hosts.length === 0 && !hasAddresses) return undefined;
  if (hasAddresses && certificate.checkIP(address) !== undefined) return undefined;
  const problem = `it is issued to ${names}, not to ${address}`;
  return hosts.length === 0 ? problem : hasHost(address, hosts, lookup).then((found) => (found ? undefined : problem));
}

async function hasHost(address: string, hosts: readonly string[], lookup: AddressLookup): Promise<boolean> {
  const own = (await lookup.hosts(address).catch(nothing)).map((host) => host.toLowerCase());
  const wildcards = hosts.filter((host) => host.startsWith('*.')).map((host) => host.slice(1));
  if (own.some((name) => hosts.includes(name) || wildcards.some((end) => name.endsWith(end)))) return true;
  for (const host of hosts) {
    if (host.startsWith('*.')) continue;
    if ((await lookup.addresses(host).catch(nothing)).includes(address)) return true;
  }
  return false;
}

/** The result of a lookup that failed. */
function nothing(): readonly string[] {
  return [];
}
