// The proxy as a `Service` on top of another `Service`: unary calls and server streams are
// forwarded; watches, keepalives and serializable reads are shared among clients (front/).

import { isRead } from '../common/client/calls/retry-policy.ts';
import type { OpenStream } from '../common/client/service-stream.ts';
import { type Call, failedStream, type MaybePromise } from '../common/wire/api/call.ts';
import { decorated, type UnaryFunction } from '../common/wire/api/decorated-service.ts';
import type {
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  TxnRequest,
  TxnResponse,
} from '../common/wire/api/generated/messages.ts';
import type { MethodName, Service } from '../common/wire/api/generated/service.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { forwardCall } from './forwarded-call.ts';
import { CallerGroups } from './front/caller-groups.ts';
import { ClientKeepalives } from './front/client-keepalives.ts';
import { ProxyAdmission } from './front/proxy-admission.ts';
import { RangeCache } from './front/range-cache.ts';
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

export interface ProxyService extends Service {
  /** Ends what no client's call would end: the watches of cached ranges. Clients must have left. */
  close(): void;
}

export function createProxyService(options: ProxyServiceOptions): ProxyService {
  const seen = new SeenRevisions();
  const hub = new WatchHub(options, seen);
  const rightsChanged = (): void => {
    cache.clear();
    hub.distrust();
  };
  const admission = new ProxyAdmission();
  const service = decorated(options.upstream, {
    unary: (send, name) => forwardUnary(send, name, { ...options, admission, rightsChanged, seen }),
    // Snapshot, observe, range stream: these end with their upstream, because the client can only
    // start again.
    stream: (open) => orRefuse((call, out) => open(forwardCall(call, options.name), out)),
  });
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

interface UnaryOptions extends ProxyServiceOptions, ResponseObserver {
  readonly admission: ProxyAdmission;
}

function forwardUnary(callUpstream: UnaryFunction, name: MethodName, options: UnaryOptions): UnaryFunction {
  const { metrics, readTimeoutMs, admission, seen } = options;
  const admit = admission.forMethod(name);
  const timeoutMaxMs = blocking.has(name) ? undefined : readTimeoutMs;
  const succeeded = metrics.calls(name, Status.OK);
  return async (request, call) => {
    const { peer } = call;
    const seenRevision = seen.of(peer);
    try {
      const forward = (): MaybePromise<unknown> => callUpstream(request, forwardCall(call, options.name, timeoutMaxMs));
      const response = await (blocking.has(name) ? forward() : admit(request, call, forward));
      succeeded.increment();
      observeResponse(options, name, request, response, { peer, seenRevision });
      return response;
    } catch (error) {
      metrics.calls(name, error instanceof ApiError ? error.status : Status.UNKNOWN).increment();
      throw error;
    }
  };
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
      return failedStream(out, error as Error);
    }
  };
}

/** Calls after which a client may have fewer rights than before. */
const rights: ReadonlySet<MethodName> = new Set<MethodName>([
  'authEnable',
  'authDisable',
  'userDelete',
  'userChangePassword',
  'userRevokeRole',
  'roleDelete',
  'roleRevokePermission',
]);

interface ResponseObserver {
  readonly seen: SeenRevisions;
  readonly rightsChanged: () => void;
}

/**
 * Learns from the responses to unary calls: which revision the client has seen, whether the cluster still has the same
 * history, and whether permissions may have changed. `seenRevision`: what the client had seen when it made the call.
 */
function observeResponse(
  { seen, rightsChanged }: ResponseObserver,
  method: MethodName,
  request: unknown,
  response: unknown,
  client: { readonly peer: string; readonly seenRevision: number },
): void {
  if (rights.has(method)) rightsChanged();
  const { header } = response as { readonly header?: ResponseHeader };
  if (header === undefined || header.revision === 0) return;
  if (header.revision < client.seenRevision && isNewest(method, request)) seen.reset(header);
  seen.note(header);
  seen.saw(client.peer, header.revision);
}

/** Whether the response cannot be older than anything that was acknowledged before the request. */
function isNewest(method: MethodName, request: unknown): boolean {
  if (method === 'range') return !(request as RangeRequest).serializable;
  return method === 'put' || method === 'deleteRange';
}
