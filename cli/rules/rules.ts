// `service rules set`, `unset`, `show` and `remove`: how proxies treat the traffic to a service. The
// flags are made from the table of traffic settings.

import { type OptionTable, propertyName } from '../../common/config/option.ts';
import { appliedRules } from '../../registry/catalog/applied-rules.ts';
import { everyService, policyName } from '../../registry/records/routing/routing-keys.ts';
import { noRules } from '../../registry/records/routing/service-rules.ts';
import {
  type SettingField,
  settingFields,
  type TrafficSettings,
  trafficSettings,
} from '../../registry/records/routing/traffic-settings.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { readAnySpelling } from '../reads/all-layouts.ts';
import { similarServices } from '../reads/known-names.ts';
import { serviceOrAllOf, usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';
import { ruleNotes } from './rule-notes.ts';
import { printChange, readShownRules } from './rules-output.ts';
import { changeRules, readOwnRules, removeRules, withGrantAdvice } from './rules-record.ts';
import { guardRemoval } from './split-guard.ts';

const actions = ['set', 'unset', 'show', 'remove'];
const usage = 'set NAME --FLAG VALUE… | unset NAME --FLAG… | show [NAME] | remove NAME';

const options: OptionTable = {
  ...Object.fromEntries(
    Object.values(trafficSettings).map(({ help, name, placeholder }) => [
      name,
      { kind: 'string', default: undefined, isValueOptional: true, section: 'Flags', placeholder, help },
    ]),
  ),
  force: flag("with remove: even if the split of '*' then hides every available instance"),
};

interface GivenSetting {
  readonly field: SettingField;
  /** Empty if the flag has no value. */
  readonly text: string;
}

export const serviceRules = defineVerb({
  name: 'service rules',
  usage,
  summary: 'sets time limits and balancing for the traffic to a service, on all hosts',
  details: [
    'set and unset change only the rules that they name. remove removes all of them, and the split.',
    "The rules of '*' apply to every service, except for those that the service sets itself.",
  ].join('\n'),
  options,
  words: actions,
  onlyReads: ({ args }) => args[0] === 'show',
  async run({ args: [action = '', ...args], given, values, session }) {
    if (!actions.includes(action)) throw usageError(`service rules needs one of: ${usage}`);
    const settings = settingFields.flatMap((field) => {
      const { name } = trafficSettings[field];
      return given.has(name) ? { field, text: String(values[propertyName(name)] ?? '') } : [];
    });
    checkFlags(action, settings);
    if (values.force && action !== 'remove') throw usageError('--force is a flag of "service rules remove"');
    if (action === 'show' && args.length === 0) return show(session, undefined);
    const service = serviceOrAllOf(args, `service rules ${action}`);
    if (action === 'show') return show(session, policyName(service));
    try {
      if (action === 'set') await set(session, service, Object.fromEntries(settings.map(parsed)));
      else if (action === 'unset') await unset(session, policyName(service), settings);
      else await remove(session, service, values.force === true);
    } catch (error) {
      throw withGrantAdvice(error as Error, policyName(service));
    }
    return 0;
  },
});

function checkFlags(action: string, settings: readonly GivenSetting[]): void {
  const takesFlags = action === 'set' || action === 'unset';
  if (takesFlags && settings.length === 0) {
    throw usageError(`service rules ${action} needs a flag, such as --idle-timeout; --help lists them`);
  }
  for (const { field, text } of settings) {
    const { name } = trafficSettings[field];
    if (!takesFlags) throw usageError(`--${name} is a flag of "service rules set" and "service rules unset"`);
    if (action === 'unset' && text !== '') {
      throw usageError(`--${name}: unexpected value "${text}"; write "service rules unset NAME --${name}"`);
    }
  }
}

function parsed({ field, text }: GivenSetting): [SettingField, number | string] {
  const { expected, name, parse } = trafficSettings[field];
  const value = parse(text);
  if (value !== undefined) return [field, value];
  throw usageError(`--${name}: ${text === '' ? 'needs a value' : `"${text}" is not valid`}: expected ${expected}`);
}

async function set(session: Session, service: string, settings: TrafficSettings): Promise<void> {
  const name = policyName(service);
  const change = await changeRules(session, { name }, () => settings);
  await printChange(session, name, change);
  // The change has been made, so a read that fails costs only a note.
  const instances = name === everyService ? undefined : await readAnySpelling(session, service).catch(() => undefined);
  const { protocol } = { ...(await readOwnRules(session, everyService).catch(() => noRules)), ...change.after };
  const notes = ruleNotes(settings, { protocol, instances: instances ?? [] });
  if (instances?.length === 0) {
    notes.push(`${service} has no instance yet${await similarServices(session, service).catch(() => '')}`);
    if (service.includes('.')) notes.push('rules belong to a whole service, so name it without a tag or a domain');
  }
  for (const note of notes) session.out.complain(`Note: ${note}`);
}

async function unset(session: Session, name: string, settings: readonly GivenSetting[]): Promise<void> {
  const patch = Object.fromEntries(settings.map(({ field }) => [field, undefined]));
  await printChange(session, name, await changeRules(session, { name }, () => patch));
  const common = await readOwnRules(session, everyService).catch(() => noRules);
  for (const { field } of settings) {
    const [setting, value] = [trafficSettings[field], common[field]];
    if (value !== undefined) session.out.complain(`Note: ${setting.name} ${setting.format(value)} applies, from '*'`);
  }
}

async function remove(session: Session, service: string, isForced: boolean): Promise<void> {
  const name = policyName(service);
  await guardRemoval(session, { service, isForced });
  const before = await removeRules(session, name);
  if (before === undefined) throw new ExitError(exitCodes.error, `"${name}" has no rules of its own`);
  const isDescribed = Object.keys(before).length > 0 || session.printer.format === 'json';
  if (isDescribed) await printChange(session, name, { before, after: noRules });
  else session.out.write(`rules of ${name}: removed\n`);
}

async function show(session: Session, name: string | undefined): Promise<number> {
  const table = await readShownRules(session, name);
  const services = name === undefined ? [...table.own.keys()] : [name];
  const rows = services.flatMap((service) =>
    appliedRules(table, service).map((it) => [service, it.name, it.value, it.isInherited ? everyService : service]),
  );
  if (rows.length === 0 && session.printer.format !== 'json') {
    session.out.write(name === undefined ? 'no service has rules\n' : `no rules apply to ${name}\n`);
    return 0;
  }
  const json = services.map((service) => {
    const [rules, own] = [table.of(service), table.own.get(service) ?? noRules];
    return { service, rules, inherited: Object.keys(rules).filter((field) => !(field in own)) };
  });
  printService(session, { header: ['SERVICE', 'RULE', 'VALUE', 'FROM'], rows, json });
  return 0;
}
