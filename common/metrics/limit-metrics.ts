// The one metric of all limits that clients share (common/runtime/limits/limit-list.ts).

import { type LimitList, nearShare, usedShare } from '../runtime/limits/limit-list.ts';
import type { MetricsRegistry } from './metrics.ts';

export const limitMetric = 'rollcall_limit_used_ratio';

export interface LimitMetricOptions {
  readonly limitList?: LimitList | undefined;
  /** Core nodes do, because `doctor` reads them here. The clients of a host are named in its record. */
  readonly namesHolders?: boolean;
}

export function registerLimitMetric(metrics: MetricsRegistry, { limitList, namesHolders }: LimitMetricOptions): void {
  metrics.readsSeries({
    name: limitMetric,
    help: 'Fraction of a limit that is in use. At 0.8 or more, a core node names the client that uses the most in the label holder.',
    labels: ['limit', 'holder'],
    read: () =>
      (limitList?.all() ?? []).map((limit) => {
        const share = usedShare(limit);
        return [[limit.name, namesHolders && share >= nearShare ? (limit.largestHolder() ?? '') : ''], share];
      }),
  });
}
