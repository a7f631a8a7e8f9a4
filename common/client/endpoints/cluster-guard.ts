// Keeps a client on one cluster. It asks each new connection for its cluster's id before the
// connection takes calls, and refuses endpoints of any cluster but the first one: otherwise half of
// the registrations would go where no one reads them. Only if the cluster itself was wiped or
// restored at the same address does the client accept the new one. twin-check.ts distinguishes
// clusters with equal ids.

import type { LogFields, Logger } from '../../log.ts';
import type { Clock } from '../../runtime/clock.ts';
import { toldTo, waitUntil } from '../../runtime/wait.ts';
import { StatusRequest, type StatusResponse } from '../../wire/api/generated/messages.ts';
import { methods } from '../../wire/api/generated/service.ts';
import { isProxyLoop } from '../../wire/api/proxy-path.ts';
import { ApiError, Status } from '../../wire/api/status.ts';
import type { GrpcClient } from '../../wire/grpc/client.ts';
import { type Endpoint, EndpointRefusal } from './endpoint.ts';
import { TwinCheck } from './twin-check.ts';

/**
 * How long the first response waits for endpoints listed earlier in the settings, because the first
 * endpoint decides.
 */
const firstAnswerMs = 1_000;
/** How long after the first response further ones may change the choice of the cluster. */
const startMs = 30_000;
/**
 * How long every other endpoint must have been unavailable before a cluster with another id counts
 * as the successor.
 */
const successorWaitMs = 5_000;

/** The cluster that a client belongs to. */
export interface KnownCluster {
  readonly id: bigint;
  /** The endpoint where it was seen, for messages. */
  readonly endpoint: string;
}

export interface ClusterGuardOptions {
  readonly clock: Clock;
  readonly log: Logger;
  /** How long an endpoint may take to answer. */
  readonly timeoutMs: number;
  readonly metadata: ReadonlyMap<string, string>;
  /**
   * Whether the first endpoint of the settings chooses the cluster; otherwise the first that
   * answers does.
   */
  readonly firstDecides: boolean;
  readonly onlyCluster?: bigint | undefined;
  readonly endpoints: () => readonly Endpoint[];
  /** The cluster was identified, or replaced by another one. */
  readonly onCluster: (cluster: KnownCluster) => void;
}

export class ClusterGuard {
  readonly #options: ClusterGuardOptions;
  cluster: KnownCluster | undefined;
  /** Callers that wait for other endpoints. Each checks again when an endpoint has changed. */
  readonly #waiting = new Set<() => void>();
  readonly #twins: TwinCheck;
  #closed = false;
  /** When the cluster was chosen; in the distant past for one remembered from the last run. */
  #decidedMs = Number.NEGATIVE_INFINITY;
  /** When an endpoint of the cluster first answered for another one. */
  #missedSinceMs: number | undefined;

