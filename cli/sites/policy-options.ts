// The fields of a policy, as flags of `service policy set` and as fields of a settings file, and what both refuse.

import type { OptionValues } from '../../common/config/option.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { policyDefaults, policyLimits, type ServicePolicy, warningRules } from '../../registry/model/service-policy.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { flag, listFlag } from '../verb.ts';
import { ownDatacenter, readRoutingIfAllowed } from './routing-read.ts';

const section = 'Flags';

export const policyOptions = {
  'prefer-zone': flag('clients get the instances of their own zone while it has enough'),
  'min-instances': {
    kind: 'integer',
    default: policyDefaults.minInstances,
    min: 1,
    max: policyLimits.minInstances,
    section,
    help: 'how many passing instances are enough for a zone or a datacenter',
  },
  failover: listFlag('DATACENTER,…', 'where clients go if this datacenter has not enough, the nearest first'),
  'failback-after': {
    kind: 'duration',
    default: formatDuration(policyDefaults.failbackMs),
    maxMs: policyLimits.failbackMs,
    section,
    help: 'how long a nearer place must have had enough before clients go back to it',
  },
  warning: {
    kind: 'enum',
    default: policyDefaults.warning,
    values: warningRules,
    section,
    help: 'instances with a warning: leave them out, return them if no other passes anywhere, or always return them',
  },
} as const;

export type PolicyValues = OptionValues<typeof policyOptions>;

export function policyOf(values: PolicyValues): ServicePolicy {
  const { failbackAfter, failover, minInstances, preferZone, warning } = values;
  const names = failover.flatMap((each) => each.split(',')).map((name) => name.trim().toLowerCase());
  const repeated = names.find((name, at) => names.indexOf(name) !== at);
  if (repeated !== undefined) throw usageError(`--failover: ${repeated} is there twice`);
  if (names.length > policyLimits.failover) throw usageError(`--failover: at most ${policyLimits.failover} names`);
  if (minInstances > 1 && !preferZone && names.length === 0) {
    throw usageError('--min-instances has no effect without --prefer-zone or --failover');
  }
  return { preferZone, minInstances, failover: names, failbackMs: Math.round(failbackAfter), warning };
}

export const uncheckedFailover = 'this user may not read the other datacenters, so their names were not checked';

/** Resolves with a function that says why a policy cannot fail over; with undefined if the user may not know. */
export async function readFailoverCheck(
  session: Session,
): Promise<((policy: ServicePolicy) => string | undefined) | undefined> {
  let isHidden = false;
  const { datacenters } = (await readRoutingIfAllowed(session, () => (isHidden = true))).table;
  if (isHidden) return undefined;
  const own = await ownDatacenter(session);
  const known = datacenters.size === 0 ? 'none is known' : `known are ${[...datacenters.keys()].join(', ')}`;
  return ({ failover }) => {
    const unknown = failover.find((each) => !datacenters.has(each));
    if (unknown === undefined) return undefined;
    if (unknown === own) return `${unknown} is this datacenter, which always comes first`;
    return `unknown datacenter "${unknown}"; ${known}; "rollcall datacenter add" adds one`;
  };
}
