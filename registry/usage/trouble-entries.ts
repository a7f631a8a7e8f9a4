// Turns the troubles of instances into entries of the journal: one when hosts begin to see errors, and
// one when none does any more. Hosts report within seconds of each other, so an entry waits for them.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { type JournalEntry, journalEntry, keeperName, subjectOf } from '../records/journal/journal-entry.ts';
import type { Trouble } from './troubles.ts';

const settleMs = 5_000;
/** Further instances get no entry until others have recovered. */
const openMax = 1_000;

export interface TroubleEntriesOptions {
  readonly clock: Clock;
  /** The `errors` entries of the journal that have no `errors-ended` yet. */
  readonly open: Iterable<JournalEntry>;
  readonly onEntries: (entries: readonly JournalEntry[]) => void;
}

export class TroubleEntries {
  readonly #options: TroubleEntriesOptions;
  /** The maps are by the subject of the entry. */
  readonly #open: Map<string, JournalEntry>;
  #troubles = new Map<string, Trouble>();
  /** When each was first seen to differ from `#open`, on the monotonic clock. */
  #changedMs = new Map<string, number>();
  #revision = 0;
  #timer: Timer | undefined;

  constructor(options: TroubleEntriesOptions) {
    this.#options = options;
    this.#open = new Map(Array.from(options.open, (entry) => [subjectOf(entry), entry]));
  }

  /** `revision`: that of the latest report. */
  see(troubles: readonly Trouble[], revision: number): void {
    this.#revision = revision;
    this.#troubles = new Map(troubles.map((trouble) => [subjectOf(entryOf(trouble, 0)), trouble]));
    this.#review();
  }

  close(): void {
    this.#timer?.cancel();
  }

  #review(): void {
    const { clock, onEntries } = this.#options;
    const nowMs = clock.monotonicMs();
    const waiting = new Map<string, number>();
    const entries: JournalEntry[] = [];
    for (const subject of new Set([...this.#open.keys(), ...this.#troubles.keys()])) {
      const [open, trouble] = [this.#open.get(subject), this.#troubles.get(subject)];
      if (open !== undefined && trouble !== undefined) continue;
      const changedMs = this.#changedMs.get(subject) ?? nowMs;
      const isComplete = trouble !== undefined && trouble.seenBy === trouble.usedBy;
      if (!isComplete && nowMs - changedMs < settleMs) waiting.set(subject, changedMs);
      else if (open !== undefined) {
        this.#open.delete(subject);
        entries.push(endOf(open, clock.wallMs()));
      } else if (this.#open.size < openMax) {
        this.#open.set(subject, entryOf(trouble!, clock.wallMs()));
        entries.push(this.#open.get(subject)!);
      }
    }
    this.#changedMs = waiting;
    this.#timer?.cancel();
    if (waiting.size > 0) this.#timer = clock.after(settleMs / 10, () => this.#review());
    if (entries.length > 0) onEntries(entries.map((entry) => ({ ...entry, revision: this.#revision })));
  }
}

function entryOf({ datacenter, hosts, id, node, seenBy, service, slot, text }: Trouble, atMs: number): JournalEntry {
  const named = hosts.slice(0, 3).join(', ');
  return journalEntry({
    atMs,
    event: 'errors',
    kind: 'traffic',
    service,
    name: id,
    slot: datacenter === undefined ? slot : `${datacenter}/${slot}`,
    node,
    cause: datacenter === undefined ? text : `in ${datacenter}; ${text}`,
    actor: `proxy on ${named}${seenBy > 3 ? ` and ${seenBy - 3} more` : ''}`,
  });
}

/** Without traffic, nobody knows whether it has recovered. */
function endOf({ kind, name, node, service, slot }: JournalEntry, atMs: number): JournalEntry {
  const cause = 'no host reports errors any more';
  return journalEntry({ atMs, event: 'errors-ended', kind, service, name, slot, node, cause, actor: keeperName });
}
