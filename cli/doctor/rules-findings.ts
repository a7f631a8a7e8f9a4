// What is wrong with traffic rules, splits and aliases. A cluster without them has no findings.

import { shellWord } from '../../common/shell-word.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { policyName } from '../../registry/records/routing/routing-keys.ts';
import { type Aliases, chainProblem, labelsOf } from '../../registry/records/routing/service-alias.ts';
import { rulesRecords } from '../../registry/records/routing/service-rules.ts';
import { type Split, splitText } from '../../registry/records/routing/split.ts';
import { byService, emptiedServices } from '../../registry/resolve/split-parts.ts';
import type { UnreadableInstance } from '../reads/registry-read.ts';
import { readRoutingIfAllowed } from '../reads/routing-read.ts';
import { hiddenText } from '../rules/alias-checks.ts';
import type { Session } from '../session.ts';
import { placeInstances } from '../sites/placed-instances.ts';
import { type Finding, ok, problem, shortened, warning } from './finding.ts';

const subject = 'rules';
/** Each costs a connection to its other datacenters. */
const placedMax = 10;

export async function rulesFindings(session: Session, instances: readonly Instance[]): Promise<Finding[]> {
  const { table, unreadable } = await readRoutingIfAllowed(session);
  const { rules } = table;
  const broken = shortened(unreadable.filter(({ key }) => key.startsWith(rulesRecords.prefix)).map(unreadableFinding));
  broken.push(...aliasFindings(table.aliases, instances));
  if (rules.own.size === 0) return broken;
  const emptied = [...byService(instances)].flatMap(([label, own]) => emptiedServices(rules.splitOf(label), own));
  const hidden = emptied.map(async (label, at) => {
    const chosen = at < placedMax ? (await placeInstances(session, label)).chosen : undefined;
    return hiddenFinding(label, rules.splitOf(label), chosen?.datacenter);
  });
  const findings = [...broken, ...shortened(await Promise.all(hidden))];
  return findings.length > 0 ? findings : [ok(subject, 'the traffic rules are readable')];
}

function aliasFindings(aliases: Aliases, instances: readonly Instance[]): Finding[] {
  if (aliases.size === 0) return [];
  const [own, targets] = [byService(instances), labelsOf(aliases.values())];
  const findings = [...aliases].flatMap(([alias, service]) => {
    const text = chainProblem(aliases, { alias, service }, targets) ?? hiddenText(alias, own.get(alias) ?? []);
    const remove = `run "rollcall service alias remove ${shellWord(alias)}"`;
    if (text !== undefined) return warning('aliases', text, `let only ${service} have instances, or ${remove}`);
    if (own.has(labelOfService(service))) return [];
    return warning('aliases', `${alias} leads to ${service}, which has no instance here`, `start one, or ${remove}`);
  });
  return shortened(findings);
}

function unreadableFinding({ key, problem: why }: UnreadableInstance): Finding {
  const name = rulesRecords.nameOf(key);
  const command = name === policyName(name) ? `service rules remove ${shellWord(name)}` : `del ${shellWord(key)}`;
  return problem(subject, `${key} cannot be read: ${why}`, `run "rollcall ${command}", and set the rules again`);
}

/** `fallback`: the datacenter that still has an instance for clients. */
function hiddenFinding(label: string, split: Split, fallback: string | undefined): Finding {
  const text = `the split ${splitText(split)} hides every available instance of ${label}`;
  const advice = `start an instance that it does not hide, or change it with "rollcall service split ${label} …"`;
  if (fallback === undefined) return problem(subject, text, advice);
  return warning(subject, `${text} here, so clients get a fallback in ${fallback}`, advice);
}
