// The records of instances under a split. SRV records carry the shares as weights. Those are the shares
// among the instances that one message has, so a tag keeps its percentage in an answer that is cut.
// Other records have no weights, and clients sort them (RFC 6724), so each response has only one tag.

import type { InstanceEntry } from '../../registry/catalog/selection.ts';
import type { Split } from '../../registry/records/routing/split.ts';
import { bestOf, sharesOf } from '../../registry/resolve/shares.ts';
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

export type Drawn = Pick<InstanceRecords, 'members' | 'isTiered' | 'sides'>;

/**
 * For records without a weight: the instances of the best priority that pass `hasRecord`, by the tags of the split. There
 * are none if the largest tag has no record. A client that prefers IPv6 would otherwise send everything to a standby or a
 * canary that alone has such an address.
 */
export function drawnAmong(
  candidates: readonly InstanceEntry[],
  split: Split,
  hasRecord: (member: InstanceEntry) => boolean,
): Drawn {
  const used = sharesOf(bestOf(candidates), split).filter(({ share }) => share > 0);
  const found = used
    .map(({ members, share }) => ({ share, members: members.filter(hasRecord) }))
    .filter(({ members }) => members.length > 0);
  const sides = found[0]?.share === used[0]?.share ? found : [];
  const members = sides.flatMap((side) => side.members);
  return { members, isTiered: false, sides: sides.length > 1 ? sides : undefined };
}
