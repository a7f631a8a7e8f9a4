// The entry of the journal for a change of the tags that follow checks. Pure.

import { checkedTags, tagText } from '../records/instances/checked-tags.ts';
import type { Instance } from '../records/instances/instance.ts';
import type { JournalEntry } from '../records/journal/journal-entry.ts';

type Facts = Pick<JournalEntry, 'cause' | 'event' | 'kind' | 'name' | 'node' | 'service' | 'slot'>;

/** Undefined if both have the same such tags. `before` is undefined for a new instance. */
export function tagsFacts(before: Instance | undefined, after: Instance): Facts | undefined {
  const [had, has] = [before === undefined ? [] : checkedTags(before), checkedTags(after)];
  const changed = [...has.filter((tag) => !had.includes(tag)), ...had.filter((tag) => !after.tags.includes(tag))];
  if (changed.length === 0) return undefined;
  const { id: name, node, service, slot } = after;
  const cause = changed.map((tag) => tagText(after, tag)).join('; ');
  return { kind: 'tags', event: 'tags-changed', service, slot, name, node, cause };
}
