// A `Service` over the network: sends every call of the method table over gRPC to one of several
// endpoints. This file decides how long a call waits for a connection and how often it is tried;
// retry-policy.ts decides whether it may be retried, and endpoint-pool.ts where it goes.

import type { Call, Outbound } from '../api/call.ts';
import { apiError, deadlineExceeded, isApiError } from '../api/errors.ts';
import type { StatusResponse } from '../api/generated/messages.ts';
import { type MethodName, methods, type Service } from '../api/generated/service.ts';
import type { Method } from '../api/method.ts';
import { ApiError, Status } from '../api/status.ts';
import type { Logger } from '../log.ts';
import type { Clock } from '../runtime/clock.ts';
import type { Random } from '../runtime/random.ts';
import { type ClientTls, defaultClientTls } from '../tls/client-tls.ts';
import type { CallOptions } from '../wire/grpc/client.ts';
import { TransportError } from '../wire/grpc/transport-error.ts';
import { authenticatedCalls } from './authenticated-calls.ts';
import { type Backoff, createBackoff } from './backoff.ts';
import { CancelSignal } from './cancel-signal.ts';
import { ClusterGuard } from './cluster-guard.ts';
import { type ClusterMemory, ClusterTracker, type EndpointDiscovery } from './cluster-tracker.ts';
import { type Dial, tcpDial } from './dial.ts';
import { type Endpoint, EndpointRefusal, type EndpointState } from './endpoint.ts';
import { parseEndpoint, parseEndpoints } from './endpoint-address.ts';
import { type Connection, EndpointPool } from './endpoint-pool.ts';
import { LeaderRoute } from './leader-route.ts';
import type { MemberNews } from './member-news.ts';
import type { OpenSockets } from './open-sockets.ts';
import { isProxyLoop, proxyPathName } from './proxy-path.ts';

import { RetryBudget } from './retry-budget.ts';
import { isRead, isRepeatable, mayRetry, movedAway } from './retry-policy.ts';
import type { Credentials } from './token-keeper.ts';
import { UpstreamStream } from './upstream-stream.ts';
import { WatchConnections, type WatchProof } from './watch-connections.ts';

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

const connectTimeoutDefaultMs = 2_000;
const keepAliveDefaultMs = 10_000;
const keepAliveTimeoutDefaultMs = 5_000;
const failureWaitDefaultMs = 5_000;

export interface ClientOptions {
  /**
   * `http://host:port`, `https://host:port` or `host:port`; one string may list several, separated
   * by commas. May be empty if `discovery` is set.
   */
  readonly endpoints: string | readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** How long a call waits for any endpoint to accept a connection; default 2 s. */
  readonly connectTimeoutMs?: number;
  /** How long a connection in use may be silent before it is probed; default 10 s. */
  readonly keepAliveMs?: number;
  /** How long the probe may stay unanswered; default 5 s. */
  readonly keepAliveTimeoutMs?: number;
  /** Size limits of a request and a response in bytes; grpc/client.ts has the defaults. */
  readonly requestBytesMax?: number;
  readonly responseBytesMax?: number;
  /** The longest pause before a failed endpoint is tried again; default 5 s. */
  readonly failureWaitMs?: number;
  /**
   * Start with the first endpoint of the list. By default a random one is used, which spreads a
   * fleet.
   */
  readonly inOrder?: boolean;
  /** Refuses every cluster but this one, also one that has replaced it at the same address. */
  readonly onlyCluster?: bigint;
  /** The client's user; default: none. */
  readonly credentials?: Credentials | undefined;
  /** Added to the metadata of each call, which takes precedence. */
  readonly metadata?: ReadonlyMap<string, string>;
  /** The name of a proxy, by which it detects endpoints that lead back to it (proxy-path.ts). */
  readonly proxyName?: string;
  /** For https endpoints; default: public CAs, no certificate. */
  readonly tls?: ClientTls;
  /** Opens a connection; default: TCP. */
  readonly dial?: Dial;
  /** Read further endpoints from the cluster's member list while the client is open; default no. */
  readonly follow?: boolean;
  /** Finds the endpoints at the start and whenever none of them answers; only with `follow`. */
  readonly discovery?: EndpointDiscovery;
  /** Stores the endpoints found for the next run; only with `follow`. */
  readonly memory?: ClusterMemory;
  /** Makes frequent reads of the member list unnecessary; only with `follow`. */
  readonly news?: MemberNews;
  /** The shortest pause between reads of a list that agrees with `news`; default 1 min. */
  readonly announcedPeriodMs?: number;
  /** Send writes to the leader if one of the endpoints leads to it; default no. */
  readonly writesToLeader?: boolean;
  /** Tracks every socket that the default `dial` opens. */
  readonly sockets?: OpenSockets;
}

