// Asks all proxies for the traffic of one service, and receives their reports. The request is a key
// under a lease, so the reports end soon after the one who looks has gone.

import { isDenied } from '../../common/client/is-denied.ts';
import { createLeaseKeeper, type LeaseKeeper } from '../../common/client/lease-keeper.ts';
import { createWatcher, type Watcher } from '../../common/client/watch/watcher.ts';
import { silentLogger } from '../../common/log.ts';
import { storeWithin } from '../../common/records/record-keys.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Random } from '../../common/runtime/random.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { EventEventType } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import {
  reportPeriodMsMin,
  subscriptionRecords,
  type TrafficReport,
  type TrafficSubscription,
  trafficRecords,
} from '../records/reports/proxy-reports.ts';
import { reporterKey, reporterOf } from '../records/reports/usage-keys.ts';
import { type Traffic, TrafficSum } from './traffic-sum.ts';

const ttlSeconds = 10;
const timeoutMs = 3_000;
/** All proxies together write at most 200 reports a second for one service. */
const periodMsPerHost = 5;
const recentMsMin = 10_000;
const recentReportsMax = 20_000;

export interface TrafficLookOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  /** The label of the service. */
  readonly label: string;
  /** How many hosts are expected to report. */
  readonly hosts: number;
}

interface Received {
  readonly reporter: string;
  readonly report: TrafficReport;
  readonly atMs: number;
}

export class TrafficLook {
  /** How often each proxy reports. */
  readonly periodMs: number;
  /** The time that `recent` covers. */
  readonly recentMs: number;
  /** Why no reports can arrive at the moment. */
  problem: { readonly text: string; readonly isDenied: boolean } | undefined;
  /** The cluster has stored the request for reports. */
  hasAsked = false;
  readonly #options: TrafficLookOptions;
  readonly #lease: LeaseKeeper;
  readonly #whole: TrafficSum;
  /** The oldest come first. */
  readonly #recent: Received[] = [];
  #watcher: Watcher;
  readonly #task: Task;

  /** Starts at once. */
  constructor(options: TrafficLookOptions) {
    const { clock, hosts, label, random, service } = options;
    this.#options = options;
    this.periodMs = Math.max(reportPeriodMsMin, hosts * periodMsPerHost);
    this.recentMs = Math.max(recentMsMin, 2 * this.periodMs);
    this.#whole = new TrafficSum(label);
    this.#watcher = this.#watch();
    const isReady = (): boolean => this.#lease.leaseId !== undefined;
    this.#task = new Task(
      { clock, random, log: silentLogger },
      { name: 'ask for traffic', isReady, run: () => this.#ask() },
    );
    this.#lease = createLeaseKeeper(service, {
      clock,
      random,
      ttlSeconds,
      log: silentLogger,
      onGranted: () => this.#task.hurry(),
      onLost: () => this.#fail(new Error('the cluster does not answer')),
    });
  }

  get recent(): Traffic {
    this.#forgetOld();
    const sum = new TrafficSum(this.#options.label);
    for (const { report, reporter } of this.#recent) sum.add(reporter, report);
    return sum.traffic;
  }

  /** Since the look began. */
  get whole(): Traffic {
    return this.#whole.traffic;
  }

  /** Never rejects. */
  async close(): Promise<void> {
    void this.#task.stop();
    this.#watcher.close();
    await this.#lease.revoke(timeoutMs).catch(() => {}); // otherwise, it expires
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Only new reports count: a stored one may be of a proxy that has died. */
  #watch(): Watcher {
    const { clock, label, random, service } = this.#options;
    return createWatcher(service, {
      clock,
      random,
      ...trafficRecords.range,
      onEvents: (events) => {
        for (const { kv, type } of events) {
          const report = type === EventEventType.PUT ? trafficRecords.parse(kv!.value) : undefined;
          if (!report?.services.includes(label)) continue;
          const reporter = reporterKey(reporterOf(trafficRecords.nameOf(kv!.key)));
          this.#whole.add(reporter, report);
          this.#recent.push({ reporter, report, atMs: clock.monotonicMs() });
        }
        this.#forgetOld();
      },
      onCompacted: () => {
        this.#watcher = this.#watch();
      },
      onRefused: (error) => this.#fail(error),
    });
  }

  async #ask(): Promise<void> {
    const { label, service } = this.#options;
    const lease = this.#lease.leaseId!;
    const look: TrafficSubscription = { service: label, periodMs: this.periodMs };
    try {
      await subscriptionRecords.put(storeWithin(service, timeoutMs), lease.toString(16), look, lease);
      this.hasAsked = true;
      this.problem = undefined;
    } catch (error) {
      this.#fail(error);
      throw error;
    }
  }

  #fail(error: unknown): void {
    const advice = `; this user needs the role viewer, or to read ${trafficRecords.prefix}* and to write ${subscriptionRecords.prefix}*`;
    this.problem = { text: messageOf(error) + (isDenied(error) ? advice : ''), isDenied: isDenied(error) };
  }

  #forgetOld(): void {
    const sinceMs = this.#options.clock.monotonicMs() - this.recentMs;
    const fresh = this.#recent.findIndex(({ atMs }) => atMs >= sinceMs);
    this.#recent.splice(0, fresh < 0 ? Infinity : Math.max(fresh, this.#recent.length - recentReportsMax));
  }
}
