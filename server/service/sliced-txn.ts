// Reads the ranges of a read-only transaction one after the other, large ones in slices, all at the
// revision of the turn in which the transaction was decided. So it delays others no more than the
// same number of separate ranges.

import {
  type RangeRequest,
  RangeResponse,
  ResponseHeader,
  ResponseOp,
} from '../../common/wire/api/generated/messages.ts';
import { readRange } from '../mvcc/mvcc-reader.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import type { SlicedWork } from './read-turns.ts';
import { isSliceable, readSliced } from './sliced-range.ts';

/** How many ranges are read in one turn. Each may count all keys. */
const rangesPerTurn = 4;

/** Throws `compacted` if a compaction interrupts it. */
export async function readRanges(
  store: MvccStore,
  work: SlicedWork,
  requests: readonly RangeRequest[],
): Promise<ResponseOp[]> {
  const revisionNow = store.readRevision;
  const header = ResponseHeader.create({ revision: revisionNow });
  const responses: ResponseOp[] = [];
  let readInTurn = 0;
  for (const each of requests) {
    if (each.rangeEnd.length > 0 && readInTurn++ === rangesPerTurn) {
      await work.next(0);
      readInTurn = 1;
    }
    const request = each.revision > 0 ? each : { ...each, revision: revisionNow };
    const reading = isSliceable(request) ? readSliced(store, work, request) : readRange(store, request);
    const { kvs, more, count } = reading instanceof Promise ? await reading : reading;
    responses.push(ResponseOp.create({ responseRange: RangeResponse.create({ header, kvs, more, count }) }));
  }
  return responses;
}
