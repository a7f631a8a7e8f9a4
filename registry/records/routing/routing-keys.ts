// The keys with which operators say where clients are sent: other datacenters, the policies and rules
// of services, and prepared queries. They are within the range that readers watch, but not in one that a
// keeper may write.

import { defaultPrefix } from '../declaration.ts';
import { dnsLabel, serviceOctetsMax } from '../names/dns-label.ts';

/** In the place of a service: all services without a policy of their own. */
export const everyService = '*';

export function routingPrefix(prefix: string = defaultPrefix): string {
  return `${prefix}routing/`;
}

/** A policy is for all services that look the same in DNS. */
export function policyName(service: string): string {
  return service === everyService ? service : dnsLabel(service, serviceOctetsMax);
}

/** The size limit of the rules, the policy and the intention of a service. */
export const settingsBytesMax = 8 * 1024;
