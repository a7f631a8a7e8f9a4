// Selects the instances for a client if not all of them fit into its answer. Each client has its
// own order of the instances (rendezvous hashing): it gets the same ones again while they exist, a
// change of one instance changes at most one place, and different clients get different instances.
// The order depends only on who the client is and on the registry, so all responders choose the
// same instances. Weights are not considered here but among the selected instances;
// otherwise they would count twice.

import { type InstanceEntry, marksOf } from '../catalog/selection.ts';
import { spreadBits } from '../records/names/dns-label.ts';
import type { Split } from '../records/routing/split.ts';
import { byPriority, sharesOf } from './shares.ts';

/** The instances among which a client gets some. */
export interface Candidates {
  readonly members: readonly InstanceEntry[];
  /** The `mark` of each member, if available as one array. */
  readonly marks?: Int32Array | undefined;
  /** Whether their priorities may differ. */
  readonly isTiered: boolean;
  readonly split?: Split | undefined;
}

/**
 * Returns at least the first `count` instances in the order of `client`, if there are that many. If
 * their priorities differ, the best come first, because clients try them first (RFC 2782), so they
 * must not be omitted.
 */
export function firstInOrder(
  { members, marks, isTiered, split }: Candidates,
  client: number,
  count: number,
): readonly InstanceEntry[] {
  if (!isTiered && split === undefined) return firstByRank(members, marks ?? marksOf(members), { client, count });
  const chosen: InstanceEntry[] = [];
  for (const tier of byPriority(members).flatMap((all) =>
    split === undefined ? [all] : stagesOf(all, split, client),
  )) {
    chosen.push(...firstByRank(tier, marksOf(tier), { client, count: count - chosen.length }));
    if (chosen.length >= count) break;
  }
  return chosen;
}

/** One instance of each tag comes first, so that every answer can follow the split. The reserve comes last. */
function stagesOf(tier: readonly InstanceEntry[], split: Split, client: number): readonly (readonly InstanceEntry[])[] {
  const portions = sharesOf(tier, split);
  const used = portions.filter(({ share }) => share > 0).map(({ members }) => members);
  const first = used.map((members) => firstByRank(members, marksOf(members), { client, count: 1 })[0]!);
  const reserve = portions.find(({ share }) => share === 0)?.members ?? [];
  return [first, used.flat().filter((member) => !first.includes(member)), reserve];
}

/**
 * Ranks are evenly distributed, so the first ones are probably below a limit that can be computed
 * in advance. This avoids sorting them all.
 */
function firstByRank(
  members: readonly InstanceEntry[],
  marks: Int32Array,
  { client, count }: { readonly client: number; readonly count: number },
): readonly InstanceEntry[] {
  for (let share = (count + 4 * Math.sqrt(count) + 8) / members.length; ; share *= 2) {
    const limit = share * 2 ** 32;
    const first: { readonly rank: number; readonly index: number }[] = [];
    for (let index = 0; index < members.length; index++) {
      const rank = spreadBits(marks[index]! ^ client) >>> 0;
      if (rank < limit) first.push({ rank, index });
    }
    if (first.length < count && share < 1) continue;
    return first.sort((a, b) => a.rank - b.rank).map(({ index }) => members[index]!);
  }
}
