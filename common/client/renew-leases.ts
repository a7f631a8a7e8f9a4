// Renews leases once, for their whole TTL. This is for leases that belong to others, or pass from one
// process to the next; lease-keeper.ts keeps a process's own lease alive.

import type { Clock } from '../runtime/clock.ts';
import { type Changes, waitUntil } from '../runtime/wait.ts';
import { LeaseKeepAliveRequest, type LeaseKeepAliveResponse } from '../wire/api/generated/messages.ts';
import type { Service } from '../wire/api/generated/service.ts';
import { requireLeader } from './outgoing-call.ts';
import { consumeStream } from './service-stream.ts';

/**
 * Resolves with true when there is a response for every lease, including expired ones. Resolves with false
 * when the stream ends before that, or after `timeoutMs`. Never rejects.
 */
export async function renewLeases(
  service: Service,
  leaseIds: readonly bigint[],
  { clock, timeoutMs }: { readonly clock: Clock; readonly timeoutMs: number },
): Promise<boolean> {
  let hasEnded = false;
  const unanswered = new Set(leaseIds);
  const changes: Changes = (look) => {
    const stream = consumeStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(
      (call, out) => service.leaseKeepAlive(call, out),
      { metadata: requireLeader },
      {
        message({ id }) {
          unanswered.delete(id);
          look();
        },
        end() {
          hasEnded = true;
          look();
        },
      },
    );
    for (const id of leaseIds) stream.send(LeaseKeepAliveRequest.create({ id }));
    return () => stream.cancel();
  };
  await waitUntil(clock, { isMet: () => hasEnded || unanswered.size === 0, changes, timeoutMs });
  return unanswered.size === 0;
}
