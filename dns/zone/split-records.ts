// The records of instances under a split. The shares are those among the instances that one message
// has, so a tag keeps its percentage in an answer that is cut, or that has only one address family.

import type { InstanceEntry } from '../../registry/catalog/selection.ts';
import { remainderOf, type Split } from '../../registry/records/routing/split.ts';
import { sharesOf } from '../../registry/resolve/shares.ts';
import type { AnswerRecord } from '../wire/record.ts';
import type { InstanceRecords } from './answer.ts';

/** The sum of the weights of one priority. It fits into 16 bits, and is large because HAProxy divides by 256. */
const weightSum = 60_000;
/** The records of a reserve never move before others. */
const reserve = { priority: Number.POSITIVE_INFINITY, weight: 0 } as const;

/** The best priority first, and each reserve after the others of its priority. */
export function* splitRecords(
  members: readonly InstanceEntry[],
  split: Split,
  recordsOf: InstanceRecords['recordsOf'],
): Iterable<AnswerRecord> {
  for (const portion of sharesOf(members, split)) {
    for (const [at, member] of portion.members.entries()) {
      const records = recordsOf(member, Math.round(weightSum * portion.shares[at]!));
      yield* portion.share > 0 ? records : records.map((record) => ({ ...record, share: reserve }));
    }
  }
}

/** For records without a weight: a client that sorts them, or uses them all, cannot tell a reserve from the others. */
export function withoutReserve(members: readonly InstanceEntry[], split: Split | undefined): readonly InstanceEntry[] {
  if (split === undefined || remainderOf(split) > 0) return members;
  return sharesOf(members, split).flatMap((portion) => (portion.share > 0 ? portion.members : []));
}
