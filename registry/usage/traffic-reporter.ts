// Counts and reports the traffic of a proxy for the services that somebody looks at. While nobody
// does, it costs one watch.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { FollowedKeys } from '../../common/client/watch/follow-keys.ts';
import { WatchStream } from '../../common/client/watch/watch-stream.ts';
import { storeWithin } from '../../common/records/record-keys.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { inBackground } from '../../common/wire/api/background-call.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Instance } from '../records/instances/instance.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import {
  type FaultKind,
  latencyBucket,
  reportedKey,
  subscribedServicesMax,
  subscriptionRecords,
  type TrafficReport,
  type TrafficSubscription,
  trafficInstancesMax,
  trafficRecords,
} from '../records/reports/proxy-reports.ts';
import { type Reporter, reporterKey } from '../records/reports/usage-keys.ts';

/** The other calls on the connection show whether the member is alive. */
const silenceMs = 600_000;
/** A role that an operator made for one service may not include these keys. */
const deniedPauseMs = 60_000;
const timeoutMs = 3_000;

/** News about one request or connection. It may fail after its response has begun. */
export interface Outcome {
  readonly isFirst: boolean;
  /** It is an HTTP request or a gRPC call, so an error status is a fault. */
  readonly isRequest?: boolean;
  readonly fault: FaultKind | undefined;
  /** Until the response began. */
  readonly latencyMs: number | undefined;
}

export interface TrafficReporterOptions extends TaskEnvironment {
  readonly service: Service;
  readonly prefix: string;
  readonly reporter: Reporter;
}

interface Counts {
  readonly instance: Instance;
  requests: number;
  failed: number;
  inspected: number;
  readonly latencies: Record<number, number>;
}

interface Meter {
  /** By `reportedKey`. */
  counts: Map<string, Counts>;
  sinceMs: number;
  /** From then on, spans without traffic count too. */
  hasHadTraffic: boolean;
  timer: Timer;
}

export class TrafficReporter {
  readonly #options: TrafficReporterOptions;
  readonly #looks: FollowedKeys<TrafficSubscription>;
  readonly #task: Task;
  /** By label. A newer report replaces one that waits, and leaves out its span too, so the rates stay right. */
  readonly #unsent = new Map<string, TrafficReport>();
  /** By the label of the service. */
  readonly #meters = new Map<string, Meter>();
  #isStored = false;

  /** Starts at once. */
  constructor(options: TrafficReporterOptions) {
    const { clock, prefix, random, service } = options;
    this.#options = options;
    this.#task = new Task(options, { name: 'report traffic', run: () => this.#write() });
    this.#looks = subscriptionRecords.under(prefix).follow({
      ...options,
      deniedPauseMs,
      stream: new WatchStream(service, { clock, random, silenceMs }),
      onChange: (names) => {
        for (const name of names ?? this.#looks.values.keys()) this.#meter(this.#looks.values.get(name));
      },
    });
  }

  count(instance: Instance, { fault, isFirst, isRequest, latencyMs }: Outcome): void {
    const counts = fault === 'frozen' ? undefined : this.#countsOf(instance);
    if (counts === undefined) return;
    if (isFirst) counts.requests++;
    if (isFirst && isRequest) counts.inspected++;
    if (fault !== undefined) counts.failed++;
    if (latencyMs === undefined) return;
    const bucket = latencyBucket(latencyMs);
    counts.latencies[bucket] = (counts.latencies[bucket] ?? 0) + 1;
  }

  /** Counts the calls that a direct client has finished. Its report has no latencies. */
  add(instance: Instance, { failed, requests }: Pick<Counts, 'failed' | 'requests'>): void {
    const counts = requests === 0 ? undefined : this.#countsOf(instance);
    if (counts === undefined) return;
    counts.requests += requests;
    counts.inspected += requests;
    counts.failed += failed;
  }

  /** Undefined while nobody looks at its service. */
  #countsOf(instance: Instance): Counts | undefined {
    const meter = this.#meters.size === 0 ? undefined : this.#meters.get(labelOfService(instance.service));
    return meter?.counts.getOrInsertComputed(reportedKey(instance), () => ({
      instance,
      requests: 0,
      failed: 0,
      inspected: 0,
      latencies: {},
    }));
  }

  close(): void {
    this.#looks.close();
    void this.#task.stop();
    for (const { timer } of this.#meters.values()) timer.cancel();
    this.#meters.clear();
  }

  #meter(look: TrafficSubscription | undefined): void {
    const { clock, random } = this.#options;
    if (look === undefined || this.#meters.has(look.service) || this.#meters.size >= subscribedServicesMax) return;
    // All proxies see the look in the same moment.
    const timer = clock.after(look.periodMs * (0.1 + 0.9 * random.next()), () => this.#report(look.service));
    this.#meters.set(look.service, { counts: new Map(), sinceMs: clock.monotonicMs(), hasHadTraffic: false, timer });
  }

  #report(label: string): void {
    const { clock } = this.#options;
    const meter = this.#meters.get(label)!;
    const periods = [...this.#looks.values.values()].flatMap((look) => (look.service === label ? look.periodMs : []));
    if (periods.length === 0) {
      this.#meters.delete(label);
      this.#unsent.delete(label);
      this.#task.want();
      return;
    }
    const report = reportOf(label, meter, clock.monotonicMs());
    meter.hasHadTraffic ||= meter.counts.size > 0;
    meter.counts = new Map();
    meter.sinceMs = clock.monotonicMs();
    meter.timer = clock.after(Math.min(...periods), () => this.#report(label));
    if (!meter.hasHadTraffic || this.#looks.state !== 'live') return;
    this.#unsent.set(label, report);
    this.#task.want();
  }

  async #write(): Promise<void> {
    const { prefix, reporter, service } = this.#options;
    const [reports, name] = [trafficRecords.under(prefix), reporterKey(reporter)];
    for (const [label, report] of [...this.#unsent]) {
      await reports.put({ service, call: () => outgoingCall({ metadata: inBackground, timeoutMs }) }, name, report);
      this.#isStored = true;
      if (this.#unsent.get(label) === report) this.#unsent.delete(label);
    }
    if (this.#meters.size > 0 || !this.#isStored) return;
    await reports.delete(storeWithin(service, timeoutMs), name);
    this.#isStored = false;
  }
}

function reportOf(label: string, { counts, sinceMs }: Meter, nowMs: number): TrafficReport {
  const busiest = [...counts.values()].sort((a, b) => b.requests - a.requests).slice(0, trafficInstancesMax);
  const instances = busiest.map(({ instance: { datacenter, id, node, service, slot }, ...figures }) => {
    return { service, slot, id, node, datacenter, ...figures };
  });
  return { spanMs: Math.max(1, Math.round(nowMs - sinceMs)), services: [label], instances };
}
