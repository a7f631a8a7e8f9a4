// The entry for a change of a service's traffic rules or intention, or of an alias. It compares the stored values, so
// it is also right for a change that was made with `put` or by a restore. Pure.

import { type Event, EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import { intentionRecords } from '../records/intentions/intention.ts';
import { intentionChangeText } from '../records/intentions/intention-change.ts';
import type { ChangeNote } from '../records/journal/change-note.ts';
import type { JournalEntry } from '../records/journal/journal-entry.ts';
import { aliasChangeText, aliasRecords } from '../records/routing/service-alias.ts';
import { noRules, rulesChangeText, rulesRecords } from '../records/routing/service-rules.ts';

type RulesFacts = Pick<JournalEntry, 'actor' | 'cause' | 'event' | 'former' | 'kind' | 'name' | 'service'>;

const subjects = [
  { kind: rulesRecords, event: 'rules-changed', textOf: rulesText },
  { kind: aliasRecords, event: 'alias-changed', textOf: aliasText },
  { kind: intentionRecords, event: 'intention-changed', textOf: intentionText },
] as const;

/** Undefined for other keys, and if the record means the same as before. */
export function rulesFacts(
  { key, prefix }: { readonly key: string; readonly prefix: string },
  event: Event,
  note: ChangeNote | undefined,
): RulesFacts | undefined {
  const subject = subjects.find(({ kind }) => key.startsWith(kind.under(prefix).prefix));
  if (subject === undefined) return undefined;
  const [name, change] = [subject.kind.under(prefix).nameOf(key), subject.textOf(event)];
  if (change === '' || name === '') return undefined;
  const cause = note?.why ? `${change}; ${note.why}` : change;
  const former = subject.kind === rulesRecords ? formerRules(event) : undefined;
  return { kind: 'rules', event: subject.event, service: name, name, cause, actor: note?.by ?? '', former };
}

/** Undefined if the rules could not be read. */
function formerRules({ prevKv }: Event): JournalEntry['former'] {
  const before = prevKv === undefined ? { value: noRules } : rulesRecords.read(prevKv.value);
  return 'value' in before ? { ...(before.value.split && { split: before.value.split }) } : undefined;
}

function aliasText({ kv, prevKv, type }: Event): string {
  const [before, after] = [prevKv, type === EventEventType.PUT ? kv : undefined].map((it) =>
    aliasRecords.parse(it?.value),
  );
  return aliasChangeText(before, after);
}

function intentionText({ kv, prevKv, type }: Event): string {
  const read = (record: KeyValue | undefined) => (record ? intentionRecords.read(record.value) : { value: undefined });
  const [before, after] = [read(prevKv), read(type === EventEventType.PUT ? kv : undefined)];
  if ('problem' in after) return `unreadable: ${after.problem}`;
  if ('value' in before) return intentionChangeText({ before: before.value, after: after.value });
  return `${intentionChangeText({ before: undefined, after: after.value }) || 'removed'}; the intention was unreadable`;
}

function rulesText({ kv, prevKv, type }: Event): string {
  const read = (record: KeyValue | undefined) =>
    record === undefined ? { value: noRules } : rulesRecords.read(record.value);
  const [before, after] = [read(prevKv), read(type === EventEventType.PUT ? kv : undefined)];
  if ('problem' in after) return `unreadable: ${after.problem}`;
  if ('value' in before) return rulesChangeText({ before: before.value, after: after.value });
  return `${rulesChangeText({ before: noRules, after: after.value }) || 'removed'}; the rules were unreadable`;
}
