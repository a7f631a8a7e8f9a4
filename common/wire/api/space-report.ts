// How a core node tells root what takes the room of its store. A Status call with this metadata gets
// the report as one more line of its `errors`. etcd and older releases ignore the metadata.

import { objectIn } from '../../runtime/json-in.ts';
import type { StatusResponse } from './generated/messages.ts';

export const spaceReportName = 'rollcall-report-space';
/** The name of the quota among the limits of a core node. */
export const storeLimitName = 'stored bytes';

const linePrefix = 'rollcall: space: ';

export interface PrefixWeight {
  readonly prefix: string;
  /** In bytes. */
  readonly weight: number;
}

export interface SpaceReport {
  readonly quotaBytes: number;
  /** What counts against the quota and will not be compacted early. */
  readonly lastingBytes: number;
  /** How fast that has grown in the last minutes. */
  readonly bytesPerSecond: number;
  /** Whether the cluster compacts early, and how long ago this member last did. */
  readonly compactsEarly: boolean;
  readonly compactedEarlyMsAgo?: number | undefined;
  readonly live: readonly PrefixWeight[];
  /** An estimate: each old revision counts as large as the newest one of its key. */
  readonly history: readonly PrefixWeight[];
}

export function spaceReportLine(report: SpaceReport): string {
  return linePrefix + JSON.stringify(report);
}

export function spaceReportIn({ errors }: StatusResponse): SpaceReport | undefined {
  const line = errors.find((each) => each.startsWith(linePrefix));
  return line === undefined ? undefined : (objectIn(line.slice(linePrefix.length)) as SpaceReport | undefined);
}
