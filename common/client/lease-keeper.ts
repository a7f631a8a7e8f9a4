// Keeps one lease alive until the keeper is closed, and requests another whenever it is lost. The
// TTL counts from the moment a keepalive was *sent*, never from its response, so that the owner
// learns of a loss before the server can expire the lease. The owner manages the keys of the lease:
// it writes them again in `onGranted`.

import { type Backoff, createBackoff } from '../runtime/backoff.ts';
import type { Timer } from '../runtime/clock.ts';
import type { Random } from '../runtime/random.ts';
import type { TaskEnvironment } from '../runtime/tasks/task.ts';
import { sleep } from '../runtime/wait.ts';
import { grantDiscoveryLease } from '../wire/api/discovery-lease.ts';
import { isApiError } from '../wire/api/errors.ts';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  LeaseRevokeRequest,
} from '../wire/api/generated/messages.ts';
import type { Service } from '../wire/api/generated/service.ts';
import { ApiError, Status } from '../wire/api/status.ts';
import { outgoingCall, requireLeader } from './outgoing-call.ts';
import { createReopeningStream, type ReopeningStream } from './reopening-stream.ts';
import { isLasting } from './stream-errors.ts';

/**
 * `expired`: the server reported it. `deadline`: not renewed within the TTL, so it must be
 * considered lost.
 */
export type LeaseLostReason = 'expired' | 'deadline';

const grantTimeoutMs = 5_000;
const grantRetryMinMs = 100;
const grantRetryMaxMs = 2_000;
/** A grant is a write. If the cluster refuses it for lack of room, pauses are this many times as long. */
const overloadFactor = 8;
const revokeTimeoutDefaultMs = 5_000;
/**
 * If a keepalive is unanswered after a sixth of the TTL, its stream is dropped, which leaves a
 * third of the TTL for another one. The next stream gets twice as long, up to a TTL: a busy cluster
 * answers late on every stream.
 */
const answerMaxMs = 5_000;

export interface LeaseKeeperOptions extends TaskEnvironment {
  readonly ttlSeconds: number;
  /**
   * After the deadline, ask whether the lease still exists before requesting another. It does after
   * an outage of the cluster, because a new leader gives every lease its whole TTL. Default: no.
   */
  readonly resumes?: boolean;
  /** A lease of another process, which is continued if it still exists. */
  readonly leaseId?: bigint | undefined;
  /** A lease with a longer TTL is renewed, and given up, as if this were its TTL. */
  readonly renewsAsForSeconds?: number | undefined;
  /**
   * There is a new lease: write all its keys (again). `ttlSeconds` is the TTL that the server
   * granted. With `resumes`, it may be the lease that was lost last, with its keys.
   */
  readonly onGranted: (leaseId: bigint, ttlSeconds: number) => void;
  /** The lease can no longer be relied on; the keeper is already trying to get one. */
  readonly onLost: (leaseId: bigint, reason: LeaseLostReason) => void;
  /** A problem that is not a loss yet: the stream ended, or a grant failed. The keeper retries. */
  readonly onTrouble?: (error: Error) => void;
}

export interface LeaseKeeper {
  /** The current lease, or undefined while there is none. */
  readonly leaseId: bigint | undefined;
  /**
   * Revokes the lease, which deletes its keys at once, and closes the keeper. Rejects if no server
   * confirmed it within `timeoutMs` (default 5 s); the lease then expires on its own.
   */
  revoke(timeoutMs?: number): Promise<void>;
  /** Stops sending keepalives; the lease expires on its own. No callback runs afterwards. */
  close(): void;
}

/** Requests a lease at once. */
export function createLeaseKeeper(service: Service, options: LeaseKeeperOptions): LeaseKeeper {
  const keeper = new SingleLeaseKeeper(service, options);
  if (options.leaseId === undefined) keeper.grant();
  else keeper.continueLease(options.leaseId);
  return keeper;
}

