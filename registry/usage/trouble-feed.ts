// Follows the complaints of all proxies, for the journal and the dashboard. It keeps only the records
// that have one, and reads who else uses a service only while somebody complains.

import { type FollowedKeys, followKeys } from '../../common/client/watch/follow-keys.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { readerRecords } from '../records/reports/reader-record.ts';
import { proxyingHosts } from './cluster-usage.ts';
import { type HostOutliers, hostOutliers, type Trouble, troublesOf } from './troubles.ts';
import type { UsageCache } from './usage-cache.ts';

/** Thousands of hosts may complain within seconds. */
const gatherMs = 500;
/** Each sum looks at all complaints, so with more of them it is made less often. */
const gatherMsPerHost = 1;
/** Hosts begin and cease to use a service without a change of the complaints. */
const recountMs = 120_000;
const silenceMs = 60_000;

export interface TroubleFeedOptions extends TaskEnvironment {
  readonly service: Service;
  readonly prefix?: string;
  readonly usage: UsageCache;
  /** Called with all troubles: once when they are known, and then whenever they change. */
  readonly onTroubles: (troubles: readonly Trouble[], revision: number) => void;
  /** Called at once with each change of the complaints. */
  readonly onReports?: (reports: ReadonlyMap<string, HostOutliers>) => void;
}

export class TroubleFeed {
  readonly #options: TroubleFeedOptions;
  readonly #reports: FollowedKeys<HostOutliers>;
  readonly #task: Task;
  #told: string | undefined;

  /** Starts at once. */
  constructor(options: TroubleFeedOptions) {
    const { prefix } = options;
    this.#options = options;
    this.#task = new Task(options, { name: 'sum up the complaints of proxies', run: () => this.#tell() });
    this.#reports = followKeys({
      ...options,
      silenceMs,
      prefix: readerRecords.under(prefix).prefix,
      parse: (kv) => hostOutliers(kv, prefix),
      onChange: () => {
        options.onReports?.(this.#reports.values);
        this.#task.want(Math.max(gatherMs, this.#reports.values.size * gatherMsPerHost));
      },
    });
  }

  close(): void {
    void this.#task.stop();
    this.#reports.close();
  }

  async #tell(): Promise<number | undefined> {
    const { onTroubles, usage } = this.#options;
    const { values } = this.#reports;
    const nobody = new Map<string, ReadonlySet<string>>();
    // Without the reports of use, only the hosts that complain are counted.
    const proxying = values.size === 0 ? nobody : await usage.read().then(proxyingHosts, () => nobody);
    if (this.#task.isStopped) return undefined;
    const troubles = troublesOf(values.values(), proxying);
    const text = JSON.stringify(troubles);
    const isNews = text !== this.#told;
    this.#told = text;
    if (isNews) onTroubles(troubles, this.#reports.revision);
    return troubles.length > 0 ? recountMs : undefined;
  }
}
