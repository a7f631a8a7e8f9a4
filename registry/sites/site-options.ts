// Options that say where a process is, and how it gets into other datacenters. All roles at the
// edge and the client commands have them, and read the same variables.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { zoneProblem } from '../records/instances/locality.ts';
import { defaultDatacenter, labelProblem } from '../records/names/dns-label.ts';
import type { Home } from '../records/routing/nearest-tier.ts';

const section = 'Location';

export const siteOptions = defineOptions({
  datacenter: {
    kind: 'string',
    default: defaultDatacenter,
    placeholder: 'NAME',
    env: ['ROLLCALL_DATACENTER'],
    section,
    help: "name of this cluster's datacenter, as used in web.service.NAME.DOMAIN and ?dc=NAME; the cluster refuses a host with another name",
  },
  zone: {
    kind: 'string',
    default: '',
    placeholder: 'NAME',
    env: ['ROLLCALL_ZONE'],
    section,
    help: "zone (such as a rack) of this host and its instances; clients here prefer instances in this zone if the service's policy says so",
  },
  'datacenter-dir': {
    kind: 'string',
    default: '/etc/rollcall/datacenters',
    placeholder: 'DIR',
    env: ['ROLLCALL_DATACENTER_DIR'],
    section,
    help: 'directory with the credentials (CA, certificate, user) for connecting to other datacenters, in one file NAME.env for each datacenter',
  },
});

export type SiteValues = OptionValues<typeof siteOptions>;

/** Throws a UsageError. */
export function homeOf({ datacenter, zone }: Pick<SiteValues, 'datacenter' | 'zone'>): Home {
  const problem = labelProblem('datacenter', datacenter);
  if (problem !== undefined) throw new UsageError(`--datacenter: ${problem}`);
  return { datacenter: datacenter.toLowerCase(), zone: checkedZone(zone).toLowerCase() };
}

/** Throws a UsageError. */
export function checkedZone(zone: string): string {
  const problem = zone === '' ? undefined : zoneProblem(zone);
  if (problem !== undefined) throw new UsageError(`--zone: ${problem}`);
  return zone;
}
