// Sums up the traffic that proxies have reported for one service. Reports have no common clock, so
// each proxy's rate is computed from its own spans, and the rates are added. Pure.

import { labelOfService } from '../records/names/dns-label.ts';
import {
  latencyBuckets,
  latencyMsOf,
  type ReportedInstance,
  reportedKey,
  type TrafficReport,
} from '../records/reports/proxy-reports.ts';

export interface TrafficRow extends ReportedInstance {
  /** The part of `requests` whose status would have been seen. */
  readonly inspected: number;
  readonly perSecond: number;
  /** Until the response begins. Absent without a response. */
  readonly p50Ms?: number | undefined;
  readonly p99Ms?: number | undefined;
  /** How many hosts have sent it something. */
  readonly hosts: number;
}

export interface Traffic {
  /** How many hosts have reported. */
  readonly hosts: number;
  /** The longest time that the reports of one host cover. */
  readonly spanMs: number;
  /** Only those with traffic. */
  readonly instances: readonly TrafficRow[];
}

interface Counts {
  readonly instance: ReportedInstance;
  requests: number;
  failed: number;
  inspected: number;
  /** By reporter. */
  readonly requestsOf: Map<string, number>;
  readonly latencies: number[];
}

/** Further instances are left out. */
const instancesMax = 20_000;

export class TrafficSum {
  readonly #label: string;
  /** By reporter: the time that its reports cover. */
  readonly #spansMs = new Map<string, number>();
  readonly #counts = new Map<string, Counts>();

  constructor(label: string) {
    this.#label = label;
  }

  add(reporter: string, { instances, services, spanMs }: TrafficReport): void {
    if (!services.includes(this.#label)) return;
    this.#spansMs.set(reporter, (this.#spansMs.get(reporter) ?? 0) + spanMs);
    for (const { inspected, latencies, ...instance } of instances) {
      const counts = labelOfService(instance.service) === this.#label ? this.#countsOf(instance) : undefined;
      if (counts === undefined) continue;
      counts.requests += instance.requests;
      counts.failed += instance.failed;
      counts.inspected += Math.min(inspected, instance.requests);
      counts.requestsOf.set(reporter, (counts.requestsOf.get(reporter) ?? 0) + instance.requests);
      for (let bucket = 0; bucket < latencyBuckets; bucket++) counts.latencies[bucket]! += latencies[bucket] ?? 0;
    }
  }

  get traffic(): Traffic {
    const rows = [...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, counts]) => this.#rowOf(counts));
    const spanMs = [...this.#spansMs.values()].reduce((longest, ms) => Math.max(longest, ms), 0);
    return { hosts: this.#spansMs.size, spanMs, instances: rows };
  }

  #countsOf(instance: ReportedInstance): Counts | undefined {
    const key = reportedKey(instance);
    if (!this.#counts.has(key) && this.#counts.size < instancesMax) {
      const latencies = new Array<number>(latencyBuckets).fill(0);
      this.#counts.set(key, { instance, requests: 0, failed: 0, inspected: 0, requestsOf: new Map(), latencies });
    }
    return this.#counts.get(key);
  }

  #rowOf({ failed, inspected, instance, latencies, requests, requestsOf }: Counts): TrafficRow {
    let perSecond = 0;
    for (const [reporter, count] of requestsOf) perSecond += (1000 * count) / this.#spansMs.get(reporter)!;
    const [p50Ms, p99Ms] = [percentileMs(latencies, 0.5), percentileMs(latencies, 0.99)];
    return {
      ...instance,
      requests,
      failed,
      inspected,
      perSecond: rounded(perSecond),
      p50Ms,
      p99Ms,
      hosts: requestsOf.size,
    };
  }
}

function percentileMs(latencies: readonly number[], share: number): number | undefined {
  let left = share * latencies.reduce((sum, count) => sum + count, 0);
  if (left === 0) return undefined;
  for (const [bucket, count] of latencies.entries()) {
    left -= count;
    if (left <= 0) return rounded(latencyMsOf(bucket));
  }
  return undefined;
}

function rounded(value: number): number {
  return Number(value.toPrecision(3));
}
