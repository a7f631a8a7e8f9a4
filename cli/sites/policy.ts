// `service policy set`, `unset`, `show` and `remove`: where the clients of a service are sent.

import { propertyName } from '../../common/config/option.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { everyService, policyName } from '../../registry/records/routing/routing-keys.ts';
import {
  policyDefaults,
  policyRecords,
  policyText,
  type ServicePolicy,
} from '../../registry/records/routing/service-policy.ts';
import { storeOf } from '../cluster-call.ts';
import { ExitError, exitCodes, orExit } from '../exit-error.ts';
import { readServiceRouting, warnOfAlias } from '../reads/routing-read.ts';
import { deployerOf, withRoleAdvice } from '../role-advice.ts';
import { serviceOrAllOf, usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb } from '../verb.ts';
import { type GivenFlags, policyFlags, withoutSettings, withSettings } from './policy-change.ts';
import { readFailoverCheck } from './policy-options.ts';

const usage = 'set NAME [flags] | unset NAME --FLAG… | show [NAME] | remove NAME';

export const servicePolicy = defineVerb({
  name: 'service policy',
  usage,
  summary: 'sets which instances the clients of a service get: by zone, datacenter and warnings',
  details:
    'set and unset change only the settings that they name. remove removes the whole policy.\n' +
    "The name '*' stands for all services without a policy of their own. A new policy begins as a copy of it,\n" +
    'unless set gets no flags.',
  options: policyFlags,
  words: ['set', 'unset', 'show', 'remove'],
  async run({ args: [action, ...args], given, values, session }) {
    const names = Object.keys(policyFlags).filter((name) => given.has(name));
    const [flags, stray] = [new Map(names.map((name) => [name, values[propertyName(name)]])), names[0]];
    if (stray !== undefined && action !== 'set' && action !== 'unset')
      throw usageError(`--${stray} is a flag of "service policy set" and "service policy unset"`);
    if (action === 'set') await set(session, nameOf(args, action), flags);
    else if (action === 'unset') await unset(session, nameOf(args, action), flags);
    else if (action === 'remove') await remove(session, nameOf(args, action));
    else if (action === 'show') await show(session, args.length === 0 ? undefined : nameOf(args, action));
    else throw usageError(`service policy needs one of: ${usage}`);
    return 0;
  },
});

function nameOf(args: readonly string[], action: string): string {
  return policyName(serviceOrAllOf(args, `service policy ${action}`));
}

async function set(session: Session, name: string, flags: GivenFlags): Promise<void> {
  // Mistakes in the flags need no cluster.
  const given = withSettings({ ...policyDefaults, preferZone: true }, flags);
  if (given.failover.length > 0) {
    const why = (await readFailoverCheck(session))(given);
    if (why !== undefined) throw new ExitError(exitCodes.error, `--failover: ${why}`);
  }
  // Without flags, the command exempts the service from the policy of all.
  const inherited = flags.size === 0 ? undefined : (await readServiceRouting(session)).table.policies.get(everyService);
  await change(session, name, (before) => withSettings(before ?? inherited ?? policyDefaults, flags));
}

async function unset(session: Session, name: string, flags: GivenFlags): Promise<void> {
  await change(session, name, (before) => {
    const after = withoutSettings(before ?? policyDefaults, flags);
    if (before === undefined) throw noOwnPolicy(name);
    return after;
  });
}

async function change(
  session: Session,
  name: string,
  changed: (before: ServicePolicy | undefined) => ServicePolicy,
): Promise<void> {
  const update = policyRecords.update(storeOf(session), name, (stored) => changed(stored?.record));
  const { after = policyDefaults } = await withRoleAdvice(orExit(update), deployerOf(name));
  await warnOfAlias(session, name);
  print(session, `policy of ${name}: ${policyText(after)}`, { service: name, ...after });
}

function noOwnPolicy(name: string): ExitError {
  return new ExitError(exitCodes.error, `"${name}" has no policy of its own`);
}

async function remove(session: Session, name: string): Promise<void> {
  const hasExisted = await withRoleAdvice(policyRecords.delete(storeOf(session), name), deployerOf(name));
  if (!hasExisted) throw noOwnPolicy(name);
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
