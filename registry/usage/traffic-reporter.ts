// Counts and reports the traffic of a proxy for the services that somebody looks at. While nobody
// does, it costs one watch.

import { isDenied } from '../../common/client/is-denied.ts';
import { createMirror, type Mirror } from '../../common/client/mirror.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { WatchStream } from '../../common/client/watch-stream.ts';
import { silentLogger } from '../../common/log.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { labelOfService } from '../model/dns-label.ts';
import type { Instance } from '../model/instance.ts';
import {
  type FaultKind,
  type Look,
  latencyBucket,
  lookedAtMax,
  parseLook,
  reportedKey,
  type TrafficReport,
  trafficInstancesMax,
} from '../model/proxy-reports.ts';
import { looksPrefix, type Reporter, reporterKey, trafficPrefix } from '../model/usage-keys.ts';

/** The other calls on the connection show whether the member is alive. */
const silenceMs = 600_000;
const looksMax = 200;
const timeoutMs = 3_000;

/** News about one request or connection. It may fail after its response has begun. */
export interface Outcome {
  readonly isFirst: boolean;
  readonly fault: FaultKind | undefined;
  /** Until the response began. */
  readonly latencyMs: number | undefined;
}

export interface TrafficReporterOptions extends Pick<RoleEnvironment, 'clock' | 'log' | 'random'> {
  readonly service: Service;
  readonly prefix: string;
  readonly reporter: Reporter;
}

interface Counts {
  readonly instance: Instance;
  requests: number;
  failed: number;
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
  readonly #key: Buffer;
  readonly #mirror: Mirror;
  /** By their keys. */
  readonly #looks = new Map<string, Look>();
  /** By the label of the service. */
  readonly #meters = new Map<string, Meter>();
  #isStored = false;

  /** Starts at once. */
  constructor(options: TrafficReporterOptions) {
    const { clock, prefix, random, reporter, service } = options;
    this.#options = options;
    this.#key = Buffer.from(trafficPrefix(prefix) + reporterKey(reporter));
    this.#mirror = createMirror(service, {
      clock,
      random,
      log: silentLogger,
      prefix: looksPrefix(prefix),
      stream: new WatchStream(service, { clock, random, silenceMs }),
      onSnapshot: (kvs) => {
        this.#looks.clear();
        for (const kv of kvs) this.#take(kv);
      },
      onChange: (events) => {
        for (const { kv } of events) this.#take(kv!);
      },
      onConnection: (_, error) => {
        // A role that an operator made for one service may not include these keys.
        if (isDenied(error)) this.#mirror.close();
      },
    });
  }

  count(instance: Instance, { fault, isFirst, latencyMs }: Outcome): void {
    const meter = this.#meters.size === 0 ? undefined : this.#meters.get(labelOfService(instance.service));
    if (meter === undefined || fault === 'frozen') return;
    const key = reportedKey(instance);
    const counts = meter.counts.get(key) ?? { instance, requests: 0, failed: 0, latencies: {} };
    meter.counts.set(key, counts);
    if (isFirst) counts.requests++;
    if (fault !== undefined) counts.failed++;
    if (latencyMs === undefined) return;
    const bucket = latencyBucket(latencyMs);
    counts.latencies[bucket] = (counts.latencies[bucket] ?? 0) + 1;
  }

  close(): void {
    this.#mirror.close();
    for (const { timer } of this.#meters.values()) timer.cancel();
    this.#meters.clear();
  }

  /** A deletion has no value. */
  #take({ key, value }: m.KeyValue): void {
    const { clock, random } = this.#options;
    const look = parseLook(value);
    this.#looks.delete(key.toString());
    if (look === undefined || this.#looks.size >= looksMax) return;
    this.#looks.set(key.toString(), look);
    if (this.#meters.has(look.service) || this.#meters.size >= lookedAtMax) return;
    // All proxies see the look in the same moment.
    const timer = clock.after(look.periodMs * (0.1 + 0.9 * random.next()), () => this.#report(look.service));
    this.#meters.set(look.service, { counts: new Map(), sinceMs: clock.monotonicMs(), hasHadTraffic: false, timer });
  }

  #report(label: string): void {
    const { clock, service } = this.#options;
    const meter = this.#meters.get(label)!;
    const periods = [...this.#looks.values()].flatMap((look) => (look.service === label ? look.periodMs : []));
    if (periods.length === 0) {
      this.#end(label);
      return;
    }
    const report = reportOf(label, meter, clock.monotonicMs());
    meter.hasHadTraffic ||= meter.counts.size > 0;
    meter.counts = new Map();
    meter.sinceMs = clock.monotonicMs();
    meter.timer = clock.after(Math.min(...periods), () => this.#report(label));
    if (!meter.hasHadTraffic || this.#mirror.state !== 'live') return;
    const request = m.PutRequest.create({ key: this.#key, value: Buffer.from(JSON.stringify(report)) });
    this.#isStored = true;
    void this.#send(async () => service.put(request, outgoingCall({ timeoutMs })));
  }

  #end(label: string): void {
    this.#meters.delete(label);
    if (this.#meters.size > 0 || !this.#isStored) return;
    this.#isStored = false;
    const request = m.DeleteRangeRequest.create({ key: this.#key });
    void this.#send(async () => this.#options.service.deleteRange(request, outgoingCall({ timeoutMs })));
  }

  /** A report that is lost leaves out its span too, so the rates stay right. */
  async #send(call: () => Promise<unknown>): Promise<void> {
    await call().catch((error: unknown) =>
      this.#options.log.debug('cannot report traffic', { error: messageOf(error) }),
    );
  }
}

function reportOf(label: string, { counts, sinceMs }: Meter, nowMs: number): TrafficReport {
  const busiest = [...counts.values()].sort((a, b) => b.requests - a.requests).slice(0, trafficInstancesMax);
  const instances = busiest.map(({ instance: { datacenter, id, node, service, slot }, ...figures }) => {
    return { service, slot, id, node, datacenter, ...figures };
  });
  return { spanMs: Math.max(1, Math.round(nowMs - sinceMs)), services: [label], instances };
}