export interface EndpointStatus {
  readonly endpoint: string;
  /** From the member list, not from the settings; connected only when needed. */
  readonly isLearned: boolean;
  readonly state: EndpointState;
  /** The error of the last failure; undefined once the endpoint is ready again. */
  readonly error: string | undefined;
}

export interface ClusterClient extends Service, Partial<WatchProof> {
  /** The endpoints from the settings, normalized, in their original order. */
  readonly endpoints: readonly string[];
  endpointStatus(): readonly EndpointStatus[];
  /** Undefined until an endpoint has answered. */
  readonly clusterId: bigint | undefined;
  /**
   * The same calls to a single endpoint, without failover (for endpoint status and health). Throws
   * UsageError.
   */
  forEndpoint(endpoint: string): Service;
  /**
   * Reports endpoints of the settings that belong to another cluster, as far as this can be
   * determined within `waitMs`.
   */
  inspectEndpoints(waitMs: number): Promise<void>;
  close(): Promise<void>;
}

/** Throws UsageError for a bad endpoint list. Connects on the first call. */
export function createClient(options: ClientOptions): ClusterClient {
  const tls = options.tls ?? defaultClientTls;
  const bareScheme = tls.isAsked ? 'https' : 'http';
  const isFound = options.discovery !== undefined && options.endpoints.length === 0;
  const addresses = isFound ? [] : parseEndpoints(options.endpoints, bareScheme);
  const connectTimeoutMs = options.connectTimeoutMs ?? connectTimeoutDefaultMs;
  const dial =
    options.dial ??
    tcpDial({
      clock: options.clock,
      tls,
      connectTimeoutMs,
      keepAliveMs: options.keepAliveMs ?? keepAliveDefaultMs,
      keepAliveTimeoutMs: options.keepAliveTimeoutMs ?? keepAliveTimeoutDefaultMs,
      ...(options.requestBytesMax === undefined ? {} : { requestBytesMax: options.requestBytesMax }),
      ...(options.responseBytesMax === undefined ? {} : { responseBytesMax: options.responseBytesMax }),
      ...(options.sockets === undefined ? {} : { sockets: options.sockets }),
    });
  const poolOptions = {
    dial,
    clock: options.clock,
    random: options.random,
    log: options.log,
    failureWaitMs: options.failureWaitMs ?? failureWaitDefaultMs,
    inOrder: options.inOrder ?? false,
    metadata: new Map([
      ...(options.metadata ?? []),
      ...(options.proxyName === undefined ? [] : [[proxyPathName, options.proxyName] as const]),
    ]),
  };
  const unfollow = tls.follow(options);
  let tracker: ClusterTracker | undefined;
  const guard: ClusterGuard = new ClusterGuard({
    clock: options.clock,
    log: options.log,
    timeoutMs: connectTimeoutMs,
    metadata: poolOptions.metadata,
    firstDecides: !poolOptions.inOrder,
    onlyCluster: options.onlyCluster,
    endpoints: () => pool.endpoints,
    onCluster: (cluster) => tracker?.clusterKnown(cluster),
  });
  const pool: EndpointPool = new EndpointPool({
    ...poolOptions,
    addresses,
    inspect: (endpoint, connection) => guard.inspect(endpoint, connection),
    onChange: (endpoint) => {
      guard.changed();
      tracker?.changed(endpoint);
    },
  });
  const watches = new WatchConnections(options.clock);
  const serviceOver = (over: EndpointPool, leader?: LeaderRoute): Service => {
    const calls = poolService({ pool: over, options, connectTimeoutMs, guard, leader, watches });
    const { credentials, clock, random } = options;
    return credentials === undefined ? calls : authenticatedCalls(calls, { credentials, clock, random });
  };
  const leader: LeaderRoute | undefined =
    options.writesToLeader === true
      ? new LeaderRoute({
          pool,
          clock: options.clock,
          service: { status: (request, call) => service.status(request, call) },
        })
      : undefined;
  const service = serviceOver(pool, leader);
  const { discovery, memory } = options;
  if (options.follow === true) {
    tracker = new ClusterTracker({
      ...poolOptions,
      configured: addresses,
      bareScheme,
      pool,
      guard,
      service,
      discovery,
      memory,
      news: options.news,
      announcedPeriodMs: options.announcedPeriodMs,
    });
  }
  const single = new Map<string, { pool: EndpointPool; service: Service }>();

  return {
    ...service,
    watchesProvenAtMs: () => watches.watchesProvenAtMs(),
    endpoints: addresses.map(({ url }) => url),
    endpointStatus: () =>
      pool.endpoints.map(({ address, isLearned, state, error }) => ({
        endpoint: address.url,
        isLearned,
        state,
        error: error?.message,
      })),
    get clusterId() {
      return guard.cluster?.id;
    },
    forEndpoint(endpoint) {
      const address = parseEndpoint(endpoint, bareScheme);
      let entry = single.get(address.url);
      if (entry === undefined) {
        // The caller chose this endpoint, so accept whichever cluster answers there.
        const own = new EndpointPool({ ...poolOptions, addresses: [address], inspect: async () => undefined });
        entry = { pool: own, service: serviceOver(own) };
        single.set(address.url, entry);
      }
      return entry.service;
    },
    inspectEndpoints: (waitMs) => guard.inspectAll(waitMs),
    async close() {
      unfollow();
      tracker?.close();
      pool.close();
      guard.close();
      for (const entry of single.values()) entry.pool.close();
    },
  };
}

