// Serves a Range request: in the current turn if it is small, otherwise slice by slice with turns
// of the event loop in between, all at one revision. So reading everything takes time for the
// client that asked, but does not delay others.

import { type MaybePromise, when } from '../../common/wire/api/call.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { KeyValue, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { isFiltered, isKeyOrder, orderOf, passesFilters } from '../../common/wire/api/range-filters.ts';
import { emptyBytes } from '../../common/wire/protobuf/wire.ts';
import { keyOverheadBytes } from '../apply/ranges-fit.ts';
import { type KeyRange, keyRange } from '../mvcc/key-range.ts';
import type { KeyRecord } from '../mvcc/key-record.ts';
import { KvSlice, type KvSliceOptions, sliceLimits } from '../mvcc/kv-slice.ts';
import { checkReadRevision, isLimitFirst, type RangeResult, readRange, selectRecords } from '../mvcc/mvcc-reader.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import type { PageCounts } from '../mvcc/page-counts.ts';
import { RangeChunks } from '../mvcc/range-chunks.ts';
import type { SlicedRead } from './read-turns.ts';

/** Whether the range may be large. */
export function isSliceable({ rangeEnd, countOnly }: RangeRequest): boolean {
  return rangeEnd.length > 0 && !countOnly;
}

/**
 * How many reads at the newest revision a compaction may interrupt. After that, one is done in a
 * single turn.
 */
const attemptsMax = 3;

/** Throws the errors of checkReadRevision. */
export function readSliced(
  store: MvccStore,
  work: SlicedRead,
  request: RangeRequest,
  attempts = attemptsMax,
): MaybePromise<RangeResult> {
  const inOrder = isKeyOrder(request) && !isFiltered(request);
  const result = inOrder ? readInOrder(store, work, request) : readSelected(store, work, request);
  if (!(result instanceof Promise)) return result;
  return result.catch((error: unknown) => {
    // A read without a revision may just as well use the revision that is newest now.
    if (request.revision > 0 || !isApiError(error, 'compacted')) throw error;
    return attempts > 1 ? readSliced(store, work, request, attempts - 1) : readRange(store, request);
  });
}

function readInOrder(store: MvccStore, work: SlicedRead, request: RangeRequest): MaybePromise<RangeResult> {
  const { revision, keysOnly, limit } = request;
  store.counts.ranges++;
  const revisionNow = store.readRevision;
  const range = keyRange(request.key, request.rangeEnd);
  const chunks = new RangeChunks({ store, range, revision, keysOnly });
  const kvs = chunks.next(limit > 0 ? limit : Number.POSITIVE_INFINITY);
  if (chunks.done && !(kvs instanceof Promise)) return { kvs, more: false, count: kvs.length, revision: revisionNow };
  return readOn(chunks, work, { first: kvs, limit, revisionNow, range, counts: store.pageCounts });
}

interface Page {
  readonly first: MaybePromise<KeyValue[]>;
  readonly limit: number;
  readonly revisionNow: number;
  readonly range: KeyRange;
  readonly counts: PageCounts;
}

async function readOn(
  chunks: RangeChunks,
  work: SlicedRead,
  { first, limit, revisionNow, range, counts }: Page,
): Promise<RangeResult> {
  const kvsMax = limit > 0 ? limit : Number.POSITIVE_INFINITY;
  const kvs = await gather(first, work, {
    hasMore: (length) => !chunks.done && length < kvsMax,
    next: (length) => chunks.next(kvsMax - length),
  });
  const known = counts.take(range, chunks.revision);
  let count = known ?? kvs.length;
  while (known === undefined && !chunks.done) {
    count += chunks.count();
    if (!chunks.done) await work.next(0);
  }
  if (count > kvs.length) {
    const start = `${kvs.at(-1)!.key.toString('latin1')}\0`;
    counts.leave({ ...range, start }, chunks.revision, count - kvs.length);
  }
  return { kvs, more: count > kvs.length, count, revision: revisionNow };
}

/**
 * For results that are filtered or in another order: the index selects the keys at once, and their
 * contents are read in slices.
 */
