// What is stored about a service that has lost all its instances (../../usage/DESIGN.md). Both kinds of key
// end with the DNS label of the service. Readers of the registry do not watch them.

import { countOf, parseFields, textOf } from '../stored-json.ts';

/** For vacancies and for retirements. */
export const vacanciesMax = 10_000;

/** Times are wall-clock ms of the keeper. */
export interface Vacancy {
  readonly name: string;
  readonly sinceMs: number;
  /** Since when the alarm is on, because the service has callers. */
  readonly alarmMs?: number | undefined;
  /** The keeper has seen its retirement. */
  readonly isRetired?: true | undefined;
}

export function formatVacancy({ alarmMs, isRetired, name, sinceMs }: Vacancy): string {
  return JSON.stringify({ name, sinceMs, alarmMs, isRetired });
}

export function parseVacancy(value: Buffer, label: string): Vacancy {
  const fields = parseFields(value);
  return {
    name: textOf(fields.name) || label,
    sinceMs: countOf(fields.sinceMs),
    alarmMs: countOf(fields.alarmMs) || undefined,
    isRetired: fields.isRetired === true || undefined,
  };
}

export interface Retirement {
  /** Wall-clock ms. */
  readonly atMs: number;
  /** An instance that is registered after this revision ends it. */
  readonly revision: number;
}

export function formatRetirement(atMs: number): string {
  return JSON.stringify({ atMs });
}

export function parseRetirement({ modRevision, value }: { modRevision: number; value: Buffer }): Retirement {
  return { atMs: countOf(parseFields(value).atMs), revision: modRevision };
}
