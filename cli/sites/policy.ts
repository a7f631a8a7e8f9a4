// `service policy set`, `show` and `remove`: where the clients of a service are sent.

import type { OptionValues } from '../../common/config/option.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { policiesPrefix } from '../../registry/model/key-kinds.ts';
import { everyService, policyName } from '../../registry/model/routing-keys.ts';
import {
  formatPolicy,
  policyDefaults,
  policyLimits,
  policyText,
  type ServicePolicy,
  warningRules,
} from '../../registry/model/service-policy.ts';
import { askCluster } from '../cluster-call.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { serviceOrAllOf, usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, listFlag } from '../verb.ts';
import { ownDatacenter, readRouting, readServiceRouting } from './routing-read.ts';

const section = 'Flags';

const options = {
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

export const servicePolicy = defineVerb({
  name: 'service policy',
  usage: 'set NAME [flags] | show [NAME] | remove NAME',
  summary: 'sets which instances the clients of a service get: by zone, datacenter and warnings',
  details: "set replaces the whole policy. The name '*' stands for all services without a policy of their own.",
  options,
  words: ['set', 'show', 'remove'],
  async run({ args: [action, ...args], given, values, session }) {
    const stray = action === 'set' ? undefined : Object.keys(options).find((name) => given.has(name));
    if (stray !== undefined) throw usageError(`--${stray} is a flag of "service policy set"`);
    if (action === 'set') await set(session, nameOf(args, action), policyOf(values));
    else if (action === 'remove') await remove(session, nameOf(args, action));
    else if (action === 'show') await show(session, args.length === 0 ? undefined : nameOf(args, action));
    else throw usageError('service policy needs one of: set NAME [flags], show [NAME], remove NAME');
    return 0;
  },
});

function nameOf(args: readonly string[], action: string): string {
  return policyName(serviceOrAllOf(args, `service policy ${action}`));
}

function policyOf(values: OptionValues<typeof options>): ServicePolicy {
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

async function set(session: Session, name: string, policy: ServicePolicy): Promise<void> {
  const { datacenters } = (await readRouting(session)).table;
  const unknown = policy.failover.find((each) => !datacenters.has(each));
  if (unknown !== undefined) {
    const known = datacenters.size === 0 ? 'none is known' : `known are ${[...datacenters.keys()].join(', ')}`;
    const why =
      unknown === (await ownDatacenter(session))
        ? `${unknown} is this datacenter, which always comes first`
        : `unknown datacenter "${unknown}"; ${known}; "rollcall datacenter add" adds one`;
    throw new ExitError(exitCodes.error, `--failover: ${why}`);
  }
  await askCluster(session, 'put', { key: keyOf(name), value: Buffer.from(formatPolicy(policy)) });
  session.out.write(`policy of ${name}: ${policyText(policy)}\n`);
}

async function remove(session: Session, name: string): Promise<void> {
  const { deleted } = await askCluster(session, 'deleteRange', { key: keyOf(name) });
  if (deleted === 0) throw new ExitError(exitCodes.error, `"${name}" has no policy of its own`);
  session.out.write(`removed the policy of ${name}\n`);
}

/** For a service, the policy that applies to it, which may be that of all. */
async function show(session: Session, name: string | undefined): Promise<void> {
  const { table, unreadable } = await readServiceRouting(session);
  const wanted = name === undefined || table.policies.has(name) ? name : everyService;
  const listed = [...table.policies].flatMap(([service, policy]) =>
    policy !== undefined && (wanted ?? service) === service ? [{ service, ...policy }] : [],
  );
  const broken = unreadable.filter(({ key }) =>
    wanted === undefined ? key.startsWith(policiesPrefix()) : key === policiesPrefix() + wanted,
  );
  for (const { key, problem } of broken) session.out.complain(`unreadable: ${key}: ${problem}`);
  if (name !== undefined && listed.length === 0) throw new ExitError(exitCodes.error, `no policy applies to "${name}"`);
  printService(session, {
    header: ['SERVICE', 'PREFER ZONE', 'MIN INSTANCES', 'FAILOVER', 'FAILBACK AFTER', 'WARNING'],
    rows: listed.map(({ service, preferZone, minInstances, failover, failbackMs, warning }) => [
      service,
      preferZone ? 'yes' : 'no',
      String(minInstances),
      failover.join(',') || '-',
      formatDuration(failbackMs),
      warning,
    ]),
    json: listed,
  });
}

function keyOf(name: string): Buffer {
  return Buffer.from(policiesPrefix() + name);
}
