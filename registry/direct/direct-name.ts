// The names that direct clients ask for, and what they get for one. Pure.
//
//   web             the plain name, to which the split applies
//   canary.web      the instances with the tag canary
//   web.admin.port  their port with the name admin
//   web:9090        their port with this number, and otherwise their default port
//
// gRPC sends the name as the authority of its calls, so it has the form of a host and a port.

import { dnsLabel, labelOfService } from '../records/names/dns-label.ts';
import { type Allotment, type AllotmentOptions, allotmentsOf } from '../resolve/allotments.ts';
import { atPortNumber } from '../resolve/port-number.ts';
import type { Known, Query } from '../resolve/resolution.ts';
import type { Resolver } from '../resolve/resolver.ts';
import { atPortNamed, byTag, type Selector } from '../resolve/selector.ts';

/** As in DNS. */
export const directNameCharsMax = 253;

export interface DirectQuery extends Query {
  readonly selector: Selector;
  readonly tag: string | undefined;
}

/** Any text is a name, though perhaps that of no service. */
export function queryOfName(name: string): DirectQuery {
  const number = /:(\d{1,5})$/.exec(name);
  const labels = name.slice(0, number?.index).split('.');
  const [portName] = labels.length > 2 && labels.at(-1) === 'port' ? labels.splice(-2) : [];
  const service = labels.pop()!;
  const tag = labels.join('.') || undefined;
  const selector = number ? atPortNumber(byTag(tag), Number(number[1]), portName) : atPortNamed(byTag(tag), portName);
  return { service, tag, selector };
}

/** The name for these parts, in any spelling. An empty tag or port is left out. */
export function nameOfQuery({ port, service, tag }: Readonly<Record<'port' | 'service' | 'tag', string>>): string {
  return `${tag && `${dnsLabel(tag)}.`}${labelOfService(service)}${port && `.${dnsLabel(port)}.port`}`;
}

/**
 * To a direct client, an instance that refuses it looks like one that has failed. No guard of ours checks the instances
 * of another datacenter, so they are no fallback for a service with an enforced intention.
 */
export function directAllotments(resolver: Resolver, resolution: Known, options?: AllotmentOptions): Allotment[] {
  const intention = resolver.status.catalog.routing.intentions.byLabel.get(resolution.tier.label);
  return allotmentsOf(resolution, { ...options, staysHome: intention?.mode === 'enforce' });
}
