// The entries that wait to be written. Changes of one instance are merged into one entry with a
// count, so that the size of a batch depends on how many instances change, not on how often.

import { isLost, isMergeable, type JournalEntry, subjectOf } from '../records/journal/journal-entry.ts';

/**
 * Later entries about the same subject are merged, whatever they say: it starts and ends in a loop.
 */
const separateMax = 4;
/** Each change of rules has its own author and content, which a merged entry loses. */
const separateRulesMax = 50;
/** How long the rest of an event that has begun may take. */
export const decisionMs = 3_000;

export class PendingEntries {
  readonly #bySubject = new Map<string, JournalEntry[]>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(entry: JournalEntry): void {
    const subject = subjectOf(entry);
    const waiting = this.#bySubject.getOrInsert(subject, []);
    const last = noLaterThan(waiting.pop(), entry.atMs);
    if (last !== undefined) waiting.push(last);
    const whole = last === undefined ? undefined : wholeEntry(last, entry);
    if (whole !== undefined) {
      waiting[waiting.length - 1] = whole;
      return;
    }
    const isRepeated = last !== undefined && isMergeable(last) && isMergeable(entry);
    if (
      last !== undefined &&
      (isRepeated || waiting.length >= (entry.kind === 'rules' ? separateRulesMax : separateMax))
    ) {
      waiting[waiting.length - 1] = mergedEntry(last, entry);
    } else {
      waiting.push(entry);
      this.#size++;
    }
  }

  /** Returns all entries in the order in which they happened, and forgets them. */
  take(): JournalEntry[] {
    const entries = [...this.#bySubject.values()].flat().sort((a, b) => a.atMs - b.atMs || a.revision - b.revision);
    this.#bySubject.clear();
    this.#size = 0;
    return entries;
  }
}

/**
 * Whether the next moments decide what has happened: the first result of a check, or what the
 * keeper finds out about a silent instance.
 */
export function isUndecided({ event, kind, after }: JournalEntry): boolean {
  return kind === 'instance' && (event === 'expired' || after?.isUnchecked === true);
}

/** What happened before a change whose time is known did not happen later than that. */
function noLaterThan(entry: JournalEntry | undefined, atMs: number): JournalEntry | undefined {
  if (entry === undefined || entry.atMs <= atMs) return entry;
  return { ...entry, atMs, firstMs: Math.min(entry.firstMs, atMs) };
}

/** One entry for two that are steps of the same event; otherwise undefined. */
function wholeEntry(earlier: JournalEntry, later: JournalEntry): JournalEntry | undefined {
  const { atMs, before, event, firstMs } = earlier;
  if (event !== 'status' && earlier.after?.isUnchecked && later.event === 'status') {
    return { ...later, event, before, atMs, firstMs };
  }
  // It never left the answers.
  if (event === 'expired' && later.event === 'held') return { ...later, before };
  const isDead = event === 'held' && before !== undefined && later.event === 'released' && isLost(later);
  if (!isDead) return undefined;
  return { ...later, event: 'expired', before, cause: `its agent became unreachable, and ${later.cause}`, actor: '' };
}

/** One entry for both, which are about the same subject; `later` happened last. */
export function mergedEntry(earlier: JournalEntry, later: JournalEntry): JournalEntry {
  const { before, count, firstMs, former = later.former } = earlier;
  return { ...later, before, former, firstMs, count: count + later.count };
}
