// Renews a lease every third of its TTL until the lease is gone, which is reported once. It is gone
// if the server says so, or if it was not renewed for its whole TTL. Used by `lease keep-alive`,
// `lock` and `elect`.
//
// The TTL counts from when the last answered renewal was sent, because the server may have started
// to count then. So a response that was read late, because this process was stopped or the machine
// was suspended, proves nothing.

import { createReopeningStream } from '../../common/client/reopening-stream.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { LeaseKeepAliveRequest, type LeaseKeepAliveResponse } from '../../common/wire/api/generated/messages.ts';
import type { Session } from '../session.ts';

/**
 * Without a first response within this time, the lease counts as gone (clientv3's first deadline).
 */
const firstAnswerMsMax = 6_000;
/**
 * After a suspension, timers fire late, so the deadline is checked this often. The lease counts as
 * ended this much earlier.
 */
const lookEveryMs = 100;

export interface LeaseRenewalListener {
  renewed(response: LeaseKeepAliveResponse): void;
  /** The last call. `isCertain`: the server has said so. */
  gone(isCertain: boolean): void;
}

export interface LeaseRenewal {
  /** Whether the server may have ended the lease by now, even if `gone` has not been called yet. */
  isOver(): boolean;
  /** The earliest time at which the lease can end by itself, in `session.uptimeMs`. */
  deadlineMs(): number;
  /** Stops renewing, without calling the listener. */
  close(): void;
}

export interface RenewedLease {
  readonly id: bigint;
  /**
   * When the lease ends without a renewal, in `session.uptimeMs`. If absent, it is known after the
   * first renewal.
   */
  readonly deadlineMs?: number;
  /** The lease counts as gone this much earlier still, so that its owner has stopped when it ends. */
  readonly leadMs?: number;
}

export function renewLease(
  { client, clock, random, uptimeMs }: Pick<Session, 'client' | 'clock' | 'random' | 'uptimeMs'>,
  lease: RenewedLease,
  listener: LeaseRenewalListener,
): LeaseRenewal {
  const { id, leadMs = 0 } = lease;
  let deadlineMs = lease.deadlineMs ?? uptimeMs() + firstAnswerMsMax;
  let next: Timer | undefined;
  /** When the renewal was sent that has not been answered yet. */
  let sentMs: number | undefined;
  let isGone = false;
  const isOver = (): boolean => isGone || uptimeMs() + lookEveryMs + leadMs >= deadlineMs;
  const close = (): void => {
    next?.cancel();
    look.cancel();
    stream.close();
  };
  const gone = (isCertain = false): void => {
    isGone = true;
    close();
    listener.gone(isCertain);
  };
  const renew = (): void => {
    if (sentMs !== undefined) {
      // Another endpoint may answer.
      stream.drop(new Error('a lease renewal went unanswered'));
      return;
    }
    sentMs = uptimeMs();
    stream.send(LeaseKeepAliveRequest.create({ id }));
    next = clock.after((deadlineMs - leadMs - sentMs) / 3, renew);
  };
  const stream = createReopeningStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>({
    open: (call, out) => client.leaseKeepAlive(call, out),
    clock,
    random,
    metadata: new Map(),
    opened: renew,
    message(response) {
      if (response.ttl <= 0) return gone(true);
      if (sentMs === undefined) return;
      stream.healthy();
      deadlineMs = sentMs + response.ttl * 1000;
      sentMs = undefined;
      if (isOver()) return gone();
      next?.cancel();
      next = clock.after((response.ttl * 1000 - leadMs) / 3, renew);
      listener.renewed(response);
    },
    lost: () => {
      next?.cancel();
      sentMs = undefined;
    },
  });
  const look = clock.every(lookEveryMs, () => {
    if (isOver()) gone();
  });
  stream.open();
  return { isOver, deadlineMs: () => deadlineMs, close };
}
