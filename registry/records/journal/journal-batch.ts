// The stored form of the journal: each key has a batch of entries, and its name is the time of
// writing. So a time selects a range of keys, and the oldest entries can be deleted with one call.
//
//     /rollcall/journal/01766491500123  {"through":817,"entries":[…]}

import * as v from 'valibot';
import type { KeyRange } from '../../../common/client/prefix-range.ts';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareRecord } from '../declaration.ts';
import { aged, dayMs } from '../lifetimes.ts';
import { type JournalEntry, packEntry, unpackEntry } from './journal-entry.ts';

export const journalAgeMaxMs: number = 7 * dayMs;

/** `field.list` would take a third of the time that a command needs for the journal. */
function unpackEntries(packed: unknown): JournalEntry[] {
  return Array.isArray(packed) ? packed.map(unpackEntry).filter((entry) => entry !== undefined) : [];
}

/** A batch of the journal. */
export const journalRecords = declareRecord({
  key: 'journal/TIME',
  description: 'a batch of the [history](history.md)',
  writers: ['keeper'],
  lifetime: aged(journalAgeMaxMs, 'the key was written', { keepsLast: true }),
  schema: v.object({
    /** The entries have everything that happened up to this store revision. */
    through: field.count,
    entries: field.mapped(v.optional(v.unknown(), []), unpackEntries),
    /** The members of the cluster at that time, so that the next keeper continues with them. */
    members: field.optional(
      v.object({
        /** By name: whether the member accepts connections. */
        reachable: field.dictionary(v.boolean()),
        /** The leader's name; empty if there is none. */
        leader: v.string(),
      }),
    ),
  }),
  format: ({ through, members, entries }) => JSON.stringify({ through, members, entries: entries.map(packEntry) }),
  unreadable: 'empty',
});
export type JournalBatch = RecordOf<typeof journalRecords>;

export type KnownMembers = NonNullable<JournalBatch['members']>;

/** Until the year 5138. */
const timeDigits = 14;

export function batchKey(writtenMs: number, prefix?: string): string {
  return `${journalRecords.under(prefix).prefix}${String(Math.max(0, Math.floor(writtenMs))).padStart(timeDigits, '0')}`;
}

/** When the batch with this key was written; undefined if the key is none of a batch. */
export function batchTime(key: string, prefix?: string): number | undefined {
  const name = journalRecords.under(prefix).nameOf(key);
  return /^\d{14}$/.test(name) ? Number(name) : undefined;
}

/** The batches that were written at or after `sinceMs`. */
export function batchesSince(sinceMs: number, prefix?: string): KeyRange {
  return { key: Buffer.from(batchKey(sinceMs, prefix)), rangeEnd: journalRecords.under(prefix).range.rangeEnd };
}

/** The batches that were written at or after `fromMs` and before `toMs`. */
export function batchesBetween(fromMs: number, toMs: number, prefix?: string): KeyRange {
  return { key: Buffer.from(batchKey(fromMs, prefix)), rangeEnd: Buffer.from(batchKey(toMs, prefix)) };
}
