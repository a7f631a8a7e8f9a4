// One unary call of a client: how long it waits for a connection, how often it is tried, and when it
// leaves a member that keeps it waiting. retry-policy.ts decides whether it may be sent again.

import { atMost } from '../../runtime/at-most.ts';
import { type Backoff, createBackoff } from '../../runtime/backoff.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Random } from '../../runtime/random.ts';
import type { Call } from '../../wire/api/call.ts';
import { apiError, deadlineExceeded, isApiError } from '../../wire/api/errors.ts';
import type { StatusResponse } from '../../wire/api/generated/messages.ts';
import type { MethodName } from '../../wire/api/generated/service.ts';
import type { Method } from '../../wire/api/method.ts';
import { isProxyLoop, proxyPathName } from '../../wire/api/proxy-path.ts';
import { ApiError, Status } from '../../wire/api/status.ts';
import type { CallOptions } from '../../wire/grpc/client-call.ts';
import { TransportError } from '../../wire/grpc/transport-error.ts';
import type { ClusterGuard } from '../endpoints/cluster-guard.ts';
import { type Endpoint, EndpointRefusal } from '../endpoints/endpoint.ts';
import type { Connection, EndpointPool } from '../endpoints/endpoint-pool.ts';
import type { LeaderRoute } from './leader-route.ts';
import type { RetryBudget } from './retry-budget.ts';
import { isRead, isRepeatable, mayRetry, movedAway } from './retry-policy.ts';

/**
 * How often a call is tried, including the first attempt. With the pauses below, that covers an
 * election of about six seconds.
 */
const attemptsMax = 10;
/** How often a call leaves a member that keeps it waiting. In a busy cluster, all of them do. */
const movesMax = 2;
const retryMinMs = 25;
const retryMaxMs = 1_000;
/** After "too many requests", pauses are this many times as long. */
const overloadFactor = 8;

/** Moves on from an endpoint that cannot serve, and returns the error for the caller. */
export function afterFailure(pool: EndpointPool, endpoint: Endpoint, error: Error): Error {
  if (isProxyLoop(error) && endpoint.state === 'ready') {
    endpoint.refuse(new EndpointRefusal(error.message));
    return new TransportError(error.message, true);
  }
  // No need to handle a lost connection here: its endpoint fails anyway.
  const isLost = error instanceof TransportError && !error.notSent;
  const cannotServe = error instanceof ApiError && error.status === Status.UNAVAILABLE && !isLost;
  if (cannotServe || isApiError(error, 'notSupportedForLearner')) pool.moveOn(endpoint);
  return error;
}

/** Whether the error came from the member. */
function isAnswer(error: unknown): boolean {
  if (!(error instanceof ApiError) || error instanceof TransportError) return false;
  return error.status !== Status.CANCELLED && error.status !== Status.DEADLINE_EXCEEDED;
}

export interface UnaryContext {
  readonly pool: EndpointPool;
  readonly guard: ClusterGuard;
  readonly clock: Clock;
  readonly random: Random;
  readonly connectTimeoutMs: number;
  readonly leader: LeaderRoute | undefined;
  readonly budget: RetryBudget;
}

/** One unary call with its retries, from the first attempt to the response. */
export class UnaryAttempts {
  readonly #context: UnaryContext;
  readonly #method: Method;
  readonly #call: Call;
  readonly #deadlineMs: number | undefined;
  /** Ends the current attempt. */
  #signal = new CancelSignal();
  #moves = 0;
  /** No endpoint became available within the time allowed. */
  #connectionFailed = false;

