// Range reads: in the current turn if everything is in the index and the value cache, otherwise
// after reading the missing rows. Which rows a read needs is decided synchronously, so a later
// write or compaction cannot change its result (rows are immutable, and compaction waits for reads
// in progress).

import type { MaybePromise } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import {
  type KeyValue,
  type RangeRequest,
  RangeRequestSortOrder,
  RangeRequestSortTarget,
} from '../../common/wire/api/generated/messages.ts';
import { isFiltered, isKeyOrder, orderOf, passesFilters } from '../../common/wire/api/range-filters.ts';
import { emptyBytes } from '../../common/wire/protobuf/wire.ts';
import { keyRange, keyString } from './key-range.ts';
import type { KeyRecord, RevisionRef } from './key-record.ts';
import type { MvccStore } from './mvcc-store.ts';
import { decodeRow } from './revision-row.ts';

export interface RangeResult {
  readonly kvs: KeyValue[];
  readonly more: boolean;
  /** Number of keys in the range at that revision, regardless of limit and filters. */
  readonly count: number;
  /** The revision in the response header: the newest one that the read could see. */
  readonly revision: number;
}

/** A key in the result. `row` is set while part of the key must still be read. */
interface Candidate {
  kv: KeyValue;
  row: RevisionRef | null;
}

/** Throws `compacted` or `futureRevision` if `revision` cannot be read; 0 and less mean "now". */
export function checkReadRevision(store: MvccStore, revision: number): void {
  if (revision > store.readRevision) throw apiError('futureRevision');
  if (revision > 0 && revision < store.compactRevision) throw apiError('compacted');
}

/**
 * Reads a range as etcd does: revision, then filters, then order, then limit. Throws the errors of
 * checkReadRevision.
 */
export function readRange(store: MvccStore, request: RangeRequest): MaybePromise<RangeResult> {
  store.counts.ranges++;
  checkReadRevision(store, request.revision);
  const now = store.readRevision;
  const revision = request.revision > 0 ? request.revision : now;
  const range = keyRange(request.key, request.rangeEnd);
  const plain = !isFiltered(request) && isKeyOrder(request);
  const limitFirst = isLimitFirst(request);
  const kept = request.countOnly
    ? 0
    : limitFirst && request.limit > 0
      ? request.limit + (plain ? 0 : 1)
      : Number.POSITIVE_INFINITY;
  const selected = plain ? undefined : selectRecords(store, request, revision);
  if (selected !== undefined) {
    const chosen = selected.records.map((record) => candidateAt(record, revision));
    return answer(store, request, chosen, { ...selected, revision: now });
  }
  const candidates: Candidate[] = [];
  store.keys.visit(range, (record) => {
    if (candidates.length === kept) return false;
    if (record.existsAt(revision)) candidates.push(candidateAt(record, revision));
    return true;
  });
  const count = candidates.length < kept ? candidates.length : store.keys.tally(range, revision).tally.count;
  const finish = (all: Candidate[]): MaybePromise<RangeResult> => {
    const matching = limitFirst ? count : all.filter((candidate) => passesFilters(candidate.kv, request)).length;
    return answer(store, request, plain ? all : filterSortLimit(all, request), { count, matching, revision: now });
  };
  const byValue = request.sortTarget === RangeRequestSortTarget.VALUE;
  if (plain || (!byValue && candidates.every((candidate) => candidate.kv !== placeholder))) return finish(candidates);
  // One round of reading, started in this turn: compaction waits only for reads that are already in
  // progress when it begins.
  return whenLoaded(
    store,
    candidates,
    (candidate) => candidate.row !== null,
    () => finish(candidates),
  );
}

interface Counts {
  /** Number of keys in the range, and how many of them pass the filters. */
  readonly count: number;
  readonly matching: number;
}

function answer(
  store: MvccStore,
  request: RangeRequest,
  chosen: readonly Candidate[],
  { count, matching, revision }: Counts & { readonly revision: number },
): MaybePromise<RangeResult> {
  return whenLoaded(
    store,
    chosen,
    (candidate) => needsRow(candidate, request),
    () => ({
      kvs: chosen.map((candidate) => (request.keysOnly ? { ...candidate.kv, value: emptyBytes } : candidate.kv)),
      more: request.limit > 0 && !request.countOnly && matching > request.limit,
      count,
      revision,
    }),
  );
}

function candidateAt(record: KeyRecord, revision: number): Candidate {
  return record.modRevision <= revision ? candidateOf(record) : { kv: placeholder, row: record.at(revision) };
}

/** The newest change of a key. */
function candidateOf(record: KeyRecord): Candidate {
  record.recentlyUsed = true;
  const { value } = record;
  return {
    kv: {
      key: Buffer.from(record.key, 'latin1'),
      createRevision: record.createRevision,
      modRevision: record.modRevision,
      version: record.version,
      value: value ?? emptyBytes,
      lease: record.lease,
    },
    row: value === null ? { main: record.modRevision, sub: record.modSub } : null,
  };
}

