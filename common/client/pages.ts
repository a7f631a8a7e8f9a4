// Reads a range in pages, all at one revision. The caller makes each call, so it chooses the
// timeout and whether a page is retried.

import type { MaybePromise } from '../wire/api/call.ts';
import { type KeyValue, RangeRequest, type RangeResponse } from '../wire/api/generated/messages.ts';
import type { KeyRange } from './prefix-range.ts';

const defaultPageKeys = 1_000;

export type ReadPage = (request: RangeRequest) => MaybePromise<RangeResponse>;

export interface PagedRange extends KeyRange {
  /** The number of keys in a page. */
  readonly limit?: number;
  readonly keysOnly?: boolean;
  /** Absent or 0: the revision of the first page. */
  readonly revision?: number;
}

/** Visits the keys in order, and resolves with the revision at which it has read them. */
export async function eachKey(read: ReadPage, range: PagedRange, visit: (kv: KeyValue) => void): Promise<number> {
  let { key, revision = 0 } = range;
  for (;;) {
    const page = await read(RangeRequest.create({ limit: defaultPageKeys, ...range, key, revision }));
    revision ||= page.header?.revision ?? 0;
    for (const kv of page.kvs) visit(kv);
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return revision;
    key = Buffer.concat([last.key, Buffer.of(0)]);
  }
}
