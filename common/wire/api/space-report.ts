// How a core node tells root what takes the room of its store. A Status call with this metadata gets
// the report as one more line of its `errors`. etcd and older releases ignore the metadata.

import * as v from 'valibot';
import { jsonAs } from '../../runtime/json-in.ts';
import type { StatusResponse } from './generated/messages.ts';

export const spaceReportName = 'rollcall-report-space';
/** The name of the quota among the limits of a core node. */
export const storeLimitName = 'stored bytes';

const linePrefix = 'rollcall: space: ';

export const prefixWeightSchema = v.object({
  prefix: v.string(),
  /** In bytes. */
  weight: v.number(),
});
export type PrefixWeight = v.InferOutput<typeof prefixWeightSchema>;

export const spaceReportSchema = v.object({
  quotaBytes: v.number(),
  /** What counts against the quota and will not be compacted early. */
  lastingBytes: v.number(),
  /** How fast that has grown in the last minutes. */
  bytesPerSecond: v.number(),
  /** Whether the cluster compacts early, and how long ago this member last did. */
  compactsEarly: v.boolean(),
  compactedEarlyMsAgo: v.optional(v.number()),
  live: v.pipe(v.array(prefixWeightSchema), v.readonly()),
  /** An estimate: each old revision counts as large as the newest one of its key. */
  history: v.pipe(v.array(prefixWeightSchema), v.readonly()),
});
export type SpaceReport = v.InferOutput<typeof spaceReportSchema>;

export function spaceReportLine(report: SpaceReport): string {
  return linePrefix + JSON.stringify(report);
}

export function spaceReportIn({ errors }: StatusResponse): SpaceReport | undefined {
  const line = errors.find((each) => each.startsWith(linePrefix));
  return line === undefined ? undefined : jsonAs(spaceReportSchema, line.slice(linePrefix.length));
}
