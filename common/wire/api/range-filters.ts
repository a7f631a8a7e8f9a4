// Which keys the revision filters of a range request let through, and in which order it returns them.

import {
  type KeyValue,
  type RangeRequest,
  RangeRequestSortOrder,
  RangeRequestSortTarget,
} from './generated/messages.ts';

export function passesFilters(kv: Pick<KeyValue, 'createRevision' | 'modRevision'>, request: RangeRequest): boolean {
  return (
    (request.maxModRevision === 0 || kv.modRevision <= request.maxModRevision) &&
    (request.minModRevision === 0 || kv.modRevision >= request.minModRevision) &&
    (request.maxCreateRevision === 0 || kv.createRevision <= request.maxCreateRevision) &&
    (request.minCreateRevision === 0 || kv.createRevision >= request.minCreateRevision)
  );
}

export function isFiltered(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  );
}

/**
 * Whether the index has the same order as the result. Other sort targets sort ascending when no
 * order is given, but then (and only then) etcd applies the limit in key order first. This matches
 * etcd.
 */
export function isKeyOrder(request: RangeRequest): boolean {
  return request.sortTarget === RangeRequestSortTarget.KEY && request.sortOrder !== RangeRequestSortOrder.DESCEND;
}

export function orderOf({ sortOrder, sortTarget }: RangeRequest): (a: KeyValue, b: KeyValue) => number {
  const compare = comparator(sortTarget);
  return sortOrder === RangeRequestSortOrder.DESCEND ? (a, b) => compare(b, a) : compare;
}

function comparator(target: number): (a: KeyValue, b: KeyValue) => number {
  switch (target) {
    case RangeRequestSortTarget.VERSION:
      return (a, b) => a.version - b.version;
    case RangeRequestSortTarget.CREATE:
      return (a, b) => a.createRevision - b.createRevision;
    case RangeRequestSortTarget.MOD:
      return (a, b) => a.modRevision - b.modRevision;
    case RangeRequestSortTarget.VALUE:
      return (a, b) => Buffer.compare(a.value, b.value);
    default:
      return (a, b) => Buffer.compare(a.key, b.key);
  }
}
