// Takes the splits and aliases out of a restore whose change would leave a name without its instances. A backup may
// be from the middle of a deploy, or from before a renaming. The checks are those of `apply`.

import { printableLine } from '../../common/printable-text.ts';
import { everyService } from '../../registry/records/routing/routing-keys.ts';
import { aliasRecords, chainProblem, labelsOf } from '../../registry/records/routing/service-alias.ts';
import { rulesRecords } from '../../registry/records/routing/service-rules.ts';
import { type Split, splitText } from '../../registry/records/routing/split.ts';
import { emptiedServices } from '../../registry/resolve/split-parts.ts';
import { readInstances } from '../apply/plan-checks.ts';
import { readRoutingIfAllowed } from '../reads/routing-read.ts';
import { hiddenText, strandedText } from '../rules/alias-checks.ts';
import { readDivided } from '../rules/split-guard.ts';
import type { Session } from '../session.ts';
import type { BackupKeys } from './backup-keys.ts';
import type { RestorePlan } from './restore-plan.ts';

/** By key; undefined for a deletion. */
type Changes = ReadonlyMap<string, Buffer | undefined>;
/** The key, and the warning that says why it stays as it is. */
type Harm = readonly [string, string];

export async function dropHarmfulRouting(session: Session, plan: RestorePlan, backup: BackupKeys): Promise<void> {
  const harms = [
    ...(await splitHarms(session, await changesBelow(rulesRecords.prefix, plan, backup))),
    ...(await aliasHarms(session, await changesBelow(aliasRecords.prefix, plan, backup))),
  ];
  for (const [key, warning] of harms) {
    plan.puts.delete(key);
    session.out.complain(printableLine(`Warning: ${warning}`));
  }
  const keys = new Set(harms.map(([key]) => key));
  plan.deletions = plan.deletions.filter(({ key }) => !keys.has(key));
}

async function changesBelow(prefix: string, { deletions, puts }: RestorePlan, backup: BackupKeys): Promise<Changes> {
  const changes = new Map<string, Buffer | undefined>();
  for (const { key } of deletions) if (key.startsWith(prefix)) changes.set(key, undefined);
  const written = new Set(puts.keys().filter((key) => key.startsWith(prefix)));
  if (written.size > 0) for await (const [key, value] of backup.values(written)) changes.set(key, value);
  return changes;
}

async function splitHarms(session: Session, changes: Changes): Promise<Harm[]> {
  if (changes.size === 0) return [];
  const { rules } = (await readRoutingIfAllowed(session)).table;
  const harms: Harm[] = [];
  // A service without a split of its own has that of '*', so that one is decided first.
  const commonKey = rulesRecords.key(everyService);
  let common: Split = rules.splitOf(everyService);
  for (const key of [...changes.keys()].sort((a, b) => Number(b === commonKey) - Number(a === commonKey))) {
    const service = rulesRecords.nameOf(key);
    const parsed = rulesRecords.read(changes.get(key) ?? Buffer.from('{}'));
    // Hosts keep their last rules in place of unreadable ones.
    if ('problem' in parsed) continue;
    const split = parsed.value.split ?? (key === commonKey ? [] : common);
    const hides = split.some(({ percent }) => percent === 0) && splitText(split) !== splitText(rules.splitOf(service));
    if (hides && emptiedServices(split, await readDivided(session, service)).length > 0) {
      const cause = `their split (${splitText(split)}) hides every available instance`;
      harms.push([key, `the rules of ${service} are left out, because ${cause}`]);
    } else if (key === commonKey) common = split;
  }
  return harms;
}

async function aliasHarms(session: Session, changes: Changes): Promise<Harm[]> {
  if (changes.size === 0) return [];
  const instances = await readInstances(session);
  const aliases = new Map((await readRoutingIfAllowed(session)).table.aliases);
  const restored = [...changes.values()].flatMap((value) => aliasRecords.parse(value)?.service ?? []);
  const targets = labelsOf([...aliases.values(), ...restored]);
  const harms: Harm[] = [];
  // Deletions come first, so a chain is one that would stay.
  for (const [key, value] of changes) {
    const [alias, service] = [aliasRecords.nameOf(key), aliasRecords.parse(value)?.service];
    const cause =
      strandedText({ alias, before: aliases.get(alias), after: service }, instances) ??
      (service &&
        (hiddenText(alias, instances.get(alias) ?? []) ?? chainProblem(aliases, { alias, service }, targets)));
    if (cause) harms.push([key, `the alias ${alias} is left as it is, because ${cause}`]);
    else if (service === undefined) aliases.delete(alias);
    else aliases.set(alias, service);
  }
  return harms;
}
