// Reads which services have lost all their instances, and which are retired. The journal fills in what a
// keeper of release 0.3.0 does not write.

import type { JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import { retiredPrefix, vacantPrefix } from '../../registry/records/key-kinds.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { parseVacancy, type Vacancy } from '../../registry/records/reports/vacancy.ts';
import type { Session } from '../session.ts';
import { readRowsIfAllowed } from './registry-read.ts';

/** By label. The caller knows which of these services have an instance now. */
export interface Vacancies {
  readonly vacancies: ReadonlyMap<string, Vacancy>;
  readonly retired: ReadonlySet<string>;
}

/** `entries`: the recent journal, oldest first. */
export async function readVacancies(session: Session, entries: readonly JournalEntry[]): Promise<Vacancies> {
  const below = async (prefix: string) =>
    (await readRowsIfAllowed(session, prefix)).map((row) => ({ ...row, label: String(row.key).slice(prefix.length) }));
  const retired = new Map((await below(retiredPrefix())).map(({ label, modRevision }) => [label, modRevision]));
  const vacancies = new Map<string, Vacancy>();
  for (const { atMs, event, kind, revision, service } of entries) {
    if (kind !== 'instance') continue;
    const label = labelOfService(service);
    vacancies.set(label, { name: service, sinceMs: atMs });
    if (event === 'registered' && revision > (retired.get(label) ?? 0)) retired.delete(label);
  }
  for (const { label, value } of await below(vacantPrefix())) vacancies.set(label, parseVacancy(value, label));
  return { vacancies, retired: new Set(retired.keys()) };
}
