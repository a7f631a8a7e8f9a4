// The directory of service names: one empty key for each service that has instances, written by the
// keeper. It changes only when a service appears or disappears. The keeper derives the labels
// from it (service-labels.ts). Partial readers of version 0.2 follow it instead of those.

import { prefixRange } from '../../common/client/prefix-range.ts';
import type { RequestOp, ResponseOp } from '../../common/wire/api/generated/messages.ts';
import { get } from '../../common/wire/api/txn.ts';

/** Asks whether there is a key with this prefix. */
export function anyKeyBelow(prefix: string | Buffer): RequestOp {
  return get({ ...prefixRange(prefix), limit: 1, keysOnly: true });
}

export function hasKey({ responseRange }: ResponseOp): boolean {
  return (responseRange?.kvs.length ?? 0) > 0;
}
