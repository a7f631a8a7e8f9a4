// Turns the alarms about services without instances into entries of the journal. It compares them with
// what the journal says, so a change of keepers neither loses an entry nor repeats one.

import { type JournalEntry, journalEntry, keeperName } from '../records/journal/journal-entry.ts';
import { labelOfService } from '../records/names/dns-label.ts';

export interface Alarms {
  /** By label. `hosts` is empty while nobody asks. */
  readonly on: ReadonlyMap<string, { readonly name: string; readonly hosts: string }>;
  /** Why a service has no alarm. */
  readonly reasonOf: (label: string) => string;
  readonly atMs: number;
  readonly revision: number;
}

export class VacancyEntries {
  /** By label: the names that have a `no-instance` entry and no end. */
  readonly #open: Map<string, string>;
  readonly #onEntries: (entries: readonly JournalEntry[]) => void;

  constructor(open: readonly JournalEntry[], onEntries: (entries: readonly JournalEntry[]) => void) {
    this.#open = new Map(open.map(({ service }) => [labelOfService(service), service]));
    this.#onEntries = onEntries;
  }

  see({ atMs, on, reasonOf, revision }: Alarms): void {
    const entries: JournalEntry[] = [];
    const add = (event: JournalEntry['event'], name: string, cause: string): number =>
      entries.push(
        journalEntry({ atMs, revision, event, kind: 'service', service: name, name, cause, actor: keeperName }),
      );
    for (const [label, name] of this.#open) {
      if (on.has(label)) continue;
      this.#open.delete(label);
      add('no-instance-ended', name, reasonOf(label));
    }
    for (const [label, { hosts, name }] of on) {
      if (this.#open.has(label)) continue;
      this.#open.set(label, name);
      add('no-instance', name, `it has no instance, but has callers${hosts === '' ? '' : ` on ${hosts}`}`);
    }
    if (entries.length > 0) this.#onEntries(entries);
  }
}
