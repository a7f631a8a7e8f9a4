// One connection to the xDS port, as drains see it. Its streams of load reports say nothing about who sends them, so
// the connection ties them to its subscriptions. What differs between the libraries is decided here.

import type { Clock } from '../../common/runtime/clock.ts';
import { shortText } from '../../common/runtime/limits/holder-names.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { DirectClient, LoadReports } from '../../registry/direct/direct-client.ts';
import type { DirectClients } from '../../registry/direct/direct-clients.ts';
import type { Holding } from '../../registry/direct/holding.ts';
import type { TrafficReporter } from '../../registry/usage/traffic-reporter.ts';
import type { ClusterStats, DiscoveryRequest, Node } from './generated/messages.ts';
import { keyOfLocality } from './resources.ts';
import { type Snapshot, subsetsMax } from './snapshot.ts';

/** A client acknowledges a list before it applies it. Envoy gathers changes of health for a second. */
const lagMs = { grpc: 250, envoy: 1_250 } as const;

export interface XdsClientOptions {
  readonly directClients: DirectClients;
  readonly traffic: TrafficReporter | undefined;
  readonly clock: Clock;
  readonly random: Random;
}

/** For operators: `billing (gRPC Go at 127.0.0.1:41234)`. */
export function clientName(node: Node | undefined, peer: string): string {
  const program = `${shortText(node?.userAgentName || 'unnamed')} at ${peer || 'a Unix socket'}`;
  return node?.id ? `${shortText(node.id)} (${program})` : program;
}

export class XdsClient {
  readonly name: string;
  readonly #options: XdsClientOptions;
  readonly #client: DirectClient;
  readonly #variant: number | 'envoy';
  /** It had an answer before this connection, so it may have any instance, and calls there. */
  readonly #isReturning: boolean;
  /** gRPC for Node.js leaves an instance out of its report unless a call there has begun or ended. */
  readonly #reportsOnlyChanges: boolean;
  /** Envoy before 1.37 may leave an instance out unless a request has begun there. */
  readonly #omitsOpenCalls: boolean;
  /** With outlier detection, gRPC for Java 1.86 never ends the calls that are open at an instance when that is removed. */
  readonly #detectsOutliers: boolean;

  /** `request` is its first. A client that reconnects has the last version that it has accepted, and so its id. */
  constructor({ node, versionInfo }: DiscoveryRequest, peer: string, options: XdsClientOptions) {
    const { directClients, random } = options;
    const library = node?.userAgentName ?? '';
    const id = /^([0-9a-f]{1,16})\.\d+$/.exec(versionInfo)?.[1] ?? random.bits64().toString(16);
    const isEnvoy = library === 'envoy';
    this.name = clientName(node, peer);
    this.#options = options;
    this.#variant = isEnvoy ? 'envoy' : Number.parseInt(id.slice(-4), 16) % subsetsMax;
    this.#isReturning = versionInfo !== '';
    this.#reportsOnlyChanges = /\bNode\b/.test(library);
    const { majorNumber = 0, minorNumber = 0 } = node?.userAgentBuildVersion?.version ?? {};
    this.#omitsOpenCalls = isEnvoy && majorNumber < 2 && minorNumber < 37;
    this.#detectsOutliers = !/\bJava\b/i.test(library);
    this.#client = directClients.add({ id, name: this.name, lagMs: isEnvoy ? lagMs.envoy : lagMs.grpc });
  }

  get isEnvoy(): boolean {
    return this.#variant === 'envoy';
  }

  /** The version of the response with this nonce. */
  version(nonce: string): string {
    return `${this.#client.facts.id}.${nonce}`;
  }

  hold(service: string): Holding {
    return this.#options.directClients.hold(this.#client, service, this.#isReturning);
  }

  clusterOf(snapshot: Snapshot): Buffer {
    return this.#detectsOutliers ? snapshot.cluster : snapshot.plainCluster;
  }

  /** The endpoints that the client gets now. */
  offer(holding: Holding, snapshot: Snapshot): Buffer {
    const { targets, endpoints, instances } = snapshot.subsetFor(this.#variant);
    this.#options.directClients.offer(holding, snapshot.resolution.tier.label, instances);
    if (!this.isEnvoy || holding.former.size === 0) return endpoints;
    // Envoy counts the requests of an instance only while it is listed, but uses a draining one if no other is left.
    if (targets.length === 0) for (const former of holding.former.values()) former.isUnseen = true;
    const doubts = this.#client.doubts(this.#options.clock.monotonicMs());
    const counted = [...holding.former].filter(([key, it]) => !it.isUnseen && doubts.get(key)?.state !== 'unreported');
    return snapshot.withDraining(
      targets,
      counted.map(([, { instance }]) => instance),
    );
  }

  /** Takes a report of one of its streams. Instances that the client was never given do not count. */
  report(reports: LoadReports, clusters: readonly ClusterStats[]): void {
    const { clock, traffic } = this.#options;
    const open = new Map<string, number>();
    for (const { locality, ...counts } of clusters.flatMap(({ upstreamLocalityStats }) => upstreamLocalityStats)) {
      const key = locality === undefined ? '' : keyOfLocality(locality);
      const instance = this.#client.instanceOf(key);
      if (instance === undefined) continue;
      open.set(key, (open.get(key) ?? 0) + counts.totalRequestsInProgress);
      const failed = counts.totalErrorRequests;
      traffic?.add(instance, { requests: counts.totalSuccessfulRequests + failed, failed });
    }
    // A new map for each report would live for a second, and so fill the old generation with garbage.
    for (const key of reports.open.keys()) {
      const stays = open.has(key) || (this.#reportsOnlyChanges && this.#client.instanceOf(key) !== undefined);
      if (!stays) reports.open.delete(key);
    }
    for (const [key, calls] of open) reports.open.set(key, calls);
    reports.lastMs = clock.monotonicMs();
  }

  /** From now on, drains count on this stream of reports. */
  attach(reports: LoadReports): void {
    reports.isPartial = this.#omitsOpenCalls || (this.#reportsOnlyChanges && this.#isReturning);
    this.#client.reports.add(reports);
  }

  detach(reports: LoadReports): void {
    this.#client.reports.delete(reports);
  }

  close(): void {
    this.#options.directClients.remove(this.#client);
  }
}
