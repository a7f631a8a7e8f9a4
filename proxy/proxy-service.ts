// The proxy as a `Service` on top of another `Service`: unary calls and server streams are
// forwarded; watches, keepalives and serializable reads are shared among clients (front/).

import { isRead } from '../common/client/retry-policy.ts';
import type { OpenStream } from '../common/client/service-stream.ts';
import type { Call, MaybePromise } from '../common/wire/api/call.ts';
import type { RangeRequest, RangeResponse, TxnRequest, TxnResponse } from '../common/wire/api/generated/messages.ts';
import { type MethodName, methods, type Service } from '../common/wire/api/generated/service.ts';
import type { Method } from '../common/wire/api/method.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { forwardCall } from './forwarded-call.ts';
import { CallerGroups } from './front/caller-groups.ts';
import { ClientKeepalives } from './front/client-keepalives.ts';
import { ProxyAdmission } from './front/proxy-admission.ts';
import { RangeCache } from './front/range-cache.ts';
import { ResponseObserver } from './front/response-observer.ts';
import { SeenRevisions } from './front/seen-revisions.ts';
import { SharedKeepalives } from './front/shared-keepalives.ts';
import { steadyRangeStream, steadyTxn } from './front/steady-reads.ts';
import { WatchHub } from './front/watch-hub.ts';
import type { RelayContext } from './front/watch-relay.ts';

export interface ProxyServiceOptions extends RelayContext {
  /** Time limit for a unary call; undefined for the client's own deadline only. */
  readonly readTimeoutMs?: number | undefined;
}

/** Calls that wait for an event in the cluster, so our timeout must not end them. */
const blocking: ReadonlySet<MethodName> = new Set<MethodName>(['lock', 'campaign']);

type UnaryCall = (request: unknown, call: Call) => MaybePromise<unknown>;

export interface ProxyService extends Service {
  /** Ends what no client's call would end: the watches of cached ranges. Clients must have left. */
  close(): void;
}

export function createProxyService(options: ProxyServiceOptions): ProxyService {
  const seen = new SeenRevisions();
  const hub = new WatchHub(options, seen);
  const observer = new ResponseObserver({
    seen,
    rightsChanged: () => {
      cache.clear();
      hub.distrust();
    },
  });
  const admission = new ProxyAdmission();
  const forwarded = Object.values<Method>(methods).map((method) => {
    const name = method.name as MethodName;
    // The rows of the table have lost their types; `Service` guarantees that each name is a method
    // of this type.
    const handler =
      method.requestStream || method.responseStream
        ? forwardStream(name, options)
        : forwardUnary(name, { ...options, admission, observer, seen });
    return [name, handler];
  });
  const service = Object.fromEntries(forwarded) as Service;
  const read = async (request: RangeRequest, call: Call): Promise<RangeResponse> => service.range(request, call);
  const txn = async (request: TxnRequest, call: Call): Promise<TxnResponse> => service.txn(request, call);
  const cache = new RangeCache({ ...options, read, hub, seen });
  const keepalives = new CallerGroups((metadata) => new SharedKeepalives(options, metadata));
  return {
    ...service,
    range: (request, call) => (request.serializable ? cache.read(request, call) : service.range(request, call)),
    txn: (request, call) => (isRead('txn', request) ? steadyTxn(txn, seen, request, call) : service.txn(request, call)),
    rangeStream: steadyRangeStream(service.rangeStream, seen),
    watch: orRefuse((call, out) => hub.open(call, out)),
    leaseKeepAlive: orRefuse((call, out) => {
      const { group: shared, release: closed } = keepalives.use(call.metadata);
      return new ClientKeepalives({ context: options, seen, shared, closed }, call, out);
    }),
    close: () => cache.clear(),
  };
}

interface UnaryOptions extends ProxyServiceOptions {
  readonly admission: ProxyAdmission;
  readonly observer: ResponseObserver;
  readonly seen: SeenRevisions;
}

function forwardUnary(name: MethodName, options: UnaryOptions): UnaryCall {
  const { upstream, metrics, readTimeoutMs, admission, observer, seen } = options;
  const admit = admission.forMethod(name);
  const callUpstream = upstream[name] as unknown as UnaryCall;
  const timeoutMaxMs = blocking.has(name) ? undefined : readTimeoutMs;
  const succeeded = metrics.calls(name, Status.OK);
  return async (request, call) => {
    const { peer } = call;
    const seenRevision = seen.of(peer);
    try {
      const forward = (): MaybePromise<unknown> => callUpstream(request, forwardCall(call, options.name, timeoutMaxMs));
      const response = await (blocking.has(name) ? forward() : admit(request, call, forward));
      succeeded.increment();
      observer.observe(name, request, response, { peer, seenRevision });
      return response;
    } catch (error) {
      metrics.calls(name, error instanceof ApiError ? error.status : Status.UNKNOWN).increment();
      throw error;
    }
  };
}

/**
 * Snapshot, observe, range stream: these end with their upstream, because the client can only start
 * again.
 */
function forwardStream(name: MethodName, options: ProxyServiceOptions): OpenStream<unknown, unknown> {
  const openUpstream = options.upstream[name] as unknown as OpenStream<unknown, unknown>;
  return orRefuse((call, out) => openUpstream(forwardCall(call, options.name), out));
}

/**
 * A stream that must not continue (its call runs in a loop) fails like one that the cluster
 * refuses.
 */
function orRefuse<Request, Response>(open: OpenStream<Request, Response>): OpenStream<Request, Response> {
  return (call, out) => {
    try {
      return open(call, out);
    } catch (error) {
      out.fail(error as Error);
      return { message: () => {}, end: () => {}, cancel: () => {} };
    }
  };
}
