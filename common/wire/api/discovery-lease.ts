// How service discovery asks for a lease. A lease has no key yet, so only this metadata tells a core
// node with a full store that it may use its reserve. etcd ignores it.

import type { Call, MaybePromise } from './call.ts';
import type { LeaseGrantRequest, LeaseGrantResponse } from './generated/messages.ts';
import type { Service } from './generated/service.ts';

export const discoveryLeaseName = 'rollcall-discovery';

export function grantDiscoveryLease(
  service: Pick<Service, 'leaseGrant'>,
  request: LeaseGrantRequest,
  call: Call,
): MaybePromise<LeaseGrantResponse> {
  const { certificateName, isRepeatable, localUser, peer, timeoutMs } = call;
  return service.leaseGrant(request, {
    metadata: new Map([...call.metadata, [discoveryLeaseName, 'true']]),
    certificateName,
    isRepeatable,
    localUser,
    peer,
    timeoutMs,
    get cancelled() {
      return call.cancelled;
    },
    onCancel: (listener) => call.onCancel(listener),
  });
}
