// Keeps a client on one cluster. It asks each new connection for its cluster's id before the connection takes calls,
// and refuses it with a reason if cluster-choice.ts says so. twin-check.ts distinguishes clusters with equal ids.

import type { LogFields, Logger } from '../../log.ts';
import { toldTo, waitUntil } from '../../runtime/wait.ts';
import { StatusRequest, type StatusResponse } from '../../wire/api/generated/messages.ts';
import { methods } from '../../wire/api/generated/service.ts';
import { isProxyLoop } from '../../wire/api/proxy-path.ts';
import { ApiError, Status } from '../../wire/api/status.ts';
import type { GrpcClient } from '../../wire/grpc/client.ts';
import { type ChoiceOptions, ClusterChoice, type KnownCluster } from './cluster-choice.ts';
import { type Endpoint, EndpointRefusal } from './endpoint.ts';
import { TwinCheck } from './twin-check.ts';

/**
 * How long the first response waits for endpoints listed earlier in the settings, because the first
 * endpoint decides.
 */
const firstAnswerMs = 1_000;

export interface ClusterGuardOptions extends ChoiceOptions {
  readonly log: Logger;
  /** How long an endpoint may take to answer. */
  readonly timeoutMs: number;
  readonly metadata: ReadonlyMap<string, string>;
  readonly onlyCluster?: bigint | undefined;
  /** The cluster was identified, or replaced by another one. */
  readonly onCluster: (cluster: KnownCluster) => void;
}

export class ClusterGuard {
  readonly #options: ClusterGuardOptions;
  readonly choice: ClusterChoice;
  readonly #twins: TwinCheck;
  /** The member to which an endpoint led when it was last accepted. */
  readonly #members = new WeakMap<Endpoint, bigint>();
  /** Callers that wait for other endpoints. Each checks again when an endpoint has changed. */
  readonly #waiting = new Set<() => void>();
  #closed = false;

  constructor(options: ClusterGuardOptions) {
    this.#options = options;
    this.choice = new ClusterChoice(options);
    this.#twins = new TwinCheck({
      ...options,
      takesPrecedence: (endpoint, other) => this.choice.isVoting && isBefore(options.endpoints(), endpoint, other),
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
      if (this.choice.noteRefusal(endpoint, clusterId)) this.#log(endpoint, `endpoint refused: ${url}: ${message}`, {});
      return new EndpointRefusal(message);
    }
    if (status.isLearner && endpoints().length > 1) {
      return new EndpointRefusal('it is a learner, which serves no clients until it is promoted');
    }
    if (this.choice.cluster === undefined && this.#options.firstDecides) await this.#earlierEndpoints(endpoint);
    if (this.#closed) return new EndpointRefusal('the client is closed');
    const sighting = { memberId: status.header?.memberId ?? 0n, logIndex: status.raftIndex };
    const refusal = this.#judge(endpoint, clusterId) ?? (await this.#twins.inspect(endpoint, sighting));
    if (refusal === undefined) {
      this.choice.noteRefusal(endpoint, undefined);
      this.#members.set(endpoint, sighting.memberId);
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
      if (!this.#members.has(endpoint) || !this.isOwn(this.choice.clusterOf(endpoint) ?? 0n)) endpoint.probe();
    return this.#until(() => configured.every(({ state }) => state !== 'connecting'), waitMs);
  }

  memberOf(endpoint: Endpoint): bigint | undefined {
    return this.#members.get(endpoint);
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
    return (this.#options.onlyCluster ?? this.choice.cluster?.id ?? clusterId) === clusterId;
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
    const isDecided = (): boolean =>
      this.choice.cluster !== undefined || earlier.every(({ state }) => state === 'failed');
    return this.#until(isDecided, firstAnswerMs);
  }

  /** Resolves when the condition holds, or after `timeoutMs`. Checks it whenever an endpoint changes. */
  async #until(condition: () => boolean, timeoutMs: number): Promise<void> {
    const isMet = (): boolean => this.#closed || condition();
    await waitUntil(this.#options.clock, { isMet, changes: toldTo(this.#waiting), timeoutMs });
  }

  #judge(endpoint: Endpoint, clusterId: bigint): Error | undefined {
    const { endpoints, log, onCluster } = this.#options;
    const before = this.choice.cluster;
    const verdict = this.choice.judge(endpoint, clusterId);
    if (verdict === 'same') return undefined;
    if (verdict === 'foreign') return this.#refuse(endpoint, clusterId);
    if (verdict === 'successor') {
      const fields = { endpoint: endpoint.address.url, clusterId: hex(clusterId), before: hex(before!.id) };
      log.warn(
        'the cluster was replaced by a new one at the same address (restored, or wiped and started again)',
        fields,
      );
    }
    onCluster(this.choice.cluster!);
    this.changed();
    const outvoted = verdict === 'majority' ? endpoints().filter((it) => this.choice.clusterOf(it) === before!.id) : [];
    for (const other of outvoted) other.refuse(this.#refuse(other, before!.id));
    return undefined;
  }

  #refuse(endpoint: Endpoint, clusterId: bigint): EndpointRefusal {
    const known = this.choice.cluster!;
    const { url } = endpoint.address;
    const message =
      this.choice.clusterOf(endpoint) === known.id
        ? `${url} now belongs to cluster ${hex(clusterId)}, and previously to cluster ${hex(known.id)}`
        : `${url} belongs to cluster ${hex(clusterId)}, but ${known.endpoint} to cluster ${hex(known.id)}`;
    if (this.choice.noteRefusal(endpoint, clusterId)) {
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
    const { id } = this.choice.cluster!;
    const { url } = endpoint.address;
    const message = `${url} and ${other.address.url} are two clusters, although both have the id ${hex(id)}`;
    if (this.choice.noteRefusal(endpoint, id)) {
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
