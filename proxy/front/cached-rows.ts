// The keys of one range in memory, and the answer to any read of the whole range at the current
// revision, as etcd gives it: filters, then order, then limit. Without an order, etcd applies the
// limit in key order first.

import {
  EventEventType,
  type KeyValue,
  type RangeRequest,
  RangeRequestSortOrder,
  RangeRequestSortTarget,
  type RangeResponse,
} from '../../common/wire/api/generated/messages.ts';
import { isFiltered, isKeyOrder, orderOf, passesFilters } from '../../common/wire/api/range-filters.ts';
import { emptyBytes } from '../../common/wire/protobuf/wire.ts';
import type { EventBatch } from './recent-events.ts';

/** Approximate memory of a key apart from its bytes. */
const rowBytes = 300;

const sortOrders: ReadonlySet<number> = new Set(Object.values(RangeRequestSortOrder));
const sortTargets: ReadonlySet<number> = new Set(Object.values(RangeRequestSortTarget));

/** Whether the request is for the newest state, and valid. The cluster answers all others. */
export function isCacheable({ key, revision, sortOrder, sortTarget }: RangeRequest): boolean {
  return revision === 0 && key.length > 0 && sortOrders.has(sortOrder) && sortTargets.has(sortTarget);
}

/** Whether the answer has everything that is needed to answer all other reads of the range. */
export function isComplete(request: RangeRequest): boolean {
  return request.limit <= 0 && !request.keysOnly && !request.countOnly && !isFiltered(request);
}

export class CachedRows {
  /** In key order; `#names` are the keys as latin1, which sorts as bytes do. */
  #rows: KeyValue[];
  #names: string[];
  bytes = 0;

  constructor(rows: readonly KeyValue[]) {
    this.#rows = [...rows].sort((a, b) => Buffer.compare(a.key, b.key));
    this.#names = this.#rows.map(({ key }) => key.toString('latin1'));
    for (const row of rows) this.bytes += sizeOf(row);
  }

  /** Applies the events after `revision`. */
  apply({ events }: EventBatch, revision: number): void {
    for (const { type, kv } of events) {
      if (kv === undefined || kv.modRevision <= revision) continue;
      const name = kv.key.toString('latin1');
      const at = this.#indexOf(name);
      const isKnown = this.#names[at] === name;
      if (isKnown) this.bytes -= sizeOf(this.#rows[at]!);
      if (type === EventEventType.PUT) {
        this.bytes += sizeOf(kv);
        this.#rows.splice(at, Number(isKnown), kv);
        if (!isKnown) this.#names.splice(at, 0, name);
      } else if (isKnown) {
        this.#rows.splice(at, 1);
        this.#names.splice(at, 1);
      }
    }
  }

  /** The position of the key, or where it would be. */
  #indexOf(name: string): number {
    let [low, high] = [0, this.#names.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#names[middle]! < name) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  answer(request: RangeRequest): Pick<RangeResponse, 'kvs' | 'more' | 'count'> {
    const { limit, sortOrder, countOnly, keysOnly } = request;
    const count = this.#rows.length;
    if (countOnly) return { kvs: [], more: false, count };
    const filtered = isFiltered(request);
    let kvs = filtered ? this.#rows.filter((row) => passesFilters(row, request)) : this.#rows;
    if (limit > 0 && !filtered && sortOrder === RangeRequestSortOrder.NONE) kvs = kvs.slice(0, limit + 1);
    if (!isKeyOrder(request)) kvs = kvs.toSorted(orderOf(request));
    const more = limit > 0 && kvs.length > limit;
    if (limit > 0) kvs = kvs.slice(0, limit);
    if (keysOnly) kvs = kvs.map((row) => ({ ...row, value: emptyBytes }));
    return { kvs: kvs === this.#rows ? [...kvs] : kvs, more, count };
  }
}

function sizeOf({ key, value }: KeyValue): number {
  return rowBytes + key.length + value.length;
}
