// Finds the earlier values of a key, also before a deletion: in the revisions of the store, which end with
// compaction, and among the kept copies (registry/kv/DESIGN.md). A purge hides both.

import { unless } from '../../common/wire/api/errors.ts';
import { type KeyValue, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { scopeOf } from '../records/key-owner.ts';
import { isKeptRecord, type KeptHistory, type KeptValue, validValues } from './kept-records.ts';
import { historiesOf, isCopyOf, readKept } from './kept-store.ts';
import type { KeyAccess } from './key-access.ts';
import type { KeyDetails, KeyEdit } from './key-messages.ts';

/** The values in the first answer about a key, and the revisions of the store in the whole list. */
const latestMax = 10;
const revisionsMax = 50;
/** The `readAt` of a copy is this plus its time, which is far from any revision. */
const copyBase = 1e14;

export interface KeyAtRevision {
  /** Undefined if the key did not exist. */
  readonly kv: KeyValue | undefined;
  readonly readAt: number;
}

export interface EarlierValue {
  readonly kv: KeyValue;
  readonly readAt: number;
  readonly keptMs?: number;
}

export interface EarlierValues extends Pick<KeyDetails, 'hasMore' | 'isCompacted' | 'purgedMs'> {
  /** Newest first. */
  readonly values: readonly EarlierValue[];
}

export interface HistoryQuestion {
  readonly now: KeyAtRevision;
  /** Newest first. They say where the key was deleted. */
  readonly edits: readonly KeyEdit[];
  readonly nowMs: number;
  readonly wantsAll: boolean;
}

interface Copies extends KeptHistory {
  /** The store's revisions before this one are not shown. */
  readonly firstRevision: number;
}

/** 0 stands for the present. */
export async function storedAt({ service, call }: KeyAccess, key: Buffer, revision: number): Promise<KeyAtRevision> {
  const { kvs, header } = await service.range(RangeRequest.create({ key, revision }), call());
  return { kv: kvs[0], readAt: revision || (header?.revision ?? 0) };
}

/** Undefined if the store has forgotten that revision. */
function ifKept(access: KeyAccess, key: Buffer, revision: number): Promise<KeyAtRevision | undefined> {
  return unless(['compacted'], () => storedAt(access, key, revision));
}

/** None for a client that may not read them. */
async function copiesOf(access: KeyAccess, key: Buffer, nowMs: number): Promise<Copies> {
  const [history = { values: [], purges: [] }] =
    scopeOf(key) === 'own' ? [] : ((await unless(['permissionDenied'], () => historiesOf(access, [key]))) ?? []);
  // The revisions of a copy would show what was purged.
  const isCopy = isKeptRecord(key.toString('latin1'));
  const firstRevision = isCopy ? Number.POSITIVE_INFINITY : (history.purges[0]?.revision ?? 1);
  return { ...history, values: validValues(history, nowMs), firstRevision };
}

/** Rejects with an ApiError if the key had no such value, or that is gone. */
export async function valueAt(access: KeyAccess, key: Buffer, readAt: number, { nowMs = 0 } = {}): Promise<KeyValue> {
  const now = await storedAt(access, key, 0);
  const isRevision = readAt < copyBase || readAt <= now.readAt;
  // The present value outlives the compaction of its revision.
  if (isRevision && now.kv !== undefined && now.kv.modRevision <= readAt) return now.kv;
  const { firstRevision, values } = await copiesOf(access, key, nowMs);
  const copy = values.find(({ atMs }) => copyBase + atMs === readAt);
  const isInStore = copy === undefined && isRevision && readAt >= firstRevision;
  const kv = isInStore ? (await ifKept(access, key, readAt))?.kv : copy && (await readKept(access, key, copy));
  if (kv === undefined) throw new ApiError(Status.NOT_FOUND, 'the store does not have this value any more');
  return kv;
}

export async function earlierValues(access: KeyAccess, key: Buffer, question: HistoryQuestion): Promise<EarlierValues> {
  const { firstRevision, purges, values: copies } = await copiesOf(access, key, question.nowMs);
  const stored = await revisionsOf(access, key, question, firstRevision);
  const originals = new Map<KeptValue, KeyValue>();
  for (const { kv } of [question.now, ...stored.values]) {
    for (const copy of copies) if (kv && (await isCopyOf(access, copy, kv))) originals.set(copy, kv);
  }
  const dated = stored.values.map((value) => {
    const copy = copies.find((it) => originals.get(it) === value.kv);
    return copy === undefined ? value : keptAs(copy, value.kv);
  });
  const all = merged(
    question.now,
    dated,
    copies.filter((copy) => !originals.has(copy)),
  );
  const listed = question.wantsAll ? all : all.slice(0, latestMax);
  const values: EarlierValue[] = [];
  for (const each of listed) {
    const kv = 'kv' in each ? each.kv : await readKept(access, key, each);
    if (kv !== undefined) values.push('kv' in each ? each : keptAs(each, kv));
  }
  return {
    values,
    isCompacted: stored.isCompacted && values.at(-1)?.kv.version !== 1,
    ...(listed.length < all.length && { hasMore: true }),
    ...(purges[0] && { purgedMs: purges[0].atMs }),
  };
}

function keptAs({ atMs }: KeptValue, kv: KeyValue): EarlierValue {
  return { kv, readAt: copyBase + atMs, keptMs: atMs };
}

/** Newest first. Copies keep their order, because a restored one may have any revision. */
function merged(
  now: KeyAtRevision,
  stored: readonly EarlierValue[],
  copies: readonly KeptValue[],
): readonly (EarlierValue | KeptValue)[] {
  const others = [...copies];
  const all: (EarlierValue | KeptValue)[] = [];
  let newer = now.kv?.modRevision ?? now.readAt;
  for (const value of stored) {
    const isNewer = ({ atMs, revision }: KeptValue): boolean =>
      value.keptMs === undefined ? revision > value.kv.modRevision && revision < newer : atMs > value.keptMs;
    while (others[0] && isNewer(others[0])) all.push(others.shift()!);
    all.push(value);
    newer = value.kv.modRevision;
  }
  return [...all, ...others];
}

async function revisionsOf(
  access: KeyAccess,
  key: Buffer,
  { edits, now, wantsAll }: HistoryQuestion,
  firstRevision: number,
): Promise<EarlierValues> {
  const values: EarlierValue[] = [];
  /** The last revision at which the records say that the key existed, before `end`; otherwise 0. */
  const recordedBefore = (end: number): number => {
    const edit = edits.find(({ revision }) => revision < end);
    return edit === undefined ? 0 : edit.revision - Number(edit.verb === 'deleted');
  };
  const before = async ({ modRevision, version }: KeyValue): Promise<number> => {
    if (version > 1) return modRevision - 1;
    // Most keys have had no earlier life, and the search for one takes dozens of reads.
    return wantsAll ? lastSeen(access, key, recordedBefore(modRevision), modRevision) : recordedBefore(modRevision);
  };
  let readAt = await (now.kv === undefined
    ? lastSeen(access, key, recordedBefore(now.readAt + 1), now.readAt)
    : before(now.kv));
  while (readAt >= firstRevision && values.length < (wantsAll ? revisionsMax : latestMax + 1)) {
    const stored = await ifKept(access, key, readAt);
    if (stored?.kv === undefined) return { values, isCompacted: stored === undefined };
    values.push({ kv: stored.kv, readAt });
    readAt = await before(stored.kv);
  }
  return { values, isCompacted: false };
}

/** Whether the store still shows that a key, which is absent now, had a value after that of `revision`. */
export async function hasLivedSince(access: KeyAccess, key: Buffer, revision: number): Promise<boolean> {
  const last = await lastSeen(access, key, revision, (await storedAt(access, key, 0)).readAt);
  return last > revision && ((await ifKept(access, key, last))?.kv?.modRevision ?? 0) > revision;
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