  constructor(options: ClusterGuardOptions) {
    this.#options = options;
    this.#twins = new TwinCheck({
      ...options,
      takesPrecedence: (endpoint, other) => this.#isStart() && isBefore(options.endpoints(), endpoint, other),
      refuse: (endpoint, other) => this.#refuseTwin(endpoint, other),
    });
  }

  /** Resolves with the reason not to use the connection, or undefined. */
  async inspect(endpoint: Endpoint, client: GrpcClient): Promise<Error | undefined> {
    const { timeoutMs, metadata, endpoints } = this.#options;
    let status: StatusResponse;
    try {
      status = await client.unary(methods.status, StatusRequest.create(), { timeoutMs, metadata });
    } catch (error) {
      return this.#judgeFailure(endpoint, error as Error);
    }
    // An intermediary may have removed the id.
    const clusterId = status.header?.clusterId ?? 0n;
    if (clusterId === 0n) return undefined;
    const { onlyCluster = clusterId } = this.#options;
    if (clusterId !== onlyCluster) {
      const message = `it belongs to cluster ${hex(clusterId)}, not to cluster ${hex(onlyCluster)}`;
      const { url } = endpoint.address;
      if (endpoint.otherClusterId !== clusterId) this.#log(endpoint, `endpoint refused: ${url}: ${message}`, {});
      endpoint.otherClusterId = clusterId;
      return new EndpointRefusal(message);
    }
    if (status.isLearner && endpoints().length > 1) {
      return new EndpointRefusal('it is a learner, which serves no clients until it is promoted');
    }
    if (this.cluster === undefined && this.#options.firstDecides) await this.#earlierEndpoints(endpoint);
    if (this.#closed) return new EndpointRefusal('the client is closed');
    const sighting = { memberId: status.header?.memberId ?? 0n, logIndex: status.raftIndex };
    const refusal = this.#judge(endpoint, clusterId) ?? (await this.#twins.inspect(endpoint, sighting));
    if (refusal === undefined) {
      endpoint.otherClusterId = undefined;
      endpoint.memberId = sighting.memberId;
    }
    return refusal;
  }

  /**
   * Checks every endpoint of the settings once, so that those of another cluster are reported
   * before they are needed.
   */
  inspectAll(waitMs: number): Promise<void> {
    const configured = this.#options.endpoints().filter(({ isLearned }) => !isLearned);
    for (const endpoint of configured)
      if (endpoint.memberId === undefined || !this.isOwn(endpoint.clusterId ?? 0n)) endpoint.probe();
    return this.#until(() => configured.every(({ state }) => state !== 'connecting'), waitMs);
  }

  /** Compares clusters with equal ids again; to be called periodically. */
  compareAgain(): void {
    this.#twins.compareAgain();
  }

  /** An endpoint has changed its state, so callers that wait for it check again. */
  changed(): void {
    for (const look of [...this.#waiting]) look();
  }

  /** Whether a response comes from the client's cluster; true while that is unknown. */
  isOwn(clusterId: bigint): boolean {
    return (this.#options.onlyCluster ?? this.cluster?.id ?? clusterId) === clusterId;
  }

  close(): void {
    this.#closed = true;
    this.changed();
  }

  #judgeFailure(endpoint: Endpoint, error: Error): Error | undefined {
    if (isProxyLoop(error)) {
      const { url } = endpoint.address;
      if (endpoint.error?.message !== error.message) {
        this.#log(endpoint, `endpoint refused: ${url}: ${error.message}`, { endpoint: url });
      }
      return new EndpointRefusal(error.message);
    }
    const cannotServe =
      !(error instanceof ApiError) ||
      error.status === Status.UNAVAILABLE ||
      error.status === Status.DEADLINE_EXCEEDED ||
      error.status === Status.CANCELLED;
    // This call was refused, but others may succeed.
    return cannotServe ? error : undefined;
  }

  /**
   * Resolves when the cluster is known, or when no endpoint listed earlier can identify it soon.
   */
  #earlierEndpoints(endpoint: Endpoint): Promise<void> {
    const all = this.#options.endpoints();
    const earlier = all.slice(0, Math.max(0, all.indexOf(endpoint)));
    for (const each of earlier) each.probe();
    const isDecided = (): boolean => this.cluster !== undefined || earlier.every(({ state }) => state === 'failed');
    return this.#until(isDecided, firstAnswerMs);
  }

  /**
   * Resolves when the condition holds, or after `waitMs`. Checks it whenever an endpoint changes.
   */
  async #until(condition: () => boolean, timeoutMs: number): Promise<void> {
    const isMet = (): boolean => this.#closed || condition();
    await waitUntil(this.#options.clock, { isMet, changes: toldTo(this.#waiting), timeoutMs });
  }

  #judge(endpoint: Endpoint, clusterId: bigint): Error | undefined {
    const known = this.cluster;
    if (known === undefined) {
      this.#decidedMs = this.#options.clock.monotonicMs();
      this.#belongTo(endpoint, clusterId);
    } else if (known.id !== clusterId) {
      if (
        endpoint.clusterId === undefined &&
        this.#isStart() &&
        this.#commonCluster(endpoint, clusterId) === clusterId
      ) {
        this.#belongTo(endpoint, clusterId);
        for (const other of this.#options.endpoints()) {
          if (other.clusterId === known.id) other.refuse(this.#refuse(other, this.cluster!, known.id));
        }
      } else if (this.#isSuccessor(endpoint)) {
        this.#options.log.warn(
          'the cluster was replaced by a new one at the same address (restored, or wiped and started again)',
          { endpoint: endpoint.address.url, clusterId: hex(clusterId), before: hex(known.id) },
        );
        this.#belongTo(endpoint, clusterId);
      } else {
        return this.#refuse(endpoint, known, clusterId);
      }
    }
    endpoint.clusterId = clusterId;
    this.#missedSinceMs = undefined;
    return undefined;
  }

  #belongTo(endpoint: Endpoint, clusterId: bigint): void {
    endpoint.clusterId = clusterId;
    this.cluster = { id: clusterId, endpoint: endpoint.address.url };
    this.#options.onCluster(this.cluster);
    this.changed();
  }

  /**
   * Whether the choice of the cluster may still change, because all processes may have started
   * together.
   */
  #isStart(): boolean {
    const { clock, firstDecides } = this.#options;
    return firstDecides && clock.monotonicMs() - this.#decidedMs < startMs;
  }

  /**
   * The cluster to which most endpoints of the settings belong; in case of a tie the first, so that
   * all clients choose the same.
   */
  #commonCluster(endpoint: Endpoint, clusterId: bigint): bigint | undefined {
    const counts = new Map<bigint, number>();
    for (const each of this.#options.endpoints()) {
      const id = each === endpoint ? clusterId : (each.otherClusterId ?? each.clusterId);
      if (id !== undefined && !each.isLearned) counts.set(id, (counts.get(id) ?? 0) + 1);
    }
    const most = Math.max(...counts.values());
    return [...counts].find(([, count]) => count === most)?.[0];
  }

  /**
   * Whether a cluster with another id has replaced the known one: it answers at the same address,
   * and the known one no longer answers anywhere. Endpoints without a recent result are tried
   * first; a refused endpoint is soon inspected again.
   */
  #isSuccessor(endpoint: Endpoint): boolean {
    if (endpoint.clusterId !== this.cluster!.id) return false;
    const nowMs = this.#options.clock.monotonicMs();
    this.#missedSinceMs ??= nowMs;
    const sinceMs = this.#missedSinceMs;
    // Endpoints that lead to another cluster say nothing about this one.
    const others = this.#options.endpoints().filter((each) => each !== endpoint && each.otherClusterId === undefined);
    for (const other of others) if (other.state !== 'ready' && other.failedAtMs < sinceMs) other.connect();
    return (
      others.every(({ state }) => state === 'failed') && (others.length === 0 || nowMs - sinceMs >= successorWaitMs)
    );
  }

  #refuse(endpoint: Endpoint, known: KnownCluster, clusterId: bigint): EndpointRefusal {
    const { url } = endpoint.address;
    const message =
      endpoint.clusterId === known.id
        ? `${url} now belongs to cluster ${hex(clusterId)}, and previously to cluster ${hex(known.id)}`
        : `${url} belongs to cluster ${hex(clusterId)}, but ${known.endpoint} to cluster ${hex(known.id)}`;
    if (endpoint.otherClusterId !== clusterId) {
      endpoint.otherClusterId = clusterId;
      this.#log(endpoint, `endpoint refused: ${message}; all endpoints must belong to one cluster`, {
        endpoint: url,
        clusterId: hex(clusterId),
        otherEndpoint: known.endpoint,
        otherClusterId: hex(known.id),
      });
    }
    return new EndpointRefusal(message);
  }

  #refuseTwin(endpoint: Endpoint, other: Endpoint): EndpointRefusal {
    const { id } = this.cluster!;
    const { url } = endpoint.address;
    const message = `${url} and ${other.address.url} are two clusters, although both have the id ${hex(id)}`;
    if (endpoint.otherClusterId !== id) {
      endpoint.otherClusterId = id;
      this.#log(
        endpoint,
        `endpoint refused: ${message}: their servers were started with the same --initial-advertise-peer-urls; ` +
          'all endpoints must belong to one cluster',
        { endpoint: url, otherEndpoint: other.address.url, clusterId: hex(id) },
      );
    }
    return new EndpointRefusal(message);
  }

  /**
   * An address that a member advertises may lead elsewhere from here (localhost, for example). In
   * the settings, it is a mistake.
   */
  #log({ isLearned }: Endpoint, message: string, fields: LogFields): void {
    this.#options.log[isLearned ? 'info' : 'error'](message, fields);
  }
}

function hex(id: bigint): string {
  return id.toString(16);
}

function isBefore(endpoints: readonly Endpoint[], one: Endpoint, other: Endpoint): boolean {
  return !one.isLearned && endpoints.indexOf(one) < endpoints.indexOf(other);
}
