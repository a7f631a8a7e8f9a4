// Renews leases once, for their whole TTL. This is for leases that pass from one agent process to
// the next; common/client/lease-keeper.ts keeps the current lease alive.

import { consumeStream, type StreamHandle } from '../../common/client/service-stream.ts';
import { requireLeader } from '../../common/client/watcher.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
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
): Promise<void> {
  if (leaseIds.length === 0) return Promise.resolve();
  return new Promise((resolve) => {
    const unanswered = new Set(leaseIds);
    let stream: StreamHandle<LeaseKeepAliveRequest> | undefined;
    let timer: Timer | undefined;
    const finish = (): void => {
      timer?.cancel();
      stream?.cancel();
      resolve();
    };
    timer = clock.after(timeoutMs, finish);
    stream = consumeStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(
      (call, out) => service.leaseKeepAlive(call, out),
      { metadata: requireLeader },
      {
        message: ({ id }) => {
          unanswered.delete(id);
          if (unanswered.size === 0) finish();
        },
        end: finish,
      },
    );
    for (const id of leaseIds) stream.send(LeaseKeepAliveRequest.create({ id }));
  });
}
