// Refuses transactions that would stop a member for seconds. Comparisons are made in one step, and so
// is all of a transaction that writes. A request of a few kilobytes could repeat a large range hundreds
// of times. The largest operation does not count: it costs no more than the same call on its own.

import { apiError } from '../../common/wire/api/errors.ts';
import {
  type RangeRequest,
  RangeRequestSortTarget,
  type TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import { isFiltered, isKeyOrder } from '../../common/wire/api/range-filters.ts';
import { keyRange } from '../mvcc/key-range.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';

/** The unit is a look at one key in the index. This many take a few tenths of a second. */
const looksMax = 4_000_000;
/** What a key costs more if it is returned, ordered or filtered, or ordered by its value. */
const looksPerKey = { returned: 20, selected: 4, sortedByValue: 80 } as const;

/** `isReadOnly`: its ranges are then read in slices, and do not count. */
export function checkTxnWork(store: MvccStore, request: TxnRequest, isReadOnly: boolean): void {
  let [total, largest] = [0, 0];
  const add = (range: { readonly key: Buffer; readonly rangeEnd: Buffer }, read?: RangeRequest): void => {
    if (range.rangeEnd.length === 0) return;
    const keys = store.keys.count(keyRange(range.key, range.rangeEnd));
    const looks = keys + (read === undefined ? 0 : looksOfAnswer(read, keys));
    total += looks;
    largest = Math.max(largest, looks);
    if (total - largest > looksMax) throw apiError('tooMuchWork');
  };
  const addAll = ({ compare, failure, success }: TxnRequest): void => {
    for (const each of compare) add(each);
    for (const { requestDeleteRange, requestRange, requestTxn } of success.concat(failure)) {
      if (requestTxn !== undefined) addAll(requestTxn);
      else if (requestDeleteRange !== undefined) add(requestDeleteRange);
      else if (requestRange !== undefined && !isReadOnly) add(requestRange, requestRange);
    }
  };
  addAll(request);
}

function looksOfAnswer(request: RangeRequest, keys: number): number {
  if (request.countOnly) return 0;
  if (request.sortTarget === RangeRequestSortTarget.VALUE) return keys * looksPerKey.sortedByValue;
  const returned = request.limit > 0 ? Math.min(keys, request.limit) : keys;
  const isSelected = !isKeyOrder(request) || isFiltered(request);
  return returned * looksPerKey.returned + (isSelected ? keys * looksPerKey.selected : 0);
}
