// Reads which services have lost all their instances, and which are retired.

import {
  type EmptyService,
  emptyServiceRecords,
  retirementRecords,
} from '../../registry/records/reports/empty-services.ts';
import { listIfAllowed } from '../cluster-call.ts';
import type { Session } from '../session.ts';
import { readAliases } from './routing-read.ts';

/** By label. The caller knows which of these services have an instance now. */
export interface Vacancies {
  readonly vacancies: ReadonlyMap<string, EmptyService>;
  /** An alias has no instances on purpose, too. */
  readonly retired: ReadonlySet<string>;
}

export async function readVacancies(session: Session): Promise<Vacancies> {
  const [empty, retirements, aliases] = await Promise.all([
    listIfAllowed(session, emptyServiceRecords),
    listIfAllowed(session, retirementRecords),
    readAliases(session),
  ]);
  return {
    vacancies: new Map(empty.map(({ name, record }) => [name, record])),
    retired: new Set([...retirements.map(({ name }) => name), ...aliases.keys()]),
  };
}