function readSelected(store: MvccStore, work: SlicedRead, request: RangeRequest): MaybePromise<RangeResult> {
  checkReadRevision(store, request.revision);
  const revisionNow = store.readRevision;
  const revision = request.revision > 0 ? request.revision : revisionNow;
  const selection = selectRecords(store, request, revision);
  if (selection === undefined) {
    const isSmall = store.keys.count(keyRange(request.key, request.rangeEnd)) <= sortedAtOnceMax;
    const readsFew = isLimitFirst(request) && request.limit > 0;
    return isSmall || readsFew ? readRange(store, request) : readSorted(store, work, request);
  }
  store.counts.ranges++;
  const { records, count, matching } = selection;
  const result = (kvs: KeyValue[]): RangeResult => {
    return { kvs, more: request.limit > 0 && matching > request.limit, count, revision: revisionNow };
  };
  const kvs = readRecords(records, work, { store, revision, keysOnly: request.keysOnly });
  return when(kvs, result);
}

/** For an order or a filter that needs the contents of all keys. */
async function readSorted(store: MvccStore, work: SlicedRead, request: RangeRequest): Promise<RangeResult> {
  const { keysOnly, limit } = request;
  const all = await readInOrder(store, work, { ...request, limit: 0, keysOnly: false });
  const matching = all.kvs.filter((kv) => passesFilters(kv, request));
  const first = await sortInSlices(matching, { compare: orderOf(request), limit, pause: () => work.next(0) });
  const kvs = keysOnly ? first.map((kv) => ({ ...kv, value: emptyBytes })) : first;
  return { ...all, kvs, more: kvs.length < matching.length };
}

type Reading = Omit<KvSliceOptions, 'limits'>;

function readRecords(records: readonly KeyRecord[], work: SlicedRead, reading: Reading): MaybePromise<KeyValue[]> {
  let read = 0;
  const next = (): MaybePromise<KeyValue[]> => {
    checkReadRevision(reading.store, reading.revision);
    const slice = new KvSlice({ ...reading, limits: sliceLimits });
    while (read < records.length && !slice.isFull) slice.add(records[read++]!);
    return slice.loaded();
  };
  const first = next();
  return read === records.length ? first : gather(first, work, { hasMore: () => read < records.length, next });
}

interface Slices {
  /** `length` is the number of keys read so far. */
  readonly hasMore: (length: number) => boolean;
  readonly next: (length: number) => MaybePromise<KeyValue[]>;
}

/** Appends slice after slice to the first, with turns in between. */
async function gather(first: MaybePromise<KeyValue[]>, work: SlicedRead, slices: Slices): Promise<KeyValue[]> {
  const kvs = await first;
  let bytes = heldBytes(kvs);
  while (slices.hasMore(kvs.length)) {
    await work.next(bytes);
    const slice = await slices.next(kvs.length);
    bytes = heldBytes(slice);
    for (const kv of slice) kvs.push(kv);
  }
  return kvs;
}

function heldBytes(kvs: readonly KeyValue[]): number {
  return kvs.reduce((sum, { key, value }) => sum + key.length + value.length + keyOverheadBytes, 0);
}

/** So many items are sorted without a pause, and ten times as many are merged. */
const sortedAtOnceMax = 1_000;
const mergedAtOnceMax = 10 * sortedAtOnceMax;

interface SortOptions<T> {
  readonly compare: (a: T, b: T) => number;
  /** Only so many of the first are wanted; 0 and less mean all. */
  readonly limit: number;
  readonly pause: () => Promise<void>;
}

/** A stable merge sort that pauses after each millisecond or two of work. */
async function sortInSlices<T>(items: readonly T[], options: SortOptions<T>): Promise<T[]> {
  const { compare, limit, pause } = options;
  const wanted = Math.min(items.length, limit > 0 ? limit : items.length);
  if (items.length <= sortedAtOnceMax) {
    await pause();
    return items.toSorted(compare).slice(0, wanted);
  }
  const middle = items.length >> 1;
  const left = await sortInSlices(items.slice(0, middle), options);
  const right = await sortInSlices(items.slice(middle), options);
  const merged: T[] = [];
  for (let [l, r] = [0, 0]; merged.length < wanted;) {
    const takesLeft = r === right.length || (l < left.length && compare(left[l]!, right[r]!) <= 0);
    if (merged.push(takesLeft ? left[l++]! : right[r++]!) % mergedAtOnceMax === 0) await pause();
  }
  return merged;
}
