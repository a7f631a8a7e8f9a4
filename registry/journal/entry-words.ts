// Selects entries by words that users know: an event (`expired`) or the new status of an instance
// (`critical`).

import { instanceStatuses } from '../records/instances/instance.ts';
import { changeWords, type JournalEntry, journalEvents } from '../records/journal/journal-entry.ts';

export const entryWords: readonly string[] = [
  ...journalEvents,
  ...instanceStatuses.filter((name) => name !== 'draining'),
  'unreadable',
];

/** The first of `words` that selects nothing, or undefined. */
export function unknownWord(words: readonly string[]): string | undefined {
  return words.find((word) => !entryWords.includes(word));
}

/** Without words, every entry matches. */
export function matchesWords(entry: JournalEntry, words: readonly string[]): boolean {
  if (words.length === 0 || words.includes(entry.event)) return true;
  const { before, after } = changeWords(entry);
  return after !== before && words.includes(after);
}
