// Reads which services have lost all their instances, and which are retired. The journal fills in what a
// keeper of release 0.3.0 does not write.

import type { JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import {
  type EmptyService,
  emptyServiceRecords,
  retirementRecords,
} from '../../registry/records/reports/empty-services.ts';
import { listIfAllowed, storeOf } from '../cluster-call.ts';
import { ifAllowed } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { readAliases } from './routing-read.ts';

/** By label. The caller knows which of these services have an instance now. */
export interface Vacancies {
  readonly vacancies: ReadonlyMap<string, EmptyService>;
  readonly retired: ReadonlySet<string>;
}

/** `entries`: the recent journal, oldest first. */
export async function readVacancies(session: Session, entries: readonly JournalEntry[]): Promise<Vacancies> {
  const retired = (await ifAllowed(retirementRecords.revisions(storeOf(session)))) ?? new Map<string, number>();
  const vacancies = new Map<string, EmptyService>();
  for (const { atMs, event, kind, revision, service } of entries) {
    if (kind !== 'instance') continue;
    const label = labelOfService(service);
    vacancies.set(label, { name: service, sinceMs: atMs });
    if (event === 'registered' && revision > (retired.get(label) ?? 0)) retired.delete(label);
  }
  for (const { name, record } of await listIfAllowed(session, emptyServiceRecords)) vacancies.set(name, record);
  return { vacancies, retired: new Set([...retired.keys(), ...(await readAliases(session)).keys()]) };
}
