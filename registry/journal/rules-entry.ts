// The entry for a change of a service's traffic rules. It compares the stored values, so it is also
// right for a change that was made with `put` or by a restore. Pure.

import { type Event, EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { ChangeNote } from '../model/change-note.ts';
import type { JournalEntry } from '../model/journal-entry.ts';
import { rulesChangeText } from '../model/rules-change.ts';
import { noRules, parseRules } from '../model/service-rules.ts';

type RulesFacts = Pick<JournalEntry, 'actor' | 'cause' | 'event' | 'kind' | 'name' | 'service'>;

/** `name` is the last part of the key. Undefined if the rules are the same as before. */
export function rulesFacts(name: string, event: Event, note: ChangeNote | undefined): RulesFacts | undefined {
  const change = changeText(event);
  if (change === '' || name === '') return undefined;
  const cause = note?.why ? `${change}; ${note.why}` : change;
  return { kind: 'rules', event: 'rules-changed', service: name, name, cause, actor: note?.by ?? '' };
}

function changeText({ kv, prevKv, type }: Event): string {
  const read = (record: KeyValue | undefined) => (record === undefined ? { value: noRules } : parseRules(record.value));
  const [before, after] = [read(prevKv), read(type === EventEventType.PUT ? kv : undefined)];
  if ('problem' in after) return `unreadable: ${after.problem}`;
  if ('value' in before) return rulesChangeText({ before: before.value, after: after.value });
  return `${rulesChangeText({ before: noRules, after: after.value }) || 'removed'}; the rules were unreadable`;
}
