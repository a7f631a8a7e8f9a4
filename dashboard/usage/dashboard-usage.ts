// The use of services for the pages of one process. It reads the reports of hosts only on request,
// and keeps what it has derived from them for as long as the cache keeps the reports.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { inSteps } from '../../common/runtime/tasks/steps.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { type GuardRecords, guardRecordsOf } from '../../network/intentions/review.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { Freshness } from '../../registry/catalog/source.ts';
import { guardPrefix } from '../../registry/records/intentions/guard-records.ts';
import { type ClusterUsage, trafficHosts } from '../../registry/usage/cluster-usage.ts';
import type { UsageCache } from '../../registry/usage/usage-cache.ts';
import { type ClientRights, TrafficLooks, type TrafficLooksOptions } from './traffic-looks.ts';
import type { ServiceTraffic } from './usage-messages.ts';
import { UsageView } from './usage-view.ts';

const timeoutMs = 5_000;

export interface DashboardUsageOptions extends TrafficLooksOptions {
  readonly registry: { readonly catalog: Catalog; readonly freshness: Freshness };
  readonly service: Pick<Service, 'range'>;
  readonly reports: UsageCache;
}

export class DashboardUsage {
  readonly #options: DashboardUsageOptions;
  readonly #looks: TrafficLooks;
  readonly #views = new WeakMap<ClusterUsage, Promise<UsageView>>();
  readonly #proxying = new WeakMap<ClusterUsage, ReturnType<typeof trafficHosts>>();

  constructor(options: DashboardUsageOptions) {
    this.#options = options;
    this.#looks = new TrafficLooks(options);
  }

  /** Rejects if the reports or the registry cannot be read. */
  async view(): Promise<UsageView> {
    const { clock, registry, reports } = this.#options;
    const usage = await reports.read();
    // Without the registry, every name would be missing.
    if (registry.freshness === 'loading') throw new ApiError(Status.UNAVAILABLE, 'the registry has not been read yet');
    const view =
      this.#views.get(usage) ??
      this.#readGuards().then((guards) => inSteps(UsageView.build(usage, registry.catalog, guards), clock));
    this.#views.set(usage, view);
    return view;
  }

  /** Without intentions, nothing is read. */
  async #readGuards(): Promise<GuardRecords | undefined> {
    const { registry, service } = this.#options;
    if (registry.catalog.routing.intentions.byLabel.size === 0) return undefined;
    const rows: KeyValue[] = [];
    await eachKey(
      (page) => service.range(page, outgoingCall({ timeoutMs })),
      prefixRange(guardPrefix),
      (kv) => rows.push(kv),
    );
    return guardRecordsOf(rows);
  }

  /** Rejects if the reports cannot be read. */
  async traffic(label: string, rights: ClientRights): Promise<ServiceTraffic> {
    const usage = await this.#options.reports.read();
    const proxying = this.#proxying.getOrInsertComputed(usage, () => trafficHosts(usage));
    return this.#looks.ask({ label, rights, hosts: proxying.get(label)?.size ?? 0 });
  }

  /** Ends the looks and forgets the reports, until the next request. */
  stop(): void {
    this.#looks.close();
    this.#options.reports.clear();
  }
}
