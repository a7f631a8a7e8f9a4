// A `Service` over the network: sends every call of the method table over gRPC to one of several
// endpoints. This file puts the client together: unary-attempts.ts and upstream-stream.ts carry
// the calls, and endpoint-pool.ts decides where they go.

import { atMost } from '../runtime/at-most.ts';
import type { Clock } from '../runtime/clock.ts';
import { Fifo } from '../runtime/fifo.ts';
import type { TaskEnvironment } from '../runtime/tasks/task.ts';
import { type ClientTls, defaultClientTls } from '../tls/client-tls.ts';
import type { Call, Outbound } from '../wire/api/call.ts';
import type { LeaseKeepAliveResponse, Member } from '../wire/api/generated/messages.ts';
import { type MethodName, methods, type Service } from '../wire/api/generated/service.ts';
import { lagReportName } from '../wire/api/lag-report.ts';
import type { Method } from '../wire/api/method.ts';
import { proxyPathName } from '../wire/api/proxy-path.ts';
import { receivedRange } from '../wire/api/received-range.ts';
import { authenticatedCalls } from './auth/authenticated-calls.ts';
import { LoginPace, type LoginPaceOptions } from './auth/login-pace.ts';
import type { UserPassword } from './auth/token-keeper.ts';
import { showToMembers, TokenUpkeep } from './auth/token-upkeep.ts';
import { LeaderRoute } from './calls/leader-route.ts';
import { RetryBudget } from './calls/retry-budget.ts';
import { isRepeatable } from './calls/retry-policy.ts';
import { afterFailure, UnaryAttempts } from './calls/unary-attempts.ts';
import { UpstreamStream, type UpstreamStreamOptions } from './calls/upstream-stream.ts';
import { ClusterGuard } from './endpoints/cluster-guard.ts';
import { type ClusterMemory, ClusterTracker, type EndpointDiscovery } from './endpoints/cluster-tracker.ts';
import type { Dial } from './endpoints/dial.ts';
import type { EndpointState } from './endpoints/endpoint.ts';
import { parseEndpoint, parseEndpoints } from './endpoints/endpoint-address.ts';
import { EndpointPool } from './endpoints/endpoint-pool.ts';
import type { MemberNews } from './endpoints/member-news.ts';
import type { OpenSockets } from './endpoints/open-sockets.ts';
import { outgoingCall } from './outgoing-call.ts';
import { WatchConnections, type WatchProof } from './watch/watch-connections.ts';

export const connectTimeoutDefaultMs = 2_000;
const failureWaitDefaultMs = 5_000;
/** Long enough to leave a silent member. */
const proofMsMax = 3_000;

