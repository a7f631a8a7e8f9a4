// Entries of the journal in words.

import {
  isLost,
  isUnreadable,
  isWithinDrain,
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
  if (event === 'drain-ended') return 'unchecked';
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
  const health = entry.after?.health ?? 'passing';
  const under = health !== 'passing' || isWithinDrain(entry) ? `${health} while drained` : '';
  return [under, entry.cause, span].filter((text) => text !== '').join('; ');
}

/** `critical`, `deregistered` */
export function entryWord(entry: JournalEntry): string {
  const { event, after } = entry;
  if (after?.isMaintenance) return 'maintenance';
  if (isUnreadable(entry)) return 'unreadable';
  if (event === 'errors-ended') return 'errors ended';
  if (event === 'drain-ended') return 'drain ended';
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
