// Sends writes directly to the leader, because another member would only forward them to it. It
// only uses an endpoint that is connected and known to be the leader: a write never waits for it.
// All other calls, and writes in every other case, go where endpoint-pool.ts decides.

import type { Clock } from '../../runtime/clock.ts';
import { type ResponseHeader, StatusRequest, type StatusResponse } from '../../wire/api/generated/messages.ts';
import type { MethodName, Service } from '../../wire/api/generated/service.ts';
import type { Endpoint } from '../endpoints/endpoint.ts';
import type { Connection, EndpointPool } from '../endpoints/endpoint-pool.ts';
import { outgoingCall } from '../outgoing-call.ts';
import { isRead } from './retry-policy.ts';

/** The calls that a member forwards to the leader. */
const writes: ReadonlySet<MethodName> = new Set<MethodName>(['put', 'deleteRange', 'txn', 'leaseGrant', 'leaseRevoke']);
/** The least time between two questions for the leader. */
const askPauseMs = 500;
const askTimeoutMs = 2_000;
/**
 * The least time before an endpoint from the member list that has failed is tried again. Those from
 * the settings try by themselves.
 */
const retryLearnedMs = 5_000;

export interface LeaderRouteOptions {
  readonly pool: EndpointPool;
  readonly memberOf: (endpoint: Endpoint) => bigint | undefined;
  readonly service: Pick<Service, 'status'>;
  readonly clock: Clock;
}

export class LeaderRoute {
  readonly #options: LeaderRouteOptions;
  /** The highest term seen; a new leader has a new term. */
  #term = 0;
  /** The member id of the term's leader; 0 if it is not known. */
  #leaderId = 0n;
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(options: LeaderRouteOptions) {
    this.#options = options;
  }

  /** The connection for a write to the leader; undefined if the call should go the usual way. */
  connectionFor(method: MethodName, request: unknown): Connection | undefined {
    const { endpoints } = this.#options.pool;
    if (!writes.has(method) || endpoints.length < 2 || isRead(method, request)) return undefined;
    if (this.#leaderId === 0n) {
      void this.#ask();
      return undefined;
    }
    // Several endpoints may lead to the same member: a second connection would be one more to lose.
    const {
      memberOf,
      pool: { inUse },
    } = this.#options;
    if ((inUse && memberOf(inUse)) === this.#leaderId) return undefined;
    // Those from the settings come first.
    const endpoint = endpoints.find((each) => memberOf(each) === this.#leaderId);
    if (endpoint === undefined) for (const each of endpoints) if (memberOf(each) === undefined) each.probe();
    if (endpoint !== undefined && this.#mayConnect(endpoint)) endpoint.connect();
    const client = endpoint?.silence.isSilent ? undefined : endpoint?.client;
    return endpoint === undefined || client === undefined ? undefined : { endpoint, client };
  }

  #mayConnect({ state, isLearned, failedAtMs }: Endpoint): boolean {
    const isRested = this.#options.clock.monotonicMs() - failedAtMs >= retryLearnedMs;
    return state === 'idle' || (state === 'failed' && isLearned && isRested);
  }

  /** Learns from every response. */
  note(method: MethodName, response: unknown): void {
    const { header } = response as { readonly header?: ResponseHeader };
    if (header === undefined || header.raftTerm < this.#term) return;
    if (header.raftTerm > this.#term) {
      this.#term = header.raftTerm;
      this.#leaderId = 0n;
    }
    if (method === 'status') this.#leaderId = (response as StatusResponse).leader;
  }

  /** A member could not serve a call, perhaps because the leader has changed. */
  forget(): void {
    this.#leaderId = 0n;
  }

  async #ask(): Promise<void> {
    const { service, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#askedMs < askPauseMs) return;
    this.#askedMs = nowMs;
    try {
      // The response passes `note`.
      await service.status(StatusRequest.create(), outgoingCall({ timeoutMs: askTimeoutMs }));
    } catch {
      // The next write asks again.
    }
  }
}
