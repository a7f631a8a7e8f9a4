// Reads one page of a folded range (common/wire/api/folded-range.ts), in time that does not grow with its folders.

import { prefixRange } from '../../common/client/prefix-range.ts';
import { type MaybePromise, when } from '../../common/wire/api/call.ts';
import { type Folding, folderOf } from '../../common/wire/api/folded-range.ts';
import type { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { type KeyRange, keyBytes, keyRange } from './key-range.ts';
import type { KeyRecord } from './key-record.ts';
import { KvSlice, sliceLimits } from './kv-slice.ts';
import { checkReadRevision, type RangeResult } from './mvcc-reader.ts';
import type { MvccStore } from './mvcc-store.ts';

/** Throws the errors of checkReadRevision. */
export function readFolded(store: MvccStore, request: RangeRequest, folding: Folding): MaybePromise<RangeResult> {
  store.counts.ranges++;
  checkReadRevision(store, request.revision);
  const now = store.readRevision;
  const revision = request.revision > 0 ? request.revision : now;
  const keysMax = Math.min(request.limit > 0 ? request.limit : sliceLimits.keysMax, sliceLimits.keysMax);
  const slice = new KvSlice({ store, revision, keysOnly: true, limits: { ...sliceLimits, keysMax } });
  const range = keyRange(request.key, request.rangeEnd);
  const firstFrom = (start: string | null): KeyRecord | undefined => {
    let found: KeyRecord | undefined;
    if (start === null) return undefined;
    store.keys.visit({ ...range, start }, (record) => {
      if (record.existsAt(revision)) found = record;
      return found === undefined;
    });
    return found;
  };
  let first = firstFrom(range.start);
  while (first !== undefined && !slice.isFull) {
    const entry = entryFrom(first.key, folderOf(first.key, folding), range);
    const { newest } = store.keys.tally(entry, revision).tally;
    for (const record of new Set([first, newest!])) slice.add(record);
    first = firstFrom(entry.end);
  }
  return when(slice.loaded(), (kvs) => ({ kvs, more: first !== undefined, count: kvs.length, revision: now }));
}

/** The rest of the folder from this key on, or else the key alone. */
function entryFrom(start: string, folder: string | undefined, within: KeyRange): KeyRange {
  if (folder === undefined) return { start, end: `${start}\0`, single: false };
  const { end } = keyRange(keyBytes(folder), prefixRange(keyBytes(folder)).rangeEnd);
  return { start, end: end === null || (within.end !== null && within.end < end) ? within.end : end, single: false };
}
