// Keeps the writes of one owner in their order. A frozen member may apply a write long after its
// caller has given up, and so undo a later one.

import type { Call } from '../wire/api/call.ts';
import { type RequestOp, TxnRequest, type TxnResponse } from '../wire/api/generated/messages.ts';
import type { Service } from '../wire/api/generated/service.ts';
import { isOlder } from '../wire/api/txn.ts';
import { retryOnConflict } from './conflicts.ts';

const attemptsMax = 5;

/** Takes puts and deletions of single keys, which the user must also be allowed to read. */
export type OrderedWriter = (writes: readonly RequestOp[]) => Promise<TxnResponse>;

/**
 * A transaction fails if one of its keys was put since the cluster's last answer to this writer, and is
 * repeated only while its caller waits. A late put can still bring back a key that was deleted.
 */
export function orderedWriter(service: Service, call: () => Call): OrderedWriter {
  let answeredAt = 0;
  return async (writes) => {
    const keys = writes.map(({ requestDeleteRange, requestPut }) => (requestPut ?? requestDeleteRange)!.key);
    const exhausted = (): Error => new Error(`others change ${keys[0]} all the time`);
    return retryOnConflict({ attemptsMax, exhausted }, async () => {
      const compare = keys.map((key) => isOlder(key, answeredAt + 1));
      const response = await service.txn(TxnRequest.create({ compare, success: [...writes] }), call());
      answeredAt = response.header?.revision ?? 0;
      return response.succeeded ? response : undefined;
    });
  };
}
