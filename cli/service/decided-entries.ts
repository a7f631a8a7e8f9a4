// Holds back the beginning of an event until the rest is known, as the journal does: an instance
// whose lease has expired may stay in the answers, and a new one has no result of its checks yet.
// So nobody is alarmed for nothing, and everything else is passed on at once.

import type { Clock } from '../../common/runtime/clock.ts';
import { decisionMs, isUndecided, PendingEntries } from '../../registry/journal/pending-entries.ts';
import { type JournalEntry, subjectOf } from '../../registry/model/journal-entry.ts';

export class DecidedEntries {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #pass: (entries: readonly JournalEntry[]) => void;
  readonly #waiting = new PendingEntries();
  /** Later entries about these wait as well, so that they stay in order. */
  readonly #subjects = new Set<string>();

  constructor(clock: Pick<Clock, 'after'>, pass: (entries: readonly JournalEntry[]) => void) {
    this.#clock = clock;
    this.#pass = pass;
  }

  add(entries: readonly JournalEntry[]): void {
    const decided = entries.filter((entry) => {
      const subject = subjectOf(entry);
      if (!isUndecided(entry) && !this.#subjects.has(subject)) return true;
      if (this.#subjects.size === 0) this.#clock.after(decisionMs, () => this.#end());
      this.#subjects.add(subject);
      this.#waiting.add(entry);
      return false;
    });
    if (decided.length > 0) this.#pass(decided);
  }

  #end(): void {
    this.#subjects.clear();
    this.#pass(this.#waiting.take());
  }
}
