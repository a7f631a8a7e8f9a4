// The fields of a policy, as flags of `service policy set` and as fields of a settings file, and what both refuse.

import type { OptionValues } from '../../common/config/option.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { datacenterNamesRecord } from '../../registry/records/routing/datacenter-record.ts';
import {
  policyDefaults,
  policyLimits,
  type ServicePolicy,
  warningRules,
} from '../../registry/records/routing/service-policy.ts';
import { storeOf } from '../cluster-call.ts';
import { ifAllowed } from '../exit-error.ts';
import { ownDatacenter, readRoutingIfAllowed } from '../reads/routing-read.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { flag, listFlag } from '../verb.ts';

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
  'node-warning': {
    kind: 'enum',
    default: policyDefaults.nodeWarning,
    values: warningRules,
    section,
    help: 'the same for instances whose only warning is that of a node check; if you give --warning, that is the default',
  },
} as const;

export type PolicyValues = OptionValues<typeof policyOptions>;

type Names = Pick<ReadonlySet<string>, 'has'>;

/** `given`: the names of the flags or fields that the user has set. `changed`: those of this very change. */
export function policyOf(values: PolicyValues, given: Names, changed: Names = given): ServicePolicy {
  const { failbackAfter, failover, minInstances, preferZone, warning } = values;
  const nodeWarning = given.has('warning') && !given.has('node-warning') ? warning : values.nodeWarning;
  const names = failover.flatMap((each) => each.split(',')).map((name) => name.trim().toLowerCase());
  const repeated = names.find((name, at) => names.indexOf(name) !== at);
  if (repeated !== undefined) throw usageError(`--failover: ${repeated} is there twice`);
  if (names.length > policyLimits.failover) throw usageError(`--failover: at most ${policyLimits.failover} names`);
  if (changed.has('min-instances') && minInstances > 1 && !preferZone && names.length === 0) {
    throw usageError('--min-instances has no effect without --prefer-zone or --failover');
  }
  return { preferZone, minInstances, failover: names, failbackMs: Math.round(failbackAfter), warning, nodeWarning };
}

/**
 * Resolves with a function that says why a policy cannot fail over. A user who may not read the datacenters gets their
 * published names. Releases before 0.7.0 have published none, so the names in stored policies stand in for them.
 */
export async function readFailoverCheck(session: Session): Promise<(policy: ServicePolicy) => string | undefined> {
  let isHidden = false;
  const { datacenters, policies } = (await readRoutingIfAllowed(session, () => (isHidden = true))).table;
  const stored = isHidden ? await ifAllowed(datacenterNamesRecord.get(storeOf(session))) : undefined;
  const published = stored?.record.split(',') ?? [...policies.values()].flatMap((it) => it?.failover ?? []);
  const names = new Set(isHidden ? published.filter(Boolean) : datacenters.keys());
  const own = await ifAllowed(ownDatacenter(session));
  const known = names.size === 0 ? 'none is known' : `known are ${[...names].join(', ')}`;
  const older =
    isHidden && !stored ? '; if a release before 0.7.0 has added it, root must name it in a policy first' : '';
  return ({ failover }) => {
    const unknown = failover.find((each) => !names.has(each));
    if (unknown === undefined) return undefined;
    if (unknown === own) return `${unknown} is this datacenter, which always comes first`;
    return `unknown datacenter "${unknown}"; ${known}; "rollcall datacenter add" adds one${older}`;
  };
}
