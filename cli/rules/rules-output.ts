// The output that the commands for rules and splits share: a change, the records that are unreadable,
// and the hosts that ignore rules.

import type { RulesTable } from '../../registry/catalog/rules-table.ts';
import type { ReaderRecord } from '../../registry/records/reports/reader-record.ts';
import { everyService } from '../../registry/records/routing/routing-keys.ts';
import { type RulesChange, rulesChangeText, rulesRecords } from '../../registry/records/routing/service-rules.ts';
import { listed } from '../format/columns.ts';
import { recordedReaders } from '../reads/node-read.ts';
import { readServiceRouting } from '../reads/routing-read.ts';
import type { Session } from '../session.ts';
import { readOwnRules } from './rules-record.ts';

export async function printChange(session: Session, service: string, change: RulesChange): Promise<void> {
  const text = `rules of ${service}: ${rulesChangeText(change) || 'unchanged'}`;
  session.out.write(`${session.printer.format === 'json' ? JSON.stringify({ service, ...change }) : text}\n`);
  if (Object.keys(change.after).length > 0) await warnOfOldReaders(session);
}

/** Rejects if the record of `name` is unreadable, and reports the others that matter on stderr. */
export async function readShownRules(session: Session, name: string | undefined): Promise<RulesTable> {
  const { table, unreadable } = await readServiceRouting(session);
  if (name !== undefined) await readOwnRules(session, name);
  const prefix = rulesRecords.prefix + (name === undefined ? '' : everyService);
  for (const { key, problem } of unreadable) {
    if (key.startsWith(prefix)) session.out.complain(`unreadable: ${key}: ${problem}`);
  }
  if (table.rules.own.size > 0) await warnOfOldReaders(session);
  return table.rules;
}

/** Undefined if all readers know rules. */
export function oldReadersText(readers: readonly ReaderRecord[]): string | undefined {
  const names = [...new Set(readers.filter(({ knowsRules }) => !knowsRules).map(({ name }) => name))];
  if (names.length === 0) return undefined;
  return `older releases ignore rules and splits, and also use hidden instances: ${listed(names)}`;
}

/** Never rejects, because the change has been made. */
export async function warnOfOldReaders(session: Session): Promise<void> {
  const text = oldReadersText(await recordedReaders(session).catch(() => []));
  if (text !== undefined) session.out.complain(`Warning: ${text}`);
}
