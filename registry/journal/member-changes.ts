// What happened to the members of the cluster: added, removed, silent, back, elected. Pure: what
// was known and what is seen in, entries out.

import type { KnownMembers } from '../records/journal/journal-batch.ts';
import { keeperName as actor, type JournalEntry, journalEntry } from '../records/journal/journal-entry.ts';

const passing = { status: 'passing', isServing: true } as const;
const critical = { status: 'critical', isServing: false } as const;

/**
 * Without anything known, the members of now are only the beginning. `silentSince`: when a member
 * refused a connection for the first time, which is no proof yet.
 */
export function memberChanges(
  known: KnownMembers | undefined,
  seen: KnownMembers,
  atMs: number,
  silentSince: ReadonlyMap<string, number> = new Map(),
): JournalEntry[] {
  if (known === undefined) return [];
  const entry = (name: string, fields: Partial<JournalEntry> & Pick<JournalEntry, 'event'>): JournalEntry =>
    journalEntry({ atMs, kind: 'member', name, ...fields });
  const entries: JournalEntry[] = [];
  for (const [name, isReachable] of Object.entries(seen.reachable)) {
    const was = known.reachable[name];
    const after = isReachable ? passing : critical;
    if (was === undefined) {
      entries.push(entry(name, { event: 'registered', after, cause: 'added to the cluster' }));
    } else if (was !== isReachable) {
      const cause = isReachable ? 'accepts connections again' : 'accepts no connections on its client port';
      const time = isReachable ? atMs : (silentSince.get(name) ?? atMs);
      const state = { before: was ? passing : critical, after };
      entries.push(entry(name, { event: 'status', atMs: time, firstMs: time, ...state, cause, actor }));
    }
  }
  for (const [name, was] of Object.entries(known.reachable)) {
    if (seen.reachable[name] !== undefined) continue;
    const before = was ? passing : critical;
    entries.push(entry(name, { event: 'deregistered', before, cause: 'removed from the cluster' }));
  }
  if (seen.leader !== '' && seen.leader !== known.leader) {
    const cause = known.leader === '' ? 'elected leader' : `elected leader after ${known.leader}`;
    entries.push(entry(seen.leader, { event: 'status', before: passing, after: passing, cause }));
  }
  return entries;
}
