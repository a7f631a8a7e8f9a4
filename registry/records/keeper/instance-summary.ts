// The keeper's summary of all instances. With it, a command learns from their keys alone that most are well, and
// reads only the values of the others. It is exact however old it is, because each key has its revision.
//
//     registry/summary   {"cluster":"cdf818194e3a8c32","through":817,"others":["web/host-a~web-2~5euixe16"]}

import * as v from 'valibot';
import type { RecordOf, RecordStore } from '../../../common/records/record-keys.ts';
import { RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { declareRecord } from '../declaration.ts';
import { overwritten } from '../lifetimes.ts';

/** With more of them, the summary stays as it is, and commands read more. */
export const othersMax = 1_000;

export const summaryRecord = declareRecord({
  key: 'registry/summary',
  description:
    'in this `cluster`, each instance that has not changed after the revision `through` passes its checks, except the `others`',
  writers: ['keeper'],
  lifetime: overwritten,
  /** Each of the `others` is `SERVICE/SLOT`. */
  schema: v.object({ cluster: v.string(), through: v.number(), others: v.array(v.string()) }),
  unreadable: 'absent',
});
export type InstanceSummary = RecordOf<typeof summaryRecord>;

/** Also returns the id of the cluster. A summary that was copied from another one speaks of other revisions, and counts as absent. */
export async function readSummary(
  { call, service }: RecordStore,
  prefix?: string,
): Promise<{ readonly cluster: string; readonly summary: InstanceSummary | undefined }> {
  const record = summaryRecord.under(prefix);
  const { header, kvs } = await service.range(RangeRequest.create({ key: Buffer.from(record.key()) }), call());
  const cluster = (header?.clusterId ?? 0n).toString(16);
  const summary = kvs[0] && record.parse(kvs[0].value);
  // Clusters that were started with the same flags have the same id.
  const isOurs = summary?.cluster === cluster && summary.through < kvs[0]!.modRevision;
  return { cluster, summary: isOurs ? summary : undefined };
}

/** `name` is `SERVICE/SLOT`. The result tells whether the summary shows that the instance passes, on the node of its slot. */
export function vouching(summary: InstanceSummary | undefined): (name: string, modRevision: number) => boolean {
  const others = new Set(summary?.others);
  return (name, modRevision) => modRevision <= (summary?.through ?? 0) && !others.has(name);
}
