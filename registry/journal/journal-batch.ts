// The stored form of the journal: each key has a batch of entries, and its name is the time of
// writing. So a time selects a range of keys, and the oldest entries can be deleted with one call.
//
//     /rollcall/journal/01766491500123  {"through":817,"entries":[…]}

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { type JournalEntry, packEntry, unpackEntry } from '../records/journal/journal-entry.ts';
import { journalPrefix } from '../records/key-kinds.ts';
import { type KnownMembers, parseKnownMembers } from './member-changes.ts';

export interface JournalBatch {
  /** The entries have everything that happened up to this store revision. */
  readonly through: number;
  readonly entries: readonly JournalEntry[];
  /** The members of the cluster at that time; undefined if unknown. */
  readonly members?: KnownMembers | undefined;
}

/** Until the year 5138. */
const timeDigits = 14;

export function batchKey(writtenMs: number, prefix?: string): string {
  return `${journalPrefix(prefix)}${String(Math.max(0, Math.floor(writtenMs))).padStart(timeDigits, '0')}`;
}

/** When the batch with this key was written; undefined if the key is none of a batch. */
export function batchTime(key: string, prefix?: string): number | undefined {
  const name = key.slice(journalPrefix(prefix).length);
  return /^\d{14}$/.test(name) ? Number(name) : undefined;
}

/** The batches that were written at or after `sinceMs`. */
export function batchesSince(sinceMs: number, prefix?: string): KeyRange {
  return { key: Buffer.from(batchKey(sinceMs, prefix)), rangeEnd: prefixRange(journalPrefix(prefix)).rangeEnd };
}

/** The batches that were written at or after `fromMs` and before `toMs`. */
export function batchesBetween(fromMs: number, toMs: number, prefix?: string): KeyRange {
  return { key: Buffer.from(batchKey(fromMs, prefix)), rangeEnd: Buffer.from(batchKey(toMs, prefix)) };
}

export function formatBatch({ through, entries, members }: JournalBatch): string {
  return JSON.stringify({ through, members, entries: entries.map(packEntry) });
}

/** Skips what it cannot read: one damaged entry must not hide the others. */
export function parseBatch(value: Buffer): JournalBatch {
  try {
    const { through, entries, members } = JSON.parse(value.toString()) as Partial<Record<string, unknown>>;
    const known = parseKnownMembers(members);
    return {
      ...(known === undefined ? {} : { members: known }),
      through: Number.isSafeInteger(through) ? (through as number) : 0,
      entries: (Array.isArray(entries) ? entries : []).flatMap((packed: unknown) => unpackEntry(packed) ?? []),
    };
  } catch {
    return { through: 0, entries: [] };
  }
}