export interface Selection extends Counts {
  /** In the order of the result, limited to the request's limit. */
  readonly records: readonly KeyRecord[];
}

/**
 * Selects the keys of a result that is filtered, or in another order than the index, by the index
 * alone: nothing is created for the keys that are left out (each lock asks for the first-created
 * key of all its contenders). Returns undefined if that needs values or past states of keys, or if
 * the limit applies before the order.
 */
export function selectRecords(store: MvccStore, request: RangeRequest, revision: number): Selection | undefined {
  const { sortTarget, sortOrder, limit } = request;
  const rank = ranks.get(sortTarget);
  const filtered = isFiltered(request);
  const isByKey = sortTarget === RangeRequestSortTarget.KEY;
  if ((rank === undefined && !isByKey) || request.countOnly) return undefined;
  if (sortOrder === RangeRequestSortOrder.NONE && !isByKey && !filtered && limit > 0) return undefined;
  const sign = sortOrder === RangeRequestSortOrder.DESCEND ? -1 : 1;
  const precedes = (a: KeyRecord, b: KeyRecord): boolean =>
    rank === undefined ? sign < 0 : sign * (rank(a) - rank(b)) < 0;
  let records: KeyRecord[] = [];
  let count = 0;
  let matching = 0;
  let isUnknown = false;
  store.keys.visit(keyRange(request.key, request.rangeEnd), (record) => {
    const isPast = record.modRevision > revision;
    isUnknown = isPast && (filtered || !isByKey);
    if (isUnknown) return false;
    if (!record.existsAt(revision)) return true;
    count++;
    if (filtered && !passesFilters(record, request)) return true;
    matching++;
    if (limit !== 1 || records.length === 0) records.push(record);
    else if (precedes(record, records[0]!)) records[0] = record;
    return true;
  });
  if (isUnknown) return undefined;
  if (rank !== undefined) records.sort((a, b) => sign * (rank(a) - rank(b)));
  else if (sign < 0) records.reverse();
  if (limit > 0) records = records.slice(0, limit);
  return { records, count, matching };
}

const ranks: ReadonlyMap<number, (record: KeyRecord) => number> = new Map([
  [RangeRequestSortTarget.VERSION, (record: KeyRecord) => record.version],
  [RangeRequestSortTarget.CREATE, (record: KeyRecord) => record.createRevision],
  [RangeRequestSortTarget.MOD, (record: KeyRecord) => record.modRevision],
]);

/** Whether the limit applies in key order, so that the other keys are only counted. */
export function isLimitFirst(request: RangeRequest): boolean {
  return !isFiltered(request) && (isKeyOrder(request) || request.sortOrder === RangeRequestSortOrder.NONE);
}

function needsRow(candidate: Candidate, request: RangeRequest): boolean {
  return candidate.row !== null && (candidate.kv === placeholder || !request.keysOnly);
}

function filterSortLimit(candidates: Candidate[], request: RangeRequest): Candidate[] {
  let chosen = candidates.filter((candidate) => passesFilters(candidate.kv, request));
  if (!isKeyOrder(request)) {
    const compare = orderOf(request);
    chosen.sort((a, b) => compare(a.kv, b.kv));
  }
  if (request.limit > 0) chosen = chosen.slice(0, request.limit);
  return chosen;
}

/** Runs `then` once the rows that `wanted` selects are loaded, or at once if none is missing. */
function whenLoaded<T>(
  store: MvccStore,
  candidates: readonly Candidate[],
  wanted: (candidate: Candidate) => boolean,
  then: () => MaybePromise<T>,
): MaybePromise<T> {
  const missing: Candidate[] = [];
  for (const candidate of candidates) {
    if (!wanted(candidate)) continue;
    const row = store.rows.overlayRow(candidate.row!.main, candidate.row!.sub);
    if (row === undefined) missing.push(candidate);
    else fill(candidate, row);
  }
  if (missing.length === 0) return then();
  return store.rows.fetch(missing.map((candidate) => candidate.row!)).then((rows) => {
    for (let i = 0; i < rows.length; i++) {
      const ref = missing[i]!.row!;
      fill(missing[i]!, rows[i]!);
      const { key, value } = missing[i]!.kv;
      store.remember(store.keys.get(keyString(key)), ref, value);
    }
    return then();
  });
}

function fill(candidate: Candidate, row: Buffer): void {
  candidate.kv = decodeRow(row);
  candidate.row = null;
}

/** Stands for a key whose row is being read. */
export const placeholder: KeyValue = {
  key: emptyBytes,
  createRevision: 0,
  modRevision: 0,
  version: 0,
  value: emptyBytes,
  lease: 0n,
};