  constructor(context: UnaryContext, method: Method, call: Call) {
    this.#context = context;
    this.#method = method;
    this.#call = call;
    this.#deadlineMs = call.timeoutMs === undefined ? undefined : context.clock.monotonicMs() + call.timeoutMs;
    call.onCancel(() => this.#signal.abort());
  }

  async run(request: unknown, metadata: ReadonlyMap<string, string>): Promise<unknown> {
    let backoff: Backoff | undefined;
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#attempt(request, metadata);
      } catch (error) {
        if (attempt === attemptsMax || !this.#mayRetry(error, request)) throw error;
        backoff ??= createBackoff({ minMs: retryMinMs, maxMs: retryMaxMs, random: this.#context.random });
        const pauseMs = backoff.nextMs() * (isApiError(error, 'tooManyRequests') ? overloadFactor : 1);
        if (pauseMs >= this.#leftMs()) throw error;
        await atMost(this.#context.clock, pauseMs, new Promise<void>((resolve) => this.#call.onCancel(resolve)));
      }
    }
  }

  #attempt(request: unknown, metadata: ReadonlyMap<string, string>): Promise<unknown> {
    const leftMs = this.#leftMs();
    if (leftMs <= 0) throw deadlineExceeded();
    // A proxy forwards this call for a client that is inspecting it. If the response had to wait
    // for inspections, a loop would never be detected.
    const takesInspected = this.#method.name === 'status' && metadata.has(proxyPathName);
    const direct = this.#context.leader?.connectionFor(this.#method.name as MethodName, request);
    if (direct !== undefined) return this.#send(direct, request, metadata);
    return new Promise((resolve, reject) => {
      this.#context.pool.acquire(Math.min(leftMs, this.#context.connectTimeoutMs), {
        takesInspected,
        acquired: (connection) => {
          if (this.#call.cancelled) reject(apiError('requestCancelled'));
          else this.#send(connection, request, metadata).then(resolve, reject);
        },
        unavailable: (error) => {
          this.#connectionFailed = true;
          reject(error);
        },
      });
    });
  }

  async #send({ client, endpoint }: Connection, request: unknown, metadata: ReadonlyMap<string, string>) {
    const moves = this.#moves;
    const hasOthers = this.#context.pool.endpoints.length > 1;
    const isMovable = hasOthers && moves < movesMax && this.#isRepeatable(request);
    const awaited = hasOthers ? endpoint.silence.sent(isMovable ? () => this.#move() : undefined) : undefined;
    try {
      const response = await client.unary(this.#method, request, this.#callOptions(metadata));
      if (awaited !== undefined) endpoint.silence.ended(awaited, true);
      this.#context.budget.succeeded();
      if (client === endpoint.inspected) this.#refuseForeign(response as StatusResponse);
      this.#context.leader?.note(this.#method.name as MethodName, response);
      return response;
    } catch (error) {
      if (awaited !== undefined) endpoint.silence.ended(awaited, isAnswer(error));
      if (this.#moves > moves) throw movedAway();
      if (error instanceof ApiError && error.status === Status.UNAVAILABLE) this.#context.leader?.forget();
      throw afterFailure(this.#context.pool, endpoint, error as Error);
    }
  }

  #move(): void {
    const signal = this.#signal;
    this.#moves++;
    this.#signal = new CancelSignal();
    signal.abort();
  }

  #isRepeatable(request: unknown): boolean {
    return this.#call.isRepeatable ?? isRepeatable(this.#method.name as MethodName, request);
  }

  #refuseForeign({ header }: StatusResponse): void {
    if (this.#context.guard.isOwn(header?.clusterId ?? 0n)) return;
    throw new TransportError('no endpoint of the cluster is available', false);
  }

  #mayRetry(error: unknown, request: unknown): boolean {
    if (this.#call.cancelled || this.#connectionFailed) return false;
    if (isApiError(error, 'tooManyRequests')) {
      return isRead(this.#method.name as MethodName, request) && this.#context.budget.take();
    }
    const others = this.#context.pool.endpoints.length > 1;
    return mayRetry(error, { repeatable: this.#isRepeatable(request), others });
  }

  #callOptions(metadata: ReadonlyMap<string, string>): CallOptions {
    const signal = this.#signal.asAbortSignal();
    return this.#deadlineMs === undefined ? { metadata, signal } : { metadata, signal, timeoutMs: this.#leftMs() };
  }

  #leftMs(): number {
    if (this.#deadlineMs === undefined) return Number.POSITIVE_INFINITY;
    return this.#deadlineMs - this.#context.clock.monotonicMs();
  }
}

type Listener = () => void;

/**
 * The part of AbortSignal that the gRPC client uses, for one call at a time. Node's own class costs a forwarded call a
 * fifth of its CPU time (45 instead of 37 microseconds with h2load through the proxy), because it creates an
 * EventTarget and a finalizer for each signal.
 */
class CancelSignal {
  aborted = false;
  #listener: Listener | undefined;

  abort(): void {
    if (this.aborted) return;
    this.aborted = true;
    this.#listener?.();
  }

  addEventListener(_type: 'abort', listener: Listener): void {
    this.#listener = listener;
  }

  removeEventListener(_type: 'abort', listener: Listener): void {
    if (this.#listener === listener) this.#listener = undefined;
  }

  /** For interfaces that require the whole type but use only this part of it. */
  asAbortSignal(): AbortSignal {
    return this as unknown as AbortSignal;
  }
}
