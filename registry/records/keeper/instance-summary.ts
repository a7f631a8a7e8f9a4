// The keeper's summary of all instances. With it, a command learns from their keys alone that most are well, and
// reads only the values of the others. It is exact however old it is, because each key has its revision.
//
//     registry/summary   {"through":817,"others":["web/host-a~web-2~5euixe16"]}

import * as v from 'valibot';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareRecord } from '../declaration.ts';
import { overwritten } from '../lifetimes.ts';

/** With more of them, the summary stays as it is, and commands read more. */
export const othersMax = 1_000;

export const summaryRecord = declareRecord({
  key: 'registry/summary',
  description: 'each instance that has not changed after the revision `through` passes its checks, except the `others`',
  writers: ['keeper'],
  lifetime: overwritten,
  /** Each of the `others` is `SERVICE/SLOT`. */
  schema: v.object({ through: v.number(), others: v.array(v.string()) }),
  unreadable: 'absent',
});
export type InstanceSummary = RecordOf<typeof summaryRecord>;

/** `name` is `SERVICE/SLOT`. The result tells whether the summary shows that the instance passes, on the node of its slot. */
export function vouching(summary: InstanceSummary | undefined): (name: string, modRevision: number) => boolean {
  const others = new Set(summary?.others);
  return (name, modRevision) => modRevision <= (summary?.through ?? 0) && !others.has(name);
}