export interface ClientOptions extends TaskEnvironment {
  /**
   * `http://host:port`, `https://host:port` or `host:port`; one string may list several, separated
   * by commas. May be empty if `discovery` is set.
   */
  readonly endpoints: string | readonly string[];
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
  readonly credentials?: UserPassword | undefined;
  /** With this, logins wait until the cluster has room, and are not repeated in doubt (login-pace.ts). */
  readonly loginPace?: Pick<LoginPaceOptions, 'distanceMsMax'>;
  /** Added to the metadata of each call, which takes precedence. */
  readonly metadata?: ReadonlyMap<string, string>;
  /** The name of a proxy, by which it detects endpoints that lead back to it (proxy-path.ts). */
  readonly proxyName?: string;
  /** For https endpoints; default: public CAs, no certificate. */
  readonly tls?: ClientTls;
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
  /** Called when a unary call has ended, after all its attempts. */
  readonly onCallEnd?: ((hasFailed: boolean) => void) | undefined;
  /** Tracks every socket that `networkClient` opens. */
  readonly sockets?: OpenSockets;
  /** With `follow`: keeps an idle connection to a second member, so that the loss of the first costs no handshake. */
  readonly keepsStandby?: boolean;
  /** While it returns a reason, `networkClient` fails with that, and opens no socket. */
  readonly whyNotConnect?: (() => string | undefined) | undefined;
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
  /** The member list that it has read last; empty unless it follows the members. */
  listedMembers(): readonly Member[];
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
export type OpenClient = (options: ClientOptions) => ClusterClient;

/** Throws UsageError for a bad endpoint list. Connects on the first call. */
export function createClient(options: ClientOptions & { readonly dial: Dial }): ClusterClient {
  const tls = options.tls ?? defaultClientTls;
  const bareScheme = tls.isAsked ? 'https' : 'http';
  const isFound = options.discovery !== undefined && options.endpoints.length === 0;
  const addresses = isFound ? [] : parseEndpoints(options.endpoints, bareScheme);
  const connectTimeoutMs = options.connectTimeoutMs ?? connectTimeoutDefaultMs;
  const poolOptions = {
    dial: options.dial,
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
  const paces: LoginPace[] = [];
  const upkeep =
    options.credentials &&
    options.loginPace &&
    new TokenUpkeep({
      ...options,
      show: (token) => showToMembers(pool.endpoints, token, poolOptions, (it) => guard.choice.isRefused(it)),
    });
  const serviceOver = (over: EndpointPool, leader?: LeaderRoute): Service => {
    const calls = poolService({ pool: over, options, connectTimeoutMs, guard, leader, watches });
    const { credentials, clock, random } = options;
    if (credentials === undefined) return calls;
    const pace = options.loginPace && new LoginPace({ ...options.loginPace, service: calls, clock, random });
    if (pace !== undefined) paces.push(pace);
    const onToken = (token: string): void => upkeep?.use(token);
    return authenticatedCalls(calls, {
      credentials,
      clock,
      onToken: over === pool ? onToken : undefined,
      pace,
      random,
    });
  };
  const leader: LeaderRoute | undefined =
    options.writesToLeader === true
      ? new LeaderRoute({
          memberOf: (endpoint) => guard.memberOf(endpoint),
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
      keepsStandby: options.keepsStandby === true,
      news: options.news,
      announcedPeriodMs: options.announcedPeriodMs,
    });
  }
  const single = new Map<string, { pool: EndpointPool; service: Service }>();

  return {
    ...service,
    watchesProvenAtMs: () => watches.watchesProvenAtMs(),
    watchesCurrentAtMs: () => watches.watchesCurrentAtMs(),
    watchesLag: () => watches.watchesLag(),
    datedRevision: () => watches.datedRevision(),
    endpoints: addresses.map(({ url }) => url),
    listedMembers: () => tracker?.members ?? [],
    endpointStatus: () =>
      pool.endpoints.map(({ address, isLearned, state, error }) => ({
        endpoint: address.url,
        isLearned,
        state,
        error: error?.message,
      })),
    get clusterId() {
      return guard.choice.cluster?.id;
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
      for (const pace of paces) pace.close();
      upkeep?.close();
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

/** Tells `watches` of the answers on one stream of keepalives. Each request gets one. */
function timedRenewals(watches: WatchConnections, clock: Clock): Pick<UpstreamStreamOptions, 'onSent' | 'onMessage'> {
  const sent = new Fifo<number>();
  return {
    onSent: () => sent.push(clock.monotonicMs()),
    onMessage({ client }, message) {
      const revision = (message as LeaseKeepAliveResponse).header?.revision ?? 0;
      watches.renewed(client, { revision, sentMs: sent.shift() ?? Number.NEGATIVE_INFINITY });
    },
  };
}

/** The whole `Service`, generated from the method table. */
function poolService({ pool, guard, options, connectTimeoutMs, leader, watches }: PoolServiceOptions): Service {
  const metadataOf = (call: Call): ReadonlyMap<string, string> =>
    options.metadata === undefined ? call.metadata : new Map([...options.metadata, ...call.metadata]);

  const budget = new RetryBudget(options.clock);
  const context = { pool, guard, clock: options.clock, random: options.random, connectTimeoutMs, leader, budget };
  /** Shared, so that the writes that wait for it keep their order. */
  let proof: Promise<unknown> | undefined;
  const prove = (): Promise<unknown> =>
    new UnaryAttempts(context, methods.status as Method, outgoingCall({ timeoutMs: proofMsMax }))
      .run({}, options.metadata ?? new Map())
      .catch(() => {}) // the write reports what is wrong
      .then(() => (proof = undefined));
  const unary = (method: Method, request: unknown, call: Call): Promise<unknown> => {
    const attempts = new UnaryAttempts(context, method, call);
    // A write cannot leave a silent member, so it does not go to one that may have died unnoticed.
    const mustWait = (proof !== undefined || pool.isUnproven) && !isRepeatable(method.name as MethodName, request);
    if (!mustWait) return attempts.run(request, metadataOf(call));
    proof ??= prove();
    const waitMs = Math.min(proofMsMax, call.timeoutMs ?? proofMsMax);
    return atMost(options.clock, waitMs, proof).then(() => attempts.run(request, metadataOf(call)));
  };

  const { onCallEnd } = options;
  const counted = (result: Promise<unknown>, call: Call): Promise<unknown> => {
    if (onCallEnd !== undefined) {
      result.then(
        () => onCallEnd(false),
        () => onCallEnd(!call.cancelled),
      );
    }
    return result;
  };

  const stream = (method: Method, call: Call, out: Outbound<unknown>): UpstreamStream => {
    // A proxy passes the answers on to clients that expect a revision.
    const asksLag = method.name === 'leaseKeepAlive' && !call.metadata.has(proxyPathName);
    const upstream = new UpstreamStream({
      method,
      call,
      out,
      metadata: asksLag ? new Map([...metadataOf(call), [lagReportName, 'true']]) : metadataOf(call),
      acquire: (acquirer) => pool.acquire(Math.min(connectTimeoutMs, call.timeoutMs ?? connectTimeoutMs), acquirer),
      isMovable: method.name === 'leaseKeepAlive' && pool.endpoints.length > 1,
      onOpen: method.name === 'watch' ? ({ client }) => watches.add(client) : undefined,
      ...(method.name === 'leaseKeepAlive' && timedRenewals(watches, options.clock)),
      failed: ({ endpoint }, error) => afterFailure(pool, endpoint, error),
    });
    upstream.start();
    return upstream;
  };

  const calls = Object.entries({ ...methods, range: { ...methods.range, response: receivedRange } }).map(
    ([name, method]) => [
      name,
      method.requestStream || method.responseStream
        ? (call: Call, out: Outbound<unknown>) => stream(method as Method, call, out)
        : (request: unknown, call: Call) => counted(unary(method as Method, request, call), call),
    ],
  );
  // The table has every method of `Service` with its types (`satisfies` in service.ts), but a loop
  // cannot express that.
  return Object.fromEntries(calls) as Service;
}
