// The keys with which the parts of Rollcall coordinate the registry: who the keeper is, how far it
// has come, which leases have instances, which instances are held, and what agents must remember.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import { declareKey, declareRecord, defaultPrefix } from '../declaration.ts';
import { overwritten, withLease } from '../lifetimes.ts';

/** `/rollcall/registry/`, the prefix of all keys that are neither nodes nor instances. */
export function registryPrefix(prefix: string = defaultPrefix): string {
  return `${prefix}registry/`;
}

/** The election key of the keeper. */
export const keeperRecord = declareRecord({
  key: 'registry/keeper',
  description:
    '`name` and `since` of the keeper; `"isCatchingUp":true` until it has decided about all changes before its election; `"keepsIndexes":true` if it writes labels and addresses',
  writers: ['keeper'],
  lifetime: withLease,
  schema: v.object({
    name: field.optionalString,
    /** When it was elected, in wall-clock ms. */
    since: field.optionalNumber,
    keepsIndexes: field.optionalFlag,
    isCatchingUp: field.optionalFlag,
  }),
  unreadable: 'empty',
});

/** The progress of the keeper, from which its successor continues. */
export const progressRecord = declareKey({
  key: 'registry/progress',
  description: 'the revision up to which the keeper has decided about [holds](holds.md)',
  writers: ['keeper'],
  lifetime: overwritten,
  encoding: 'text',
});

/** The number of leases, by which a new reader can tell whether one has expired since that progress. */
export const leaseCountRecord = declareKey({
  key: 'registry/progress-leases',
  description: 'that revision, and how many records of leases there were at it',
  writers: ['keeper'],
  lifetime: overwritten,
  encoding: 'text',
});

/** The progress of the duties that may lag behind the holds. */
export const backlogRecord = declareKey({
  key: 'registry/backlog',
  description: 'the revision up to which its other duties are done, while they lag',
  writers: ['keeper'],
  lifetime: overwritten,
  encoding: 'text',
});

/** The indexes that are complete. */
export const indexRecords = declareKey({
  key: 'registry/indexed/INDEX',
  description: 'a keeper has written all `labels`, or all `addresses`',
  writers: ['keeper'],
  lifetime: overwritten,
  encoding: 'empty',
});

/** The member list of the cluster, for hosts to watch. */
export const memberListRecord = declareKey({
  key: 'registry/members',
  description: 'the member list as the keeper last read it; hosts read the list when this changes',
  writers: ['keeper'],
  lifetime: withLease,
  encoding: 'text',
});

/** The jitter of reports (`jitterMsFor`). */
export const jitterRecord = declareKey({
  key: 'registry/jitter',
  description: 'in a large fleet, the milliseconds over which hosts spread their [reports](usage.md)',
  writers: ['keeper'],
  lifetime: overwritten,
  encoding: 'text',
});

/** The calendar of the sweep (../../sweep/calendar.ts). */
export const calendarRecord = declareRecord({
  key: 'usage/calendar',
  description: 'which revision the store had at which time, from which the age of each key follows',
  writers: ['keeper', 'core'],
  lifetime: overwritten,
  /** Each pair is a revision, and the time at which the store had reached it. A century needs fewer. */
  schema: field.list(field.list(field.count, 2), 1_000),
  unreadable: 'empty',
});

/**
 * Whether the keeper with this value in its key has yet to deal with changes from before its
 * election. Keepers before version 0.3 do not say so.
 */
export function isCatchingUp(value: Buffer): boolean {
  return value.includes('"isCatchingUp":true');
}

/** Exists once a keeper has written this index completely. Only the keeper's key follows these. */
export function indexedKey(index: 'addresses' | 'labels', prefix: string = defaultPrefix): string {
  return indexRecords.under(prefix).key(index);
}

const msPerLease = 4;
/** A smaller fleet has no such key. */
const leasesMin = 512;
const jitterMsMax = 600_000;

/**
 * Over which time hosts spread a report that all of them may want to write at once. The keeper derives it from the
 * number of leases, so the whole fleet writes at most 250 reports of a kind in a second.
 *
 * Worked example: 10,000 leases -> "65536". It stays until there are more than 16,384, or fewer than 4,096.
 *
 * `toldMs`: what the key says. Every host gets each change of it, so it changes rarely.
 */
export function jitterMsFor(leases: number, toldMs: number | undefined): number {
  const neededMs = leases < leasesMin ? 0 : leases * msPerLease;
  if (toldMs !== undefined && neededMs <= toldMs && leases * msPerLease >= toldMs / 4) return toldMs;
  return neededMs && Math.min(jitterMsMax, 2 ** Math.ceil(Math.log2(neededMs)));
}

/** 0 for a value that is no number. */
export function parseJitterMs(value: Buffer | undefined): number {
  return Math.min(jitterMsMax, Math.max(0, Number(value?.toString()) || 0));
}

/** NaN if it is not a revision. */
export function progressOf(value: Buffer): number {
  const text = value.toString();
  return /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
}

export function formatLeaseCount(revision: number, count: number): string {
  return `${revision} ${count}`;
}

/**
 * The value of the progress key: the revision up to which the keeper has dealt with all changes. Beside it is the
 * number of leases at that revision, by which a new reader can tell whether one has expired since. Undefined unless it
 * was written together with this progress. Keepers before 0.4 do not write it.
 */
export function leaseCountOf(value: Buffer | undefined, decided: number): number | undefined {
  const [, revision, count] = /^(\d{1,15}) (\d{1,9})$/.exec(value?.toString() ?? '') ?? [];
  return Number(revision) === decided ? Number(count) : undefined;
}
