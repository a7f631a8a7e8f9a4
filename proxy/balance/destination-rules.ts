// Which traffic rules a destination has, and what they make of one client: the tag that its header
// names, and the hash that keeps it with an instance. Nothing here remembers a value of a header.

import { unmappedAddress } from '../../common/host/address-octets.ts';
import { tagCharsMax } from '../../registry/records/instances/instance.ts';
import { dnsLabel, labelOfService } from '../../registry/records/names/dns-label.ts';
import { noRules, type ServiceRules } from '../../registry/records/routing/service-rules.ts';
import { type Balance, balanceHeader } from '../../registry/records/routing/traffic-settings.ts';
import { clientMark, clientName } from '../../registry/resolve/client-mark.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import { type Destination, locate } from './destination.ts';

export interface Client {
  readonly address?: string | undefined;
  /** Absent unless the client speaks HTTP. */
  readonly request?: { header(lowerName: string): string | undefined } | undefined;
}

const labels = new WeakMap<Destination, string>();

/** The label of the service; empty for a prepared query that is not known. */
export function labelOf(resolver: Resolver, destination: Destination): string {
  if (destination.isQuery) {
    const { query } = locate(resolver, destination, false);
    return query === undefined ? '' : labelOfService(resolver.serviceOf(query.service));
  }
  const service = resolver.serviceOf(destination.service);
  if (service !== destination.service) return labelOfService(service);
  if (!labels.has(destination)) labels.set(destination, labelOfService(destination.service));
  return labels.get(destination)!;
}

export function rulesOf(resolver: Resolver, destination: Destination): ServiceRules {
  const { rules } = resolver;
  return rules.own.size === 0 ? noRules : rules.of(labelOf(resolver, destination));
}

/** A plain name with the tag that the client's header names, if an available instance has that. */
export function byTagHeader(resolver: Resolver, destination: Destination, { request }: Client): Destination {
  const name = rulesOf(resolver, destination).tagHeader?.toLowerCase() ?? 'off';
  const tag = name === 'off' ? undefined : request?.header(name)?.toLowerCase();
  if (!tag || tag.length > tagCharsMax) return destination;
  if (locate(resolver, destination, false).query?.selector?.follows === undefined) return destination;
  const tagged = { ...destination, tag };
  const { resolution } = locate(resolver, tagged, false);
  // Any text has a label, so `canary!` finds the instances of `canary`.
  const isMeant = (each: string): boolean => each.toLowerCase() === tag || dnsLabel(each) === tag;
  const serving = resolution?.kind === 'found' ? resolution.tier.selection.serving : [];
  return serving.some(({ instance }) => instance.tags.some(isMeant)) ? tagged : destination;
}

/** Undefined if this client takes turns like any other. `node`: that of this proxy. */
export function affinityOf(balance: Balance | undefined, client: Client, node: string): number | undefined {
  if (balance === 'source') return clientMark(clientName(unmappedAddress(client.address ?? '127.0.0.1'), node));
  const name = balanceHeader(balance);
  const value = name && client.request?.header(name.toLowerCase());
  return value ? clientMark(value) : undefined;
}
