// Renews leases once, for their whole TTL. This is for leases that pass from one agent process to
// the next; common/client/lease-keeper.ts keeps the current lease alive.

import { consumeStream } from '../../common/client/service-stream.ts';
import { requireLeader } from '../../common/client/watcher.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { type Changes, waitUntil } from '../../common/runtime/wait.ts';
import { LeaseKeepAliveRequest, type LeaseKeepAliveResponse } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';

/**
 * Resolves when there is a response for every lease, including expired ones, or after `timeoutMs`.
 * Never rejects.
 */
export function renewLeases(
  service: Service,
  leaseIds: readonly bigint[],
  { clock, timeoutMs }: { readonly clock: Clock; readonly timeoutMs: number },
): Promise<unknown> {
  const unanswered = new Set(leaseIds);
  const changes: Changes = (look) => {
    const answered = (ids: readonly bigint[]): void => {
      for (const id of ids) unanswered.delete(id);
      look();
    };
    const stream = consumeStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(
      (call, out) => service.leaseKeepAlive(call, out),
      { metadata: requireLeader },
      { message: ({ id }) => answered([id]), end: () => answered(leaseIds) },
    );
    for (const id of leaseIds) stream.send(LeaseKeepAliveRequest.create({ id }));
    return () => stream.cancel();
  };
  return waitUntil(clock, { isMet: () => unanswered.size === 0, changes, timeoutMs });
}
