// The entry of the journal for a change of an instance's tags. Pure.

import { checkedTags, tagText } from '../records/instances/checked-tags.ts';
import type { Instance } from '../records/instances/instance.ts';
import { formerFacts } from '../records/journal/former-facts.ts';
import type { JournalEntry } from '../records/journal/journal-entry.ts';

type Facts = Pick<JournalEntry, 'cause' | 'event' | 'former' | 'kind' | 'name' | 'node' | 'service' | 'slot'>;

/** Undefined if both have the same tags. `before` is undefined for a new instance, of which only those of checks are news. */
export function tagsFacts(before: Instance | undefined, after: Instance): Facts | undefined {
  const [had, has] = before === undefined ? [[], checkedTags(after)] : [before.tags, after.tags];
  const changed = [...has.filter((tag) => !had.includes(tag)), ...had.filter((tag) => !has.includes(tag))];
  if (changed.length === 0) return undefined;
  const { id: name, node, service, slot } = after;
  const isPlain = (tag: string): boolean =>
    before !== undefined && !has.includes(tag) && !checkedTags(before).includes(tag);
  const cause = changed.map((tag) => (isPlain(tag) ? `lacks the tag ${tag}` : tagText(after, tag))).join('; ');
  const former = before && formerFacts({ tags: before.tags });
  return { kind: 'tags', event: 'tags-changed', service, slot, name, node, cause, former };
}
