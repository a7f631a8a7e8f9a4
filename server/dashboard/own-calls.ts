// The calls that a core node makes to itself for its dashboard. They have the rights of root, because the
// dashboard has asked `Access` before. Limits and the audit log count them for the person.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { decorated, withCaller } from '../../common/wire/api/decorated-service.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { rootName } from '../auth/user-ranges.ts';

export type Origin = Partial<Pick<Call, 'certificateName' | 'peer' | 'person'>>;

export function ownCall(origin: Origin = {}, call: Call = outgoingCall()): Call {
  return withCaller(call, { ...origin, localUser: rootName });
}

export function withOwnCalls(service: Service, origin?: Origin): Service {
  return decorated(service, {
    unary: (handler) => (request, call) => handler(request, ownCall(origin, call)),
    stream: (open) => (call, out) => open(ownCall(origin, call), out),
  });
}
