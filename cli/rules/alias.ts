// `service alias`: gives a service another name, so that it can be renamed while clients still use the old one.

import { printableLine } from '../../common/printable-text.ts';
import { isOlder, put, remove } from '../../common/wire/api/txn.ts';
import { labelOfService, quoted } from '../../registry/records/names/dns-label.ts';
import { aliasRecords, chainProblem } from '../../registry/records/routing/service-alias.ts';
import { byService } from '../../registry/resolve/split-parts.ts';
import { changeWithNote } from '../change-author.ts';
import { storeOf } from '../cluster-call.ts';
import { failure } from '../exit-error.ts';
import { surveyAllLayouts } from '../reads/all-layouts.ts';
import { similarServices } from '../reads/known-names.ts';
import { readRows } from '../reads/registry-read.ts';
import { readRoutingIfAllowed, routingOf } from '../reads/routing-read.ts';
import { deployerOf, withRoleAdvice } from '../role-advice.ts';
import { isPlainServiceName, usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';
import { hiddenText, unguardedText } from './alias-checks.ts';

const usage = 'set ALIAS SERVICE [--force] | list | remove ALIAS';

export const serviceAlias = defineVerb({
  name: 'service alias',
  usage,
  summary: 'makes another name lead to a service',
  details:
    'The alias works in DNS, at virtual addresses, in the proxy and in the health API. Rules, intentions and ACLs\n' +
    'are those of the service. "rollcall service callers ALIAS" lists the hosts that still use the alias.',
  options: {
    force: flag(
      'set the alias although it hides available instances, or its service has no instance or less protection',
    ),
  },
  words: ['set', 'list', 'remove'],
  onlyReads: ({ args }) => args[0] === 'list' || args[0] === 'show',
  async run({ args: [action, ...names], values, session }) {
    const [alias = '', service = ''] = names.map(validName);
    if (values.force && action !== 'set') throw usageError('--force is a flag of "service alias set"');
    if (action === 'set' && names.length === 2) await set(session, { alias, service, isForced: values.force });
    else if (action === 'remove' && names.length === 1) await removeAlias(session, alias);
    else if ((action === 'list' || action === 'show') && names.length === 0) await list(session);
    else throw usageError(`service alias needs one of: ${usage}`);
    return 0;
  },
});

function validName(name: string): string {
  if (isPlainServiceName(name)) return name;
  throw usageError(`${quoted(name)} is not the name of one service`);
}

interface NewAlias {
  readonly alias: string;
  readonly service: string;
  readonly isForced: boolean;
}

async function set(session: Session, { alias, service, isForced }: NewAlias): Promise<void> {
  const label = labelOfService(alias);
  const { revision, rows } = await withRoleAdvice(readRows(session, aliasRecords.prefix), deployerOf(label));
  const problem = chainProblem(routingOf(rows).table.aliases, { alias, service });
  if (problem !== undefined) throw failure(problem);
  const survey = await surveyAllLayouts(session, () => (each) => [label, labelOfService(service)].includes(each.label));
  const instances = byService(survey.instances.map(({ instance }) => instance));
  const [target] = instances.get(labelOfService(service)) ?? [];
  const { byLabel } = (await readRoutingIfAllowed(session)).table.intentions;
  const objections = [
    hiddenText(alias, instances.get(label) ?? []),
    target === undefined ? `${service} has no instance${await similarServices(session, service)}` : undefined,
    unguardedText({ alias, service }, (name) => byLabel.get(name)?.mode === 'enforce'),
  ].filter((text) => text !== undefined);
  if (objections.length > 0 && !isForced)
    throw failure(`${objections.join('; ')}; nothing has changed, and --force overrides this`);
  for (const text of objections) session.out.complain(printableLine(`Warning: ${text}`));
  // The health API tells spellings apart.
  const record = put(aliasRecords.key(label), aliasRecords.format({ service: target?.service ?? service }));
  // Two commands at once could make a chain.
  const isAlone = isOlder(aliasRecords.range, revision + 1);
  if (!(await withRoleAdvice(changeWithNote(session, [record], '', [isAlone]), deployerOf(label)))) {
    throw failure('somebody else has just changed an alias; nothing has changed, so run this again');
  }
  session.out.write(`${alias} leads to ${service}\n`, { alias: label, service });
}

async function removeAlias(session: Session, alias: string): Promise<void> {
  const label = labelOfService(alias);
  const stored = await withRoleAdvice(aliasRecords.getRaw(storeOf(session), label), deployerOf(label));
  if (stored === undefined) throw failure(`"${alias}" is not an alias`);
  await withRoleAdvice(changeWithNote(session, [remove(aliasRecords.key(label))], ''), deployerOf(label));
  session.out.write(`removed the alias ${alias}\n`, { alias: label, removed: true });
}

async function list(session: Session): Promise<void> {
  const { table, unreadable } = routingOf((await readRows(session, aliasRecords.prefix)).rows);
  const aliases = [...table.aliases].map(([alias, service]) => ({ alias, service }));
  printService(session, {
    header: ['ALIAS', 'SERVICE'],
    rows: aliases.map((it) => [it.alias, it.service]),
    json: aliases,
  });
  for (const { key, problem } of unreadable) session.out.complain(printableLine(`unreadable: ${key}: ${problem}`));
}
