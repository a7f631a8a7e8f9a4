// An instance that flaps writes an entry every few seconds, which would hide everything else. In
// the list of events, its changes are one line, at the place of the latest.

import { type JournalEntry, subjectOf } from '../../../registry/records/journal/journal-entry.ts';

/** Fewer changes in a row are listed one by one. */
const runMin = 4;
/** A longer pause ends a run. */
const pauseMaxMs = 300_000;

interface Run {
  readonly latest: JournalEntry;
  /** Its oldest entry so far. */
  oldest: JournalEntry;
  length: number;
  changes: number;
}

/** `entries`: latest first, as is the result. */
export function withoutFlapping(entries: readonly JournalEntry[]): readonly JournalEntry[] {
  const open = new Map<string, Run>();
  const runs = entries.map((entry) => {
    const subject = subjectOf(entry);
    const known = open.get(subject);
    const continues =
      entry.event === 'status' && known?.latest.event === 'status' && known.oldest.firstMs - entry.atMs <= pauseMaxMs;
    if (!continues) {
      const run: Run = { latest: entry, oldest: entry, length: 1, changes: entry.count };
      open.set(subject, run);
      return run;
    }
    known.oldest = entry;
    known.length++;
    known.changes += entry.count;
    return known;
  });
  return entries.flatMap((entry, index) => {
    const { latest, oldest, length, changes } = runs[index]!;
    if (length < runMin) return [entry];
    return entry === latest ? [{ ...entry, count: changes, firstMs: oldest.firstMs }] : [];
  });
}
