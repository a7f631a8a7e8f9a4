// Periodically asks the cluster for its status, for /version and health, and so that the first
// client finds a connection. Beside other roles, it asks only for a health check. It makes no
// decisions.

import type { ClusterClient } from '../common/client/cluster-client.ts';
import { isDenied } from '../common/client/is-denied.ts';
import { outgoingCall } from '../common/client/outgoing-call.ts';
import type { HealthChecks, Versions } from '../common/port/operations/operations-routes.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { apiVersion, productVersion } from '../common/version.ts';
import { RangeRequest, StatusRequest, type StatusResponse } from '../common/wire/api/generated/messages.ts';

const periodMs = 10_000;
const timeoutDefaultMs = 5_000;
const refreshTimeoutMs = 1_000;

export class UpstreamProbe implements HealthChecks {
  readonly #client: ClusterClient;
  readonly #clock: Clock;
  readonly #stop: () => void;
  /**
   * The last status of a member; undefined before the first one and while the cluster is
   * unavailable.
   */
  #status: StatusResponse | undefined;
  /** Kept while the cluster is unavailable, so that clients do not see it change. */
  #version: string = apiVersion;
  /** When `refresh` must ask again; never, if a timer does. */
  #dueMs: number;
  #refreshing: Promise<unknown> | undefined;

  constructor(client: ClusterClient, clock: Clock, { isOnDemand = false } = {}) {
    this.#client = client;
    this.#clock = clock;
    this.#dueMs = isOnDemand ? 0 : Number.POSITIVE_INFINITY;
    const timer = isOnDemand ? undefined : clock.every(periodMs, () => void this.look());
    this.#stop = () => timer?.cancel();
  }

  async refresh(): Promise<void> {
    if (this.#clock.monotonicMs() >= this.#dueMs) {
      this.#dueMs = this.#clock.monotonicMs() + periodMs;
      this.#refreshing = this.look(refreshTimeoutMs);
    }
    await this.#refreshing;
  }

  /** Resolves with whether the cluster has answered. Never rejects. */
  async look(timeoutMs: number = timeoutDefaultMs): Promise<boolean> {
    try {
      this.#status = await this.#client.status(StatusRequest.create(), outgoingCall({ timeoutMs, peer: 'proxy' }));
      this.#version = this.#status.version;
      return true;
    } catch (error) {
      // The states of the endpoints show the reason, and are logged when they change.
      this.#status = undefined;
      return isDenied(error);
    }
  }

  /** Resolves once the cluster has answered, or after `withinMs`. */
  async reach(withinMs: number): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + withinMs;
    // Each look waits for a connection, so this does not spin.
    for (let leftMs = withinMs; leftMs > 0; leftMs = deadlineMs - this.#clock.monotonicMs()) {
      if (await this.look(leftMs)) return;
    }
  }

  versions(): Versions {
    void this.refresh();
    const etcdcluster = this.#version.replace(/^(\d+\.\d+)\..*$/, '$1.0');
    return {
      etcdserver: this.#version,
      etcdcluster,
      storage: this.#status?.storageVersion || etcdcluster,
      rollcall: productVersion,
    };
  }

  /** Members list their alarms among their errors: `… alarm:NOSPACE`. */
  alarms(): readonly string[] {
    return (this.#status?.errors ?? []).flatMap((text) => /\balarm:\s?([A-Z]+)/.exec(text)?.[1] ?? []);
  }

  hasLeader(): boolean {
    return this.#client.endpointStatus().some(({ state }) => state === 'ready') && this.#status?.leader !== 0n;
  }

  isLearner(): boolean {
    return false;
  }

  async read(serializable: boolean): Promise<void> {
    const request = RangeRequest.create({ key: Buffer.from('health'), serializable, countOnly: true });
    try {
      await this.#client.range(request, outgoingCall({ timeoutMs: timeoutDefaultMs, peer: 'proxy' }));
    } catch (error) {
      // A health check has no credentials.
      if (!isDenied(error)) throw error;
    }
  }

  close(): void {
    this.#stop();
  }
}
