// The use of services for the pages of one process. It reads the reports of hosts only on request,
// and keeps what it has derived from them for as long as the cache keeps the reports.

import { inSteps } from '../common/runtime/steps.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { type ClusterUsage, proxyingHosts } from '../registry/usage/cluster-usage.ts';
import type { UsageCache } from '../registry/usage/usage-cache.ts';
import type { RegistryView } from './dashboard.ts';
import { type ClientRights, TrafficLooks, type TrafficLooksOptions } from './traffic-looks.ts';
import type { ServiceTraffic } from './usage-messages.ts';
import { UsageView } from './usage-view.ts';

export interface DashboardUsageOptions extends TrafficLooksOptions {
  readonly registry: Pick<RegistryView, 'catalog' | 'freshness'>;
  readonly reports: UsageCache;
}

export class DashboardUsage {
  readonly #options: DashboardUsageOptions;
  readonly #looks: TrafficLooks;
  readonly #views = new WeakMap<ClusterUsage, Promise<UsageView>>();
  readonly #proxying = new WeakMap<ClusterUsage, ReturnType<typeof proxyingHosts>>();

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
    const view = this.#views.get(usage) ?? inSteps(UsageView.build(usage, registry.catalog), clock);
    this.#views.set(usage, view);
    return view;
  }

  /** Rejects if the reports cannot be read. */
  async traffic(label: string, rights: ClientRights): Promise<ServiceTraffic> {
    const usage = await this.#options.reports.read();
    const proxying = this.#proxying.get(usage) ?? proxyingHosts(usage);
    this.#proxying.set(usage, proxying);
    return this.#looks.ask({ label, rights, hosts: proxying.get(label)?.size ?? 0 });
  }

  /** Ends the looks and forgets the reports, until the next request. */
  stop(): void {
    this.#looks.close();
    this.#options.reports.clear();
  }
}
