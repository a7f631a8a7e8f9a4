// Keeps the writes of one owner in their order. A frozen member may apply a write long after its
// caller has given up, and so undo a later one.

import type { Call } from '../wire/api/call.ts';
import { type RequestOp, TxnRequest, type TxnResponse } from '../wire/api/generated/messages.ts';
import type { Service } from '../wire/api/generated/service.ts';
import { get, isAbsent, isOlder } from '../wire/api/txn.ts';
import { retryOnConflict } from './conflicts.ts';
import type { KeyRange } from './prefix-range.ts';

const attemptsMax = 5;

/**
 * Takes puts and deletions of single keys, which the user must also be allowed to read. If one of the `empty` ranges
 * has a key, nothing is written, and the response has the count of each range.
 */
export type OrderedWriter = (writes: readonly RequestOp[], empty?: readonly KeyRange[]) => Promise<TxnResponse>;

/**
 * A transaction fails if one of its keys was put since the cluster's last answer to this writer, and is
 * repeated only while its caller waits. A late put can still bring back a key that was deleted.
 */
export function orderedWriter(service: Service, call: () => Call): OrderedWriter {
  let answeredAt = 0;
  return async (writes, empty = []) => {
    const keys = writes.map(({ requestDeleteRange, requestPut }) => (requestPut ?? requestDeleteRange)!.key);
    const exhausted = (): Error => new Error(`others change ${keys[0]} all the time`);
    return retryOnConflict({ attemptsMax, exhausted }, async () => {
      const compare = [...keys.map((key) => isOlder(key, answeredAt + 1)), ...empty.map(isAbsent)];
      const failure = empty.map((range) => get({ ...range, countOnly: true }));
      const response = await service.txn(TxnRequest.create({ compare, success: [...writes], failure }), call());
      answeredAt = response.header?.revision ?? 0;
      const isFinal = response.succeeded || response.responses.some(({ responseRange }) => responseRange!.count > 0);
      return isFinal ? response : undefined;
    });
  };
}
