// What one process of a host has been asked for, as it is stored. A use that goes on is marked as
// such, so steady traffic needs no writes.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareRecord } from '../declaration.ts';
import { aged, hourMs, usageAgeMaxMs, whileRunning } from '../lifetimes.ts';

/** A running process writes its record again within this time, even if nothing has changed. */
export const usageRenewalMs = 6 * hourMs;
/** A host reports within this time that a use has ended. */
export const inUseMs = 20 * 60_000;
export const usesMax = 2_000;
export const missingMax = 64;
export const scannersMax = 16;
const fallbacksMax = 32;
/** Stands for all tags that a service does not have. There may be any number of them. */
export const wrongTag = '?';

/** The programs that get instances with their shares, and connect by themselves. `watch` is `service resolve --watch`. */
export const directKinds = ['xds', 'traefik', 'watch', 'sdk'] as const;
export type DirectKind = (typeof directKinds)[number];

/** What a client has asked for, and when. */
const use = v.object({
  /** The label of the service. For a reader of everything, the name of its program. */
  name: field.name,
  /** The label of the alias by which the client has asked for it. */
  alias: field.optionalText,
  /** For a missing name: as the client of the API wrote it, in lower case. */
  spelling: field.optionalText,
  how: v.picklist(['dns', 'api', 'proxy']),
  /** A direct client is stored as one of the API, because releases up to 0.6.0 drop a use whose `how` they do not know. */
  direct: field.optional(v.picklist(directKinds)),
  /** It has read a list of the API to which no split applies. Releases up to 0.6.0 do not say. */
  ignoresSplit: field.optionalFlag,
  tag: field.optionalText,
  /** Absent for that of the host. */
  datacenter: field.optionalText,
  /** The other datacenters that the answer may come from. */
  fallbacks: field.optional(v.pipe(field.list(field.text, fallbacksMax), v.nonEmpty())),
  /** The one service that is known to have asked. */
  caller: field.optional(v.object({ service: field.text, evidence: v.picklist(['token', 'route', 'container']) })),
  /** Wall-clock ms. An ongoing use has been repeated since. */
  lastMs: field.count,
  /** Its process was killed, so it may have been repeated up to this time. */
  untilMs: field.optionalCount,
  isOngoing: field.optionalFlag,
});
export type Use = field.Value<typeof use>;
export type Demand = Omit<Use, 'lastMs' | 'untilMs' | 'isOngoing'>;
export type LookupMethod = Use['how'];
export type KnownCaller = NonNullable<Use['caller']>;

const usage = v.object({
  /** The datacenter of the host. */
  datacenter: field.text,
  /** Since when it reports without a gap. */
  sinceMs: field.count,
  writtenMs: field.positiveInteger,
  isStopped: field.optionalFlag,
  /** When a use of a registered service last exceeded the limit. */
  overflowMs: field.optionalCount,
  uses: field.list(use, usesMax),
  /** Names that had no instance when they were asked for. */
  missing: field.list(use, missingMax),
  /** Programs that read the whole registry. */
  scanners: field.list(use, scannersMax),
});

/** The usage report of one process. */
export const usageRecords = declareRecord({
  key: 'usage/callers/NODE~ROLE',
  description: '[which services](usage.md) the clients of one process use',
  writers: ['agent', 'keeper'],
  lifetime: aged(usageAgeMaxMs, 'the key was last written, once its host no longer runs', {
    ...whileRunning,
    countMax: 10_000,
  }),
  schema: field.mapped(usage, (record) => ({ ...record, sinceMs: record.sinceMs || record.writtenMs })),
  unreadable: 'absent',
});
export type UsageRecord = RecordOf<typeof usageRecords>;

/** Equal for equal demands. */
export function demandKey({
  alias = '',
  caller,
  datacenter = '',
  direct,
  fallbacks = [],
  how,
  ignoresSplit = false,
  name,
  spelling = name,
  tag = '',
}: Demand): string {
  return `${spelling}\n${direct ?? how}\n${ignoresSplit}\n${datacenter}\n${fallbacks}\n${caller?.service}\n${caller?.evidence}\n${alias}\n${tag}`;
}

/** Whether this reader of everything only scrapes the instances, and sends them no traffic. */
export function isScraper(program: string): boolean {
  return /^prometheus/i.test(program);
}

/** The latest time at which the process can have run, if it no longer renews its record. */
export function coveredUntilMs({ isStopped, writtenMs }: UsageRecord): number {
  return isStopped ? writtenMs : writtenMs + usageRenewalMs;
}
