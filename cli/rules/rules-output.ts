// The output that the commands for rules and splits share: a change, the records that are unreadable,
// and the hosts that ignore rules.

import type { RulesTable } from '../../registry/catalog/rules-table.ts';
import { everyService } from '../../registry/records/routing/routing-keys.ts';
import { type RulesChange, rulesChangeText, rulesRecords } from '../../registry/records/routing/service-rules.ts';
import { readServiceRouting } from '../reads/routing-read.ts';
import type { Session } from '../session.ts';
import { readOwnRules } from './rules-record.ts';

export async function printChange(session: Session, service: string, change: RulesChange): Promise<void> {
  const text = `rules of ${service}: ${rulesChangeText(change) || 'unchanged'}`;
  session.out.write(`${session.printer.format === 'json' ? JSON.stringify({ service, ...change }) : text}\n`);
}

/** Rejects if the record of `name` is unreadable, and reports the others that matter on stderr. */
export async function readShownRules(session: Session, name: string | undefined): Promise<RulesTable> {
  const { table, unreadable } = await readServiceRouting(session);
  if (name !== undefined) await readOwnRules(session, name);
  const prefix = rulesRecords.prefix + (name === undefined ? '' : everyService);
  for (const { key, problem } of unreadable) {
    if (key.startsWith(prefix)) session.out.complain(`unreadable: ${key}: ${problem}`);
  }
  return table.rules;
}
