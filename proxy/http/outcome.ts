// What the proxy does alike for every request, whether that is HTTP/1, HTTP/2, CONNECT or gRPC: its plan,
// its one status, its refusal, its count, and its line in the access log. Every path gets into that log
// through this file, which takes the secrets out of it.

import { isOwnUserAgent } from '../../common/http/own-user-agent.ts';
import { maskUrl } from '../../common/runtime/mask-urls.ts';
import type { AccessRecord } from '../access-log.ts';
import type { Attempt } from '../attempts/attempt.ts';
import type { Limits } from '../attempts/limits.ts';
import type { Failure, Plan, Repeat, Target } from '../attempts/work.ts';
import type { Peer } from './client-request.ts';
import { traceIdOf } from './header-fields.ts';
import type { HttpContext } from './http-context.ts';
import { grpcStatusOf, type Refusal, refusalOfFailure } from './refusal.ts';

/** RFC 9110 sections 9.2.1 and 9.2.2. */
export const repeats: ReadonlyMap<string, Repeat> = new Map([
  ['GET', 'safe'],
  ['HEAD', 'safe'],
  ['OPTIONS', 'safe'],
  ['TRACE', 'safe'],
  ['PUT', 'idempotent'],
  ['DELETE', 'idempotent'],
]);

/** A request in any protocol. One that could not be read has only a peer. */
export interface AnyRequest {
  readonly peer: Peer;
  readonly isGrpc?: boolean;
  readonly method?: string;
  readonly host?: string | undefined;
  readonly path?: string;
  header(lowerName: string): string | undefined;
  /** Sends the refusal as the whole response. */
  refuse(refusal: Refusal): void;
}

type Context = Pick<HttpContext, 'accessLog' | 'clock' | 'metrics'>;

export class Outcome {
  /** The status of HTTP; 0 until the response begins. */
  status = 0;
  grpcStatus: string | undefined;
  readonly #context: Context;
  readonly #request: AnyRequest;

  constructor(context: Context, request: AnyRequest) {
    this.#context = context;
    this.#request = request;
  }

  plan(target: Target, limits: Limits, protocol: Plan['protocol'] & {}, preferred?: Plan['preferred']): Plan {
    const request = this.#request;
    const { address, onRefusals, sender } = request.peer;
    const isProbe = isOwnUserAgent(request.header('user-agent') ?? '');
    return { target, limits, protocol, preferred, request, address, sender, isProbe, onRefusals };
  }

  /** The final response of this attempt has begun. */
  answered(attempt: Attempt, status: number): void {
    this.status = status;
    attempt.answered();
  }

  /** Why the status counts against its instance, if it does. */
  get error(): string | undefined {
    return this.status >= 500 ? `status ${this.status}` : undefined;
  }

  /** The loop has given up. Returns the refusal, which is sent unless the response has begun. */
  fail(failure: Failure, target: Target): Refusal {
    return this.refuse(refusalOfFailure(failure, target));
  }

  /** Once the response has begun, the protocol must break it off instead. */
  refuse(refusal: Refusal): Refusal {
    this.grpcStatus = String(grpcStatusOf(refusal));
    if (this.status !== 0) return refusal;
    this.status = refusal.status;
    this.#request.refuse(refusal);
    return refusal;
  }

  /** Refuses, counts and logs a request that never gets to the loop. */
  reject(refusal: Refusal): void {
    const { accessLog, clock } = this.#context;
    this.refuse(refusal);
    this.ended('');
    accessLog?.write({ time: new Date(clock.wallMs()).toISOString(), ...this.record(), problem: refusal.message });
  }

  ended(service: string): void {
    this.#context.metrics.finished(service, this.status);
  }

  record(): AccessRecord {
    const { host, isGrpc, method, path, peer } = this.#request;
    const traceId = traceIdOf(this.#request.header('traceparent'));
    return {
      kind: isGrpc ? 'grpc' : 'http',
      client: peer.address,
      ...(method && !isGrpc && { method }),
      ...(path !== undefined && { host, path: maskUrl(path) }),
      status: isGrpc ? this.grpcStatus : this.status,
      ...(traceId && { traceId }),
    };
  }
}
