// The use of a made-up site as the dashboard reads it, without a cluster.

import { inSteps } from '../../common/runtime/tasks/steps.ts';
import { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { UsageView } from '../../dashboard/usage/usage-view.ts';
import { Catalog } from '../../registry/catalog/catalog.ts';
import { rollcallLayout } from '../../registry/records/layouts/key-layout.ts';
import { reporterOf } from '../../registry/records/reports/usage-keys.ts';
import { usageRecords } from '../../registry/records/reports/usage-record.ts';
import type { ClusterUsage } from '../../registry/usage/cluster-usage.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { type Site, siteKeys } from './page/used-site.ts';

const nowMs = 1_800_000_000_000;

export function readSite(site: Site): { readonly usage: ClusterUsage; readonly catalog: Catalog } {
  const stored = (below: string): KeyValue[] =>
    keys
      .filter(([key]) => key.startsWith(below))
      .map(([key, value]) => KeyValue.create({ key: Buffer.from(key), value: Buffer.from(value) }));
  const keys = siteKeys(site, nowMs);
  const layout = rollcallLayout();
  const catalog = new Catalog([layout]);
  catalog.load(layout, stored('/rollcall/services/'), 1);
  const records = stored(usageRecords.prefix).map(({ key, value }) => ({
    ...usageRecords.parse(value)!,
    ...reporterOf(usageRecords.nameOf(key)),
    isCurrent: true,
  }));
  return { catalog, usage: { records, unreported: [], nowMs } };
}

export function viewOf(site: Site): Promise<UsageView> {
  const { catalog, usage } = readSite(site);
  return inSteps(UsageView.build(usage, catalog), new SimulatedClock());
}
