// What one process of a host has been asked for, as it is stored. A use that goes on is marked as
// such, so steady traffic needs no writes.

import { countOf, type Fields, fieldsOf, listOf, parseFields, textOf } from '../stored-json.ts';

const hourMs = 3_600_000;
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

const ways = ['dns', 'api', 'proxy'] as const;
export type Way = (typeof ways)[number];

const evidences = ['token', 'route', 'container'] as const;

/** The one service that is known to have asked. */
export interface Identity {
  readonly service: string;
  readonly evidence: (typeof evidences)[number];
}

/** What a client asks for. */
export interface Demand {
  /** The label of the service. For a reader of everything, the name of its program. */
  readonly name: string;
  /** For a missing name: as the client of the API wrote it, in lower case. */
  readonly spelling?: string | undefined;
  readonly how: Way;
  readonly tag?: string | undefined;
  /** Absent for that of the host. */
  readonly datacenter?: string | undefined;
  /** The other datacenters that the answer may come from. */
  readonly fallbacks?: readonly string[] | undefined;
  readonly caller?: Identity | undefined;
}

export interface Use extends Demand {
  /** Wall-clock ms. An ongoing use has been repeated since. */
  readonly lastMs: number;
  /** Its process was killed, so it may have been repeated up to this time. */
  readonly untilMs?: number | undefined;
  readonly isOngoing?: true | undefined;
}

export interface UsageRecord {
  /** The datacenter of the host. */
  readonly datacenter: string;
  /** Since when it reports without a gap. */
  readonly sinceMs: number;
  readonly writtenMs: number;
  readonly isStopped?: true | undefined;
  /** When a use of a registered service last found no room. */
  readonly overflowMs?: number | undefined;
  readonly uses: readonly Use[];
  /** Names that had no instance when they were asked for. */
  readonly missing: readonly Use[];
  /** Programs that read the whole registry. */
  readonly scanners: readonly Use[];
}

/** Equal for equal demands. */
export function demandKey({
  caller,
  datacenter = '',
  fallbacks = [],
  how,
  name,
  spelling = name,
  tag = '',
}: Demand): string {
  return `${spelling}\n${how}\n${datacenter}\n${fallbacks}\n${caller?.service}\n${caller?.evidence}\n${tag}`;
}

/** The latest time at which the process can have run, if it no longer renews its record. */
export function coveredUntilMs({ isStopped, writtenMs }: UsageRecord): number {
  return isStopped ? writtenMs : writtenMs + usageRenewalMs;
}

/** Undefined if the value is no record. */
export function parseUsageRecord(value: Buffer): UsageRecord | undefined {
  const fields = parseFields(value);
  const writtenMs = countOf(fields.writtenMs);
  if (writtenMs === 0) return undefined;
  const usesIn = (list: unknown, lengthMax: number): Use[] =>
    listOf(list, lengthMax).flatMap((use) => useOf(fieldsOf(use)) ?? []);
  return {
    datacenter: textOf(fields.datacenter),
    sinceMs: countOf(fields.sinceMs) || writtenMs,
    writtenMs,
    isStopped: fields.isStopped === true || undefined,
    overflowMs: countOf(fields.overflowMs) || undefined,
    uses: usesIn(fields.uses, usesMax),
    missing: usesIn(fields.missing, missingMax),
    scanners: usesIn(fields.scanners, scannersMax),
  };
}

function useOf(fields: Fields): Use | undefined {
  const [name, how] = [textOf(fields.name), ways.find((way) => way === fields.how)];
  if (name === '' || how === undefined) return undefined;
  const caller = fieldsOf(fields.caller);
  const evidence = evidences.find((each) => each === caller.evidence);
  const fallbacks = listOf(fields.fallbacks, fallbacksMax).map(textOf);
  return {
    name,
    spelling: textOf(fields.spelling) || undefined,
    how,
    tag: textOf(fields.tag) || undefined,
    datacenter: textOf(fields.datacenter) || undefined,
    fallbacks: fallbacks.length === 0 ? undefined : fallbacks,
    caller: evidence && { service: textOf(caller.service), evidence },
    lastMs: countOf(fields.lastMs),
    untilMs: countOf(fields.untilMs) || undefined,
    isOngoing: fields.isOngoing === true || undefined,
  };
}
