// Entries of the journal in words.

import {
  isLost,
  isUnreadable,
  type JournalEntry,
  namesInstance,
  spanText,
  stateWord,
  subjectText,
} from '../../../registry/records/journal/journal-entry.ts';
import type { Mark } from './mark-shapes.ts';
import { exactText } from './time-text.ts';

/** The shape and color of an entry: how good the news is. */
export function entryState(entry: JournalEntry): Mark {
  const { event, after } = entry;
  if (event === 'errors') return 'errors';
  if (event === 'no-instance') return 'critical';
  if (after?.isMaintenance) return 'maintenance';
  if (isLost(entry)) return 'gone';
  const isWanted = event === 'deregistered' || event === 'draining' || (event === 'released' && after === undefined);
  if (isWanted || entry.kind === 'rules' || entry.kind === 'tags') return 'draining';
  if (isUnreadable(entry)) return 'critical';
  if (after?.isUnchecked) return 'unchecked';
  if (event === 'held') return 'held';
  return after === undefined ? 'passing' : after.status;
}

/** `http: 503`, or for an entry that stands for several: `http: 503; 12 changes since 16:46:10` */
export function entryCause(entry: JournalEntry, nowMs: number): string {
  const span = spanText(entry, (ms) => exactText(ms, nowMs));
  return [entry.cause, span].filter((text) => text !== '').join('; ');
}

/** `critical`, `deregistered` */
export function entryWord(entry: JournalEntry): string {
  const { event, after } = entry;
  if (after?.isMaintenance) return 'maintenance';
  if (isUnreadable(entry)) return 'unreadable';
  if (event === 'errors-ended') return 'errors ended';
  if (event === 'rules-changed') return 'rules';
  if (event === 'tags-changed') return 'tags';
  if (event === 'alias-changed') return 'alias';
  if (event === 'intention-changed') return 'intention';
  if (entry.kind === 'service') return event === 'no-instance' ? 'no instance' : 'alarm ended';
  if (event !== 'status') return event;
  return after === undefined ? 'changed' : stateWord(after);
}

export function entrySubject({ kind, service, name }: JournalEntry): string {
  if (!namesInstance(kind)) return subjectText({ kind, name });
  return name.startsWith(service) ? name : `${service}/${name}`;
}

/** All words must occur somewhere in the entry, or be the beginning of its time: `19:22`. */
export function matchesEntry(entry: JournalEntry, words: string): boolean {
  const { event, service, name, node, actor, after } = entry;
  const cause = entry.cause;
  const text = [event, service, name, node, cause, actor, after?.status ?? ''].join(' ').toLowerCase();
  return words
    .toLowerCase()
    .split(/\s+/)
    .every(
      (word) => text.includes(word) || (/^\d\d?:/.test(word) && exactText(entry.atMs, entry.atMs).startsWith(word)),
    );
}
