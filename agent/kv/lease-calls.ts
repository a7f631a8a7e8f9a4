// Calls about single leases: of sessions, and of the delay after their end.

import { mayRetry } from '../../common/client/calls/retry-policy.ts';
import { outgoingCall, requireLeader } from '../../common/client/outgoing-call.ts';
import { consumeStream } from '../../common/client/service-stream.ts';
import { isApiError, unless } from '../../common/wire/api/errors.ts';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  LeaseRevokeRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { callTimeoutMs, repeatableCall } from '../../registry/kv/kv-reads.ts';

/** How many members a renewal tries. */
const renewalsMax = 3;

/** A lease that a repeated request leaves unused must expire within this time. */
const unusedLeaseMsMax = 3_600_000;

/** Rounds up to whole seconds; the cluster may grant more. */
export async function grantLease(service: Service, ttlMs: number): Promise<bigint> {
  const request = LeaseGrantRequest.create({ ttl: Math.ceil(ttlMs / 1000) });
  const call = outgoingCall({ timeoutMs: callTimeoutMs, isRepeatable: ttlMs <= unusedLeaseMsMax });
  return (await service.leaseGrant(request, call)).id;
}

/** Deletes the keys of the lease. Does nothing if it has ended already. */
export async function revokeLease(service: Service, id: bigint): Promise<void> {
  await unless(['leaseNotFound'], () =>
    service.leaseRevoke(LeaseRevokeRequest.create({ id }), outgoingCall(repeatableCall)),
  );
}

/** Resolves with whether the lease still exists. Rejects if the cluster does not answer. */
export async function renewLease(service: Service, id: bigint): Promise<boolean> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await renewOnce(service, id);
    } catch (error) {
      if (attempt === renewalsMax || !mayRetry(error, { repeatable: true, others: true })) throw error;
    }
  }
}

function renewOnce(service: Service, id: bigint): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const stream = consumeStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(
      (call, out) => service.leaseKeepAlive(call, out),
      { metadata: requireLeader, timeoutMs: callTimeoutMs },
      {
        message: ({ ttl }) => {
          stream.cancel();
          resolve(ttl > 0);
        },
        end: (error) => {
          if (isApiError(error, 'leaseNotFound')) resolve(false);
          else reject(error ?? new Error('the cluster did not renew the lease'));
        },
      },
    );
    stream.send(LeaseKeepAliveRequest.create({ id }));
  });
}
