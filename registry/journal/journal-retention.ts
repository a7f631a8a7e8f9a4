// Decides what the journal forgets. Pure. The sweep deletes old batches. If there are too
// many entries, one window of batches after the other is thinned: repeated changes of one subject
// become one entry with a count. So instances that flap for hours do not push out the entry that
// says who deregistered another one. Only if that is not enough, the oldest window is dropped.

import { isMergeable, isReported, type JournalEntry, subjectOf } from '../records/journal/journal-entry.ts';
import { mergedEntry } from './pending-entries.ts';

export const journalEntriesMax = 20_000;
/** A window is rewritten in one transaction, which etcd limits to 1.5 MiB: about 1 KiB an entry. */
const windowEntriesMax = 1_500;
/** The latest batches stay as they are: people look at them most, and one is being written. */
const untouchedBatches = 10;

/** A stored batch: its time, which is its key, and its number of entries. */
export interface BatchSize {
  readonly writtenMs: number;
  readonly entries: number;
}

/** Batches to thin or drop, oldest first; never empty. */
export interface ForgottenWindow {
  readonly action: 'thin' | 'drop';
  readonly batches: readonly BatchSize[];
}

/**
 * What to do next; undefined if there are not too many entries. `batches`: oldest first.
 * `thinnedMs`: the last batch of the window that was thinned before; 0 if there was none.
 */
export function nextWindow(
  batches: readonly BatchSize[],
  thinnedMs: number,
  entriesMax: number = journalEntriesMax,
): ForgottenWindow | undefined {
  const total = batches.reduce((sum, { entries }) => sum + entries, 0);
  if (total <= entriesMax || batches.length <= 1) return undefined;
  const old = batches.slice(0, -untouchedBatches);
  const next = windowOf(old.filter(({ writtenMs }) => writtenMs > thinnedMs));
  if (next.length > 0) return { action: 'thin', batches: next };
  return { action: 'drop', batches: windowOf(batches) };
}

function windowOf(batches: readonly BatchSize[]): BatchSize[] {
  const window: BatchSize[] = [];
  let entries = 0;
  for (const batch of batches) {
    entries += batch.entries;
    if (window.length > 0 && entries > windowEntriesMax) break;
    window.push(batch);
  }
  return window;
}

/** The same history with repeated changes of status, and repeated errors, merged, in order. */
export function thinnedEntries(entries: readonly JournalEntry[]): JournalEntry[] {
  const open = new Map<string, JournalEntry>();
  const done: JournalEntry[] = [];
  for (const entry of entries) {
    const subject = subjectOf(entry);
    const before = open.get(subject);
    if (isMergeable(entry) || isReported(entry) || entry.kind === 'tags') {
      open.set(subject, before === undefined ? entry : mergedEntry(before, entry));
    } else {
      if (before !== undefined) done.push(before);
      open.delete(subject);
      done.push(entry);
    }
  }
  return [...done, ...open.values()].sort((a, b) => a.atMs - b.atMs || a.revision - b.revision);
}
