// `service policy set`, `show` and `remove`: where the clients of a service are sent.

import { formatDuration } from '../../common/runtime/units.ts';
import { everyService, policyName } from '../../registry/records/routing/routing-keys.ts';
import { policyRecords, policyText, type ServicePolicy } from '../../registry/records/routing/service-policy.ts';
import { storeOf } from '../cluster-call.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { readServiceRouting, warnOfAlias } from '../reads/routing-read.ts';
import { deployerOf, withRoleAdvice } from '../role-advice.ts';
import { serviceOrAllOf, usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb } from '../verb.ts';
import { policyOf, policyOptions, readFailoverCheck } from './policy-options.ts';

export const servicePolicy = defineVerb({
  name: 'service policy',
  usage: 'set NAME [flags] | show [NAME] | remove NAME',
  summary: 'sets which instances the clients of a service get: by zone, datacenter and warnings',
  details: "set replaces the whole policy. The name '*' stands for all services without a policy of their own.",
  options: policyOptions,
  words: ['set', 'show', 'remove'],
  async run({ args: [action, ...args], given, values, session }) {
    const stray = action === 'set' ? undefined : Object.keys(policyOptions).find((name) => given.has(name));
    if (stray !== undefined) throw usageError(`--${stray} is a flag of "service policy set"`);
    if (action === 'set') await set(session, nameOf(args, action), policyOf(values, given));
    else if (action === 'remove') await remove(session, nameOf(args, action));
    else if (action === 'show') await show(session, args.length === 0 ? undefined : nameOf(args, action));
    else throw usageError('service policy needs one of: set NAME [flags], show [NAME], remove NAME');
    return 0;
  },
});

function nameOf(args: readonly string[], action: string): string {
  return policyName(serviceOrAllOf(args, `service policy ${action}`));
}

async function set(session: Session, name: string, policy: ServicePolicy): Promise<void> {
  if (policy.failover.length > 0) {
    const why = (await readFailoverCheck(session))(policy);
    if (why !== undefined) throw new ExitError(exitCodes.error, `--failover: ${why}`);
  }
  await withRoleAdvice(policyRecords.put(storeOf(session), name, policy), deployerOf(name));
  await warnOfAlias(session, name);
  print(session, `policy of ${name}: ${policyText(policy, session.words)}`, { service: name, ...policy });
}

async function remove(session: Session, name: string): Promise<void> {
  const hasExisted = await withRoleAdvice(policyRecords.delete(storeOf(session), name), deployerOf(name));
  if (!hasExisted) throw new ExitError(exitCodes.error, `"${name}" has no policy of its own`);
  print(session, `removed the policy of ${name}`, { service: name, removed: true });
}

function print({ out, printer }: Session, text: string, json: object): void {
  out.write(`${printer.format === 'json' ? JSON.stringify(json) : text}\n`);
}

/** For a service, the policy that applies to it, which may be that of all. */
async function show(session: Session, name: string | undefined): Promise<void> {
  const { table, unreadable } = await readServiceRouting(session);
  const wanted = name === undefined || table.policies.has(name) ? name : everyService;
  const listed = [...table.policies].flatMap(([service, policy]) =>
    policy !== undefined && (wanted ?? service) === service ? [{ service, ...policy }] : [],
  );
  const broken = unreadable.filter(({ key }) =>
    wanted === undefined ? key.startsWith(policyRecords.prefix) : key === policyRecords.key(wanted),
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