class SingleLeaseKeeper implements LeaseKeeper {
  readonly #service: Service;
  readonly #options: LeaseKeeperOptions;
  readonly #backoff: Backoff;
  readonly #stream: ReopeningStream<LeaseKeepAliveRequest>;
  leaseId: bigint | undefined;
  /**
   * Chosen by the client, so that a grant whose response was lost can be repeated without creating
   * a second lease.
   */
  #wantedId: bigint;
  #granting: Promise<void> | undefined;
  /** How often `#wantedId` has been requested. */
  #attempts = 0;
  /** `#wantedId` has been granted, and only the answer to a keepalive can tell if it still lives. */
  #isInDoubt = false;
  #ttlMs = 0;
  #deadlineMs = 0;
  /** While the stream of a new lease is being opened: when it must send its first keepalive. */
  #firstDueMs = 0;
  /** When the unanswered keepalives on the current stream were sent; at most one TTL's worth. */
  #sentMs: number[] = [];
  /** Streams that were dropped since the last prompt response. */
  #drops = 0;
  #keepAliveTimer: Timer | undefined;
  #answerTimer: Timer | undefined;
  #deadlineTimer: Timer | undefined;
  #grantTimer: Timer | undefined;
  #closed = false;

  constructor(service: Service, options: LeaseKeeperOptions) {
    this.#service = service;
    this.#options = options;
    this.#wantedId = freshLeaseId(options.random);
    this.#backoff = createBackoff({ minMs: grantRetryMinMs, maxMs: grantRetryMaxMs, random: options.random });
    this.#stream = createReopeningStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>({
      open: (call, out) => service.leaseKeepAlive(call, out),
      clock: options.clock,
      random: options.random,
      metadata: requireLeader,
      opened: () => this.#keepAlive(),
      message: (response) => this.#answered(response),
      lost: (error) => this.#streamLost(error),
    });
  }

  grant(): void {
    if (this.#closed) return;
    const sentMs = this.#options.clock.monotonicMs();
    this.#attempts++;
    const request = LeaseGrantRequest.create({ id: this.#wantedId, ttl: this.#options.ttlSeconds });
    this.#granting = this.#grantOnce(request, sentMs).catch((error: Error) => this.#grantFailed(error));
  }

  continueLease(leaseId: bigint): void {
    this.#wantedId = leaseId;
    this.#setTtl(this.#options.ttlSeconds);
    this.#doubt();
  }

  async #grantOnce(request: LeaseGrantRequest, sentMs: number): Promise<void> {
    const call = outgoingCall({ metadata: requireLeader, timeoutMs: grantTimeoutMs });
    try {
      const { ttl } = await grantDiscoveryLease(this.#service, request, call);
      this.#granted(request.id, ttl, sentMs);
    } catch (error) {
      // The response to an earlier attempt was lost: the lease is ours, but its age is unknown.
      if (!isApiError(error, 'leaseExists') || this.#attempts === 1) throw error;
      this.#setTtl(request.ttl);
      this.#doubt();
    }
  }

  #setTtl(seconds: number): void {
    this.#ttlMs = Math.min(seconds, this.#options.renewsAsForSeconds ?? seconds) * 1000;
  }

  #doubt(): void {
    this.#isInDoubt = true;
    this.#stream.open();
  }

  #grantFailed(error: Error): void {
    if (this.#closed) return;
    // Do not request an id forever that another client holds (one in 2^63).
    if (isApiError(error, 'leaseExists')) this.#wantFreshId();
    this.#options.onTrouble?.(error);
    const pauseMs = this.#backoff.nextMs() * (isOverload(error) ? overloadFactor : 1);
    this.#grantTimer = this.#options.clock.after(pauseMs, () => this.grant());
  }

  #granted(id: bigint, ttlSeconds: number, sentMs: number): void {
    if (this.#closed) return;
    this.#backoff.reset();
    this.leaseId = id;
    this.#isInDoubt = false;
    this.#setTtl(ttlSeconds);
    this.#renewed(sentMs);
    // The grant counts as the first renewal. The stream is opened now, because its end shows a lost connection.
    this.#firstDueMs = sentMs + this.#ttlMs / 3;
    this.#stream.open();
    this.#firstDueMs = 0;
    this.#options.onGranted(id, ttlSeconds);
  }

  #wantFreshId(): void {
    this.#wantedId = freshLeaseId(this.#options.random);
    this.#attempts = 0;
  }

  /**
   * The server has acknowledged the message sent at `sentMs`, so the lease lives for at least one
   * TTL from then on.
   */
  #renewed(sentMs: number): void {
    const { clock } = this.#options;
    this.#deadlineMs = Math.max(this.#deadlineMs, sentMs + this.#ttlMs);
    this.#deadlineTimer?.cancel();
    this.#deadlineTimer = clock.after(Math.max(0, this.#deadlineMs - clock.monotonicMs()), () =>
      this.#lose('deadline'),
    );
  }

  #keepAlive(): void {
    const { clock } = this.#options;
    if (this.leaseId === undefined && !this.#isInDoubt) return;
    this.#keepAliveTimer?.cancel();
    const waitMs = this.#firstDueMs - clock.monotonicMs();
    this.#keepAliveTimer = clock.after(waitMs > 0 ? waitMs : this.#ttlMs / 3, () => this.#keepAlive());
    if (waitMs > 0 || !this.#stream.isOpen) return;
    this.#sentMs.push(clock.monotonicMs());
    this.#armAnswerTimer();
    this.#stream.send(LeaseKeepAliveRequest.create({ id: this.#wantedId }));
  }

  get #promptMs(): number {
    return Math.min(answerMaxMs, this.#ttlMs / 6);
  }

  #armAnswerTimer(): void {
    const { clock } = this.#options;
    this.#answerTimer?.cancel();
    const oldestMs = this.#sentMs[0];
    if (oldestMs === undefined) return;
    const dueMs = oldestMs + Math.min(this.#ttlMs, this.#promptMs * 2 ** this.#drops);
    this.#answerTimer = clock.after(Math.max(0, dueMs - clock.monotonicMs()), () => {
      this.#drops++;
      this.#stream.drop(new Error('a lease keepalive went unanswered'));
    });
  }

  #answered({ id, ttl }: LeaseKeepAliveResponse): void {
    if (id !== this.#wantedId) return;
    if (ttl <= 0) {
      this.#lose('expired');
      return;
    }
    const sentMs = this.#sentMs.shift();
    if (this.#options.clock.monotonicMs() - (sentMs ?? 0) < this.#promptMs) this.#drops = 0;
    this.#armAnswerTimer();
    if (sentMs === undefined) return;
    this.#stream.healthy();
    this.#setTtl(ttl);
    if (this.#isInDoubt) this.#granted(id, ttl, sentMs);
    else this.#renewed(sentMs);
  }

  #streamLost(error: Error | undefined): void {
    this.#sentMs = [];
    this.#answerTimer?.cancel();
    if (isApiError(error, 'leaseNotFound') || (this.#isInDoubt && isLasting(error))) this.#lose('expired');
    else this.#options.onTrouble?.(error ?? new Error('the server ended the keepalive stream'));
  }

  #lose(reason: LeaseLostReason): void {
    const { log, onLost, resumes = false } = this.#options;
    const lost = this.leaseId;
    if (lost === undefined && !this.#isInDoubt) return;
    this.#stopKeepingAlive();
    if (lost !== undefined && resumes && reason === 'deadline') {
      log.warn('lease lost, asking whether it still exists', { leaseId: lost, reason });
      onLost(lost, reason);
      this.#doubt();
      return;
    }
    this.#wantFreshId();
    this.grant();
    if (lost === undefined) return;
    log.warn('lease lost, asking for another', { leaseId: lost, reason });
    onLost(lost, reason);
  }

  #stopKeepingAlive(): void {
    this.leaseId = undefined;
    this.#isInDoubt = false;
    this.#deadlineMs = 0;
    this.#sentMs = [];
    this.#stream.suspend();
    for (const timer of [this.#keepAliveTimer, this.#answerTimer, this.#deadlineTimer, this.#grantTimer])
      timer?.cancel();
  }

  async revoke(timeoutMs: number = revokeTimeoutDefaultMs): Promise<void> {
    const { clock } = this.#options;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const id = this.leaseId ?? this.#wantedId;
    const everAsked = this.#attempts > 0;
    this.close();
    if (!everAsked) return;
    // Wait for a grant in progress: it could otherwise create the lease after the revocation.
    await this.#granting;
    for (;;) {
      const leftMs = deadlineMs - clock.monotonicMs();
      try {
        const call = outgoingCall({ metadata: requireLeader, timeoutMs: Math.max(1, leftMs) });
        await this.#service.leaseRevoke(LeaseRevokeRequest.create({ id }), call);
        return;
      } catch (error) {
        if (isApiError(error, 'leaseNotFound')) return;
        const pauseMs = this.#backoff.nextMs();
        if (clock.monotonicMs() + pauseMs >= deadlineMs) throw error;
        await sleep(clock, pauseMs);
      }
    }
  }

  close(): void {
    this.#closed = true;
    this.#stopKeepingAlive();
    this.#stream.close();
  }
}

function isOverload(error: Error): boolean {
  return error instanceof ApiError && error.status === Status.RESOURCE_EXHAUSTED;
}

/** A positive 63-bit id; 0 would let the server choose. */
function freshLeaseId(random: Random): bigint {
  return random.bits64() & 0x7fff_ffff_ffff_ffffn || 1n;
}
