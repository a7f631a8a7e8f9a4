// The directory of service names: one empty key for each service that has instances, written by the
// keeper. It changes only when a service appears or disappears. The keeper derives the labels
// from it (service-labels.ts). Partial readers of version 0.2 follow it instead of those.

import { prefixRange } from '../../common/client/prefix-range.ts';
import { RangeRequest, RequestOp, type ResponseOp } from '../../common/wire/api/generated/messages.ts';
import { registryPrefix } from './keeper-keys.ts';
import { defaultPrefix } from './key-layout.ts';

/**
 * `/rollcall/registry/names/`, followed by a name. The key that is only this prefix says that a
 * keeper has listed all services.
 */
export function namesPrefix(prefix: string = defaultPrefix): string {
  return `${registryPrefix(prefix)}names/`;
}

/** Asks whether there is a key with this prefix. */
export function anyKeyBelow(prefix: string | Buffer): RequestOp {
  return RequestOp.create({ requestRange: RangeRequest.create({ ...prefixRange(prefix), limit: 1, keysOnly: true }) });
}

export function hasKey({ responseRange }: ResponseOp): boolean {
  return (responseRange?.kvs.length ?? 0) > 0;
}
