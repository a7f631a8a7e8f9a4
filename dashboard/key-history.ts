// Finds the earlier values of a key in the revisions of the store, also before a deletion. The store
// has them until it is compacted.

import { isApiError } from '../common/wire/api/errors.ts';
import { type KeyValue, RangeRequest } from '../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import type { KeyEdit } from './key-messages.ts';
import type { KeyAccess } from './key-scope.ts';

const earlierMax = 10;

export interface StoredKey {
  /** Undefined if the key did not exist. */
  readonly kv: KeyValue | undefined;
  readonly readAt: number;
}

export interface EarlierValues {
  /** Newest first. */
  readonly values: readonly { readonly kv: KeyValue; readonly readAt: number }[];
  readonly isCompacted: boolean;
}

/** 0 stands for the present. */
export async function storedAt({ service, call }: KeyAccess, key: Buffer, revision: number): Promise<StoredKey> {
  const { kvs, header } = await service.range(RangeRequest.create({ key, revision }), call());
  return { kv: kvs[0], readAt: revision || (header?.revision ?? 0) };
}

/** Undefined if the store has forgotten that revision. */
async function ifKept(access: KeyAccess, key: Buffer, revision: number): Promise<StoredKey | undefined> {
  try {
    return await storedAt(access, key, revision);
  } catch (error) {
    if (isApiError(error, 'compacted')) return undefined;
    throw error;
  }
}

/** Rejects with an ApiError if the key had no value then, or the store has forgotten it. */
export async function valueAt(access: KeyAccess, key: Buffer, revision: number): Promise<KeyValue> {
  // The present value outlives the compaction of its revision.
  const { kv: now } = await storedAt(access, key, 0);
  const kv = now !== undefined && now.modRevision <= revision ? now : (await ifKept(access, key, revision))?.kv;
  if (kv === undefined) throw new ApiError(Status.NOT_FOUND, 'the store does not have this value any more');
  return kv;
}

/** `edits`, newest first, say where the key was deleted. */
export async function earlierValues(
  access: KeyAccess,
  key: Buffer,
  now: StoredKey,
  edits: readonly KeyEdit[],
): Promise<EarlierValues> {
  const values: EarlierValues['values'][number][] = [];
  /** The last revision at which the records say that the key existed, before `end`; otherwise 0. */
  const recordedBefore = (end: number): number => {
    const edit = edits.find(({ revision }) => revision < end);
    return edit === undefined ? 0 : edit.revision - Number(edit.verb === 'deleted');
  };
  const before = ({ modRevision, version }: KeyValue): number =>
    version > 1 ? modRevision - 1 : recordedBefore(modRevision);
  let readAt =
    now.kv === undefined ? await lastSeen(access, key, recordedBefore(now.readAt + 1), now.readAt) : before(now.kv);
  while (readAt > 0 && values.length < earlierMax) {
    const stored = await ifKept(access, key, readAt);
    if (stored?.kv === undefined) return { values, isCompacted: stored === undefined };
    values.push({ kv: stored.kv, readAt });
    readAt = before(stored.kv);
  }
  return { values, isCompacted: false };
}

/**
 * A revision just before the key was deleted, or else `known`. Steps back from `absentAt` in growing
 * steps, and then bisects. So it may miss a key that lived for less time than has passed since.
 */
async function lastSeen(access: KeyAccess, key: Buffer, known: number, absentAt: number): Promise<number> {
  let [found, low, high] = [known, known, absentAt];
  for (let step = 1; high - low > 1; step *= 2) {
    const revision = Math.max(high - step, Math.floor((low + high) / 2));
    const stored = await ifKept(access, key, revision);
    if (stored?.kv !== undefined) found = revision;
    if (stored === undefined || stored.kv !== undefined) low = revision;
    else high = revision;
  }
  return found;
}
