// How a core node tells its clients that it has a leader and is behind all the same. etcd says neither.

import type { Call } from './call.ts';

/** With this metadata, a member that lags answers keepalives with the revision 0. */
export const lagReportName = 'rollcall-report-lag';

/** Among the errors of a member's status. */
export const stalledDiskError = 'rollcall: the disk of this member has stalled';

export function wantsLagReport({ metadata }: Call): boolean {
  return metadata.has(lagReportName);
}
