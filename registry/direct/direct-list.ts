// The list that every direct client gets for a name: IP addresses, each with its priority and its share. Pure.

import { isIPv4, isIPv6 } from 'node:net';
import { canonicalAddress } from '../../common/host/network.ts';
import { type Allotment, allotmentsOf } from '../resolve/allotments.ts';
import { clientMark } from '../resolve/client-mark.ts';
import type { HostAddresses } from '../resolve/host-addresses.ts';
import { blockedBy, type Known, type Query, type Resolution } from '../resolve/resolution.ts';
import type { Resolver } from '../resolve/resolver.ts';

const instancesMax = 5_000;
/** Envoy rejects a list with a higher one. */
const priorityMax = 128;

export interface ListSources {
  readonly resolver: Resolver;
  readonly hosts: Pick<HostAddresses, 'addresses' | 'firstLookups'>;
}

/** One address of an instance. */
export interface Target extends Allotment {
  readonly address: string;
  /** An IPv6 address of the same host name, for clients that can try both. */
  readonly alternate?: string | undefined;
}

/** Like `Resolver.resolve`, for a client that needs the addresses of host names too. */
export function resolveDirect({ hosts, resolver }: ListSources, query: Query, mayWait: boolean): Resolution {
  const resolution = resolver.resolve(query, mayWait);
  if (resolution.kind !== 'found' || resolution.ranked.every(({ selection }) => selection.traits.families[0] === 0)) {
    return resolution;
  }
  const all = resolution.ranked.flatMap(({ selection }) => selection.serving);
  const unknown = all.filter(
    ({ family, instance }) => family === 0 && !hosts.addresses(instance.address.toLowerCase()),
  );
  const names = unknown.map(({ instance }) => instance.address.toLowerCase());
  const until = mayWait ? hosts.firstLookups(names) : undefined;
  if (until !== undefined) return { kind: 'pending', until };
  if (unknown.length < all.length) return resolution;
  return blockedBy([{ cause: 'unresolved', datacenter: undefined, problem: names[0] }], false);
}

/** Clients with the same `variant` on one host get the same `count` instances of a larger service. */
export function directList(
  sources: ListSources,
  resolution: Known,
  { count = instancesMax, variant = 0 }: { readonly count?: number; readonly variant?: number } = {},
): Target[] {
  const { node, status } = sources.resolver;
  const allotments = allotmentsOf(resolution, {
    isUsable: (instance) => targetsOf(sources, { instance, priority: 0, share: 1 }).length > 0,
    // To a direct client, an instance that refuses it looks like one that has failed. No guard of ours checks the
    // instances of another datacenter, so they are no fallback for a service with an enforced intention.
    staysHome: status.catalog.routing.intentions.byLabel.get(resolution.tier.label)?.mode === 'enforce',
    subset: { client: clientMark(`${node} ${variant}`), count },
  });
  return allotments.flatMap((allotment) => (allotment.priority > priorityMax ? [] : targetsOf(sources, allotment)));
}

/** The addresses of a host name divide its share. Those of IPv6 are the same machines again, which may listen only on IPv4. */
export function targetsOf({ hosts }: ListSources, { instance, priority, share }: Allotment): Target[] {
  if (isIPv4(instance.address)) return [{ instance, priority, share, address: instance.address }];
  const found = isIPv6(instance.address) ? [instance.address] : (hosts.addresses(instance.address.toLowerCase()) ?? []);
  const all = found.flatMap((each) => canonicalAddress(each) ?? []);
  const [main, others] = all.some(isIPv4) ? [all.filter(isIPv4), all.filter(isIPv6)] : [all, []];
  return main.map((address, at) => ({
    instance,
    priority,
    share: share / main.length,
    address,
    alternate: others[at],
  }));
}
