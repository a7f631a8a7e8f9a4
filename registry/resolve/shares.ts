// Gives each instance its priority and its share of the clients, for the proxy, DNS, direct clients and the commands.
// The resolver has already chosen the candidates by place, and the proxy by its own failures. Pure.
//
// With the split canary=10 beta=20, and no instance of beta:
//
//     instance  tag     weight  share
//     a         canary  1       10/80
//     b         -       3       70/80 * 3/4
//     c         -       1       70/80 * 1/4

import { type Instance, weightOf } from '../records/instances/instance.ts';
import { remainderOf, type Split, tagShareOf } from '../records/routing/split.ts';

/** RFC 2782: weight 0 means a very small chance compared with others. */
const weightMin = 0.0001;

/**
 * The step from one turn to the next. Its multiples are evenly distributed in any interval and at any
 * stride, so clients that ask repeatedly see no pattern.
 */
export const goldenRatio = 0.618_033_988_749_895;

/** The candidates of one priority that belong to one tag of a split. */
export interface Portion<T> {
  /** That of its instances. Clients use the lowest value that has an instance which works. */
  readonly priority: number;
  /** Empty for the instances that have none of the tags. */
  readonly tag: string;
  /** From 0 to 1. With 0, its members are a reserve. */
  readonly share: number;
  readonly members: readonly T[];
  /** One for each member. They add up to `share`. */
  readonly shares: readonly number[];
}

interface Candidate {
  readonly instance: Instance;
}

/**
 * Leaves out the candidates that the split hides. The best priority comes first, and within it the largest share.
 * The shares of each priority add up to 1.
 */
export function sharesOf<T extends Candidate>(candidates: readonly T[], split: Split): Portion<T>[] {
  return byPriority(candidates).flatMap((equals) => portionsOf(equals, split).sort((a, b) => b.share - a.share));
}

/** Groups by priority, the best first. */
export function byPriority<T extends Candidate>(candidates: readonly T[]): readonly (readonly T[])[] {
  const groups = Map.groupBy(candidates, ({ instance }) => instance.priority);
  return [...groups].sort(([a], [b]) => a - b).map(([, equals]) => equals);
}

/** The candidates with the best priority. */
export function bestOf<T extends Candidate>(candidates: readonly T[]): readonly T[] {
  const best = candidates.reduce((lowest, { instance }) => Math.min(lowest, instance.priority), Infinity);
  return candidates.filter(({ instance }) => instance.priority === best);
}

function portionsOf<T extends Candidate>(candidates: readonly T[], split: Split): Portion<T>[] {
  const { priority } = candidates[0]!.instance;
  const parts = [...Map.groupBy(candidates, ({ instance }) => tagShareOf(instance, split))]
    .filter(([listed]) => listed?.percent !== 0)
    .map(([listed, members]) => ({ members, ...(listed ?? { tag: '', percent: remainderOf(split) }) }));
  const percentSum = parts.reduce((sum, { percent }) => sum + percent, 0);
  return parts.map(({ members, percent, tag }) => {
    const share = percentSum === 0 ? 1 : percent / percentSum;
    const weights = members.map(({ instance }) => weightOf(instance) || weightMin);
    const weightSum = weights.reduce((sum, weight) => sum + weight, 0);
    return { priority, tag, share, members, shares: weights.map((weight) => (share * weight) / weightSum) };
  });
}
