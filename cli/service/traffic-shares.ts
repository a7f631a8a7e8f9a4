// The wanted and the real share of each part of a split, for `service traffic`. Pure.

import type { Instance } from '../../registry/model/instance.ts';
import type { Split } from '../../registry/model/split.ts';
import { partName, partsOf, tagOf } from '../../registry/resolve/split-parts.ts';
import type { ServiceOutput } from '../service-output.ts';

export interface TrafficShare {
  /** Empty for the remainder. */
  readonly tag: string;
  readonly wantedPercent: number;
  /** Absent while the service has no traffic. */
  readonly realPercent: number | undefined;
  readonly requests: number;
  readonly failed: number;
}

type Row = Pick<Instance, 'tags'> & Pick<TrafficShare, 'failed' | 'requests'>;

/** Leaves out a remainder that has neither a share nor traffic. */
export function trafficShares(split: Split, rows: readonly Row[]): TrafficShare[] {
  const sum = (some: readonly Row[], field: 'failed' | 'requests'): number =>
    some.reduce((total, row) => total + row[field], 0);
  const all = sum(rows, 'requests');
  return partsOf(split)
    .map(({ percent, tag }) => {
      const own = rows.filter((row) => tagOf(row, split) === tag);
      const requests = sum(own, 'requests');
      const realPercent = all === 0 ? undefined : Math.round((10_000 * requests) / all) / 100;
      return { tag, wantedPercent: percent, realPercent, requests, failed: sum(own, 'failed') };
    })
    .filter(({ requests, tag, wantedPercent }) => tag !== '' || wantedPercent > 0 || requests > 0);
}

export function sharesTable(shares: readonly TrafficShare[]): ServiceOutput {
  return {
    header: ['TAG', 'WANTED', 'REAL', 'ERRORS'],
    rows: shares.map(({ failed, realPercent, requests, tag, wantedPercent }) => [
      partName(tag),
      `${wantedPercent} %`,
      realPercent === undefined ? '-' : `${realPercent.toFixed(1)} %`,
      requests === 0 ? '-' : `${((100 * failed) / requests).toFixed(1)} %`,
    ]),
    json: shares,
  };
}
