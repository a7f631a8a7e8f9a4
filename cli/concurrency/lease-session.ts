// The lease of a lock or a candidacy: granted, kept alive while the command runs, and revoked at
// its end (etcdctl lets it expire). Reports what ends the wait and the leadership: a signal, or the
// loss of the lease.

import { LeaseGrantRequest, LeaseRevokeRequest } from '../../common/wire/api/generated/messages.ts';
import { renewLease } from '../etcd/lease-renewal.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { keyFrom, untilDeleted } from './contender.ts';

/** clientv3's concurrency.defaultSessionTTL. */
export const sessionTtlSeconds = 60;
/** A holder that cannot renew its lease has stopped a tenth of the TTL early, but not more than this. */
const marginMsMax = 1_000;

export interface LeaseSession {
  readonly lease: bigint;
  /**
   * Aborted when the session ends; the reason is the ExitError for a command that was still
   * waiting.
   */
  readonly signal: AbortSignal;
  readonly over: Promise<'interrupted' | 'lost'>;
  /** Until then, in `session.uptimeMs`, nobody else can have the key. 0 once somebody has removed it. */
  safeUntilMs(): number;
  /** The error to report if `over` resolves with 'lost'. */
  readonly lostError: ExitError;
  /**
   * From now on, the session also counts as lost when the key is deleted, because the next in line
   * then takes over.
   */
  dependOn(key: Buffer, sinceRevision: number): void;
  close(): Promise<void>;
}

export interface LeaseSessionOptions {
  readonly ttlSeconds: number;
  /** The error message of a command that has lost its lease. */
  readonly lostMessage: string;
  /** The session counts as lost this long before it is no longer safe, so that its job has time to stop. */
  readonly graceMs?: number;
  /** Called when `safeUntilMs` has changed. */
  readonly onChange?: () => void;
}

export async function openLeaseSession(
  session: Session,
  { ttlSeconds, lostMessage, graceMs = 0, onChange = () => {} }: LeaseSessionOptions,
): Promise<LeaseSession> {
  const request = LeaseGrantRequest.create({ ttl: ttlSeconds > 0 ? ttlSeconds : sessionTtlSeconds });
  const askedMs = session.uptimeMs();
  const { id, ttl } = await session.client.leaseGrant(request, session.call());
  const interrupted = new AbortController();
  const lost = new AbortController();
  const lostError = new ExitError(exitCodes.error, lostMessage);
  let isRemoved = false;
  const lose = (isCertain: boolean): void => {
    isRemoved ||= isCertain;
    onChange();
    lost.abort(lostError);
  };
  const marginMs = Math.min(ttl * 100, marginMsMax);
  const lease = { id, deadlineMs: askedMs + ttl * 1000, leadMs: marginMs + graceMs };
  const renewal = renewLease(session, lease, { renewed: onChange, gone: lose });
  session.onInterrupt(() => interrupted.abort(new ExitError(exitCodes.error, 'context canceled')));
  const signal = AbortSignal.any([lost.signal, interrupted.signal]);
  const closed = new AbortController();
  return {
    lease: id,
    signal,
    over: aborted(signal).then(() => (signal.reason === lostError ? 'lost' : 'interrupted')),
    safeUntilMs: () => (isRemoved ? 0 : renewal.deadlineMs() - marginMs),
    lostError,
    dependOn(key, sinceRevision) {
      const watch = { range: keyFrom(key, sinceRevision + 1), signal: closed.signal };
      // If the watch ends, the lease still detects the loss.
      untilDeleted(session, watch).then(
        () => lose(true),
        () => {},
      );
    },
    async close() {
      closed.abort();
      renewal.close();
      try {
        await session.client.leaseRevoke(LeaseRevokeRequest.create({ id }), session.call());
      } catch {
        // A lease that cannot be revoked expires by itself, or has already done so.
      }
    },
  };
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