interface PoolServiceOptions {
  readonly pool: EndpointPool;
  readonly guard: ClusterGuard;
  readonly options: ClientOptions;
  readonly connectTimeoutMs: number;
  readonly leader?: LeaderRoute | undefined;
  readonly watches: WatchConnections;
}

/** The whole `Service`, generated from the method table. */
function poolService({ pool, guard, options, connectTimeoutMs, leader, watches }: PoolServiceOptions): Service {
  const metadataOf = (call: Call): ReadonlyMap<string, string> =>
    options.metadata === undefined ? call.metadata : new Map([...options.metadata, ...call.metadata]);

  const budget = new RetryBudget(options.clock);
  const unary = (method: Method, request: unknown, call: Call): Promise<unknown> =>
    new UnaryAttempts(
      { pool, guard, clock: options.clock, random: options.random, connectTimeoutMs, leader, budget },
      method,
      call,
    ).run(request, metadataOf(call));

  const stream = (method: Method, call: Call, out: Outbound<unknown>): UpstreamStream => {
    const upstream = new UpstreamStream({
      method,
      call,
      out,
      metadata: metadataOf(call),
      acquire: (acquirer) => pool.acquire(Math.min(connectTimeoutMs, call.timeoutMs ?? connectTimeoutMs), acquirer),
      isMovable: method.name === 'leaseKeepAlive' && pool.endpoints.length > 1,
      onOpen: method.name === 'watch' ? ({ client }) => watches.add(client) : undefined,
      onMessage: method.name === 'leaseKeepAlive' ? ({ client }) => watches.renewed(client) : undefined,
      failed: ({ endpoint }, error) => afterFailure(pool, endpoint, error),
    });
    upstream.start();
    return upstream;
  };

  const calls = Object.entries(methods).map(([name, method]) => [
    name,
    method.requestStream || method.responseStream
      ? (call: Call, out: Outbound<unknown>) => stream(method as Method, call, out)
      : (request: unknown, call: Call) => unary(method as Method, request, call),
  ]);
  // The table has every method of `Service` with its types (`satisfies` in service.ts), but a loop
  // cannot express that.
  return Object.fromEntries(calls) as Service;
}

/** Moves on from an endpoint that cannot serve, and returns the error for the caller. */
function afterFailure(pool: EndpointPool, endpoint: Endpoint, error: Error): Error {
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

interface UnaryContext {
  readonly pool: EndpointPool;
  readonly guard: ClusterGuard;
  readonly clock: Clock;
  readonly random: Random;
  readonly connectTimeoutMs: number;
  readonly leader: LeaderRoute | undefined;
  readonly budget: RetryBudget;
}

/** One unary call with its retries, from the first attempt to the response. */
class UnaryAttempts {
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
        await this.#pause(pauseMs);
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
    return this.#call.isRepeatable === true || isRepeatable(this.#method.name as MethodName, request);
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

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#context.clock.after(ms, resolve);
      this.#call.onCancel(() => {
        timer.cancel();
        resolve();
      });
    });
  }
}
