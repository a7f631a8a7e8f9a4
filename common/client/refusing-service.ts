// The etcd API of somebody who may do nothing, or as the base for one that may do little.

import { type Call, failedStream, type Inbound, type Outbound } from '../wire/api/call.ts';
import { methods, type Service } from '../wire/api/generated/service.ts';

/** Every call fails with this error. */
export function refusingService(refusal: () => Error): Service {
  const refuseStream = (_call: Call, out: Outbound<unknown>): Inbound<unknown> => failedStream(out, refusal());
  const refuse = (): Promise<never> => Promise.reject(refusal());
  const calls = Object.values(methods).map(({ name, responseStream }) => [
    name,
    responseStream ? refuseStream : refuse,
  ]);
  return Object.fromEntries(calls) as Service;
}
