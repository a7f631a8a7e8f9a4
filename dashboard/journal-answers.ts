// What a page gets from the journal: events, and the registry at an earlier time. Each answer is null while
// the journal or the registry is still being read, so that the page does not take them for empty.

import { ApiError, Status } from '../common/wire/api/status.ts';
import { selectEntries } from '../registry/journal/journal-queries.ts';
import { severityOf } from '../registry/overview/instance-state.ts';
import { registryAt } from '../registry/overview/past.ts';
import { changeTexts, type JournalEntry } from '../registry/records/journal/journal-entry.ts';
import { dayMs } from '../registry/records/lifetimes.ts';
import type { Dashboard } from './dashboard.ts';
import type { FoundEvents, Past, PastDetails } from './messages.ts';
import { instancesMax } from './service-details.ts';

/** The latest ones; `rollcall service history` prints all. */
const eventsMax = 500;
const wordsMax = 16;

type Source = Pick<Dashboard, 'journal' | 'registry'>;

export interface EventSearch {
  readonly words: string;
  readonly untilMs?: number | undefined;
  /** How far the clock of the person is ahead of UTC. */
  readonly offsetMs: number;
}

export function foundEvents({ journal }: Source, search: EventSearch): FoundEvents | null {
  if (!isRead(journal)) return null;
  const found = matchingEntries(journal.entries(), search);
  return { entries: found.slice(-eventsMax).reverse(), total: found.length, startMs: journal.startMs };
}

/**
 * Oldest first. `service:web` and `node:host-3` select as `service history` does. Each other word must occur in the
 * entry, or be the beginning of its time: `19:22`.
 */
export function matchingEntries(entries: readonly JournalEntry[], search: EventSearch): readonly JournalEntry[] {
  const all = search.words.split(/\s+/).filter(Boolean).slice(0, wordsMax);
  const [service, node] = ['service:', 'node:'].map((key) => {
    const at = all.findIndex((word) => word.startsWith(key));
    return at === -1 ? undefined : all.splice(at, 1)[0]!.slice(key.length) || undefined;
  });
  const words = all.map((word) => word.toLowerCase().replace(/^is:/, ''));
  return selectEntries(entries, { service, node, untilMs: search.untilMs }).filter((entry) => {
    if (words.length === 0) return true;
    const { actor, atMs, cause, event, former, name } = entry;
    const state = entry.after && changeTexts(entry).after;
    const text = [event, entry.service, name, entry.node, cause, actor, state, former?.address].join(' ').toLowerCase();
    const time = (): string => new Date((atMs + search.offsetMs) % dayMs).toISOString().slice(11, 19);
    return words.every((word) => text.includes(word) || (/^\d\d?:/.test(word) && time().startsWith(word)));
  });
}

/** With a label, the details of that service. */
export function pastOf({ journal, registry }: Source, atMs: number, label?: string): Past | PastDetails | null {
  if (!isRead(journal) || registry.freshness === 'loading') return null;
  if (journal.startMs === undefined || atMs < journal.startMs)
    throw new ApiError(Status.NOT_FOUND, 'the journal does not reach back to that time');
  const { nodes, services } = registryAt(registry.catalog, journal.entries(), atMs);
  if (label === undefined) return { at: atMs, nodes, services: services.map(({ row }) => row) };
  const all = services.find(({ row }) => row.label === label)?.instances ?? [];
  const worst = all.toSorted((a, b) => severityOf(b.state) - severityOf(a.state)).slice(0, instancesMax);
  return {
    total: all.length,
    instances: worst.map(({ address: place, errors, id, node, problem, slot, state, tags }) => ({
      id,
      slot,
      node,
      place,
      tags,
      state: errors === undefined ? state : 'errors',
      problem: errors?.text ?? problem(),
    })),
  };
}

function isRead(journal: Source['journal']): boolean {
  if (journal.isRead || journal.problem === undefined) return journal.isRead;
  throw new ApiError(Status.UNAVAILABLE, `the journal cannot be read: ${journal.problem}`);
}
