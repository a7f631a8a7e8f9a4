// When a host dies, all its instances expire together. In the list of events, such entries are one
// line.

import type { JournalEntry } from '../../../registry/records/journal/journal-entry.ts';

/** Entries are listed one by one up to this number. */
const singleMax = 2;
const apartMaxMs = 5_000;

/** Neighbors that say the same about different instances, in the given order. */
export function entryGroups(entries: readonly JournalEntry[]): readonly (readonly JournalEntry[])[] {
  const groups: JournalEntry[][] = [];
  for (const entry of entries) {
    const group = groups.at(-1);
    if (group !== undefined && saysTheSame(group.at(-1)!, entry)) group.push(entry);
    else groups.push([entry]);
  }
  return groups.flatMap((group) => (group.length > singleMax ? [group] : group.map((entry) => [entry])));
}

function saysTheSame(a: JournalEntry, b: JournalEntry): boolean {
  return (
    a.kind === 'instance' &&
    b.kind === 'instance' &&
    a.event === b.event &&
    a.after?.status === b.after?.status &&
    a.node === b.node &&
    a.cause === b.cause &&
    a.actor === b.actor &&
    Math.abs(a.atMs - b.atMs) < apartMaxMs
  );
}
